"""Temporary credentials: fetched at their first use, kept in memory, and renewed in time."""

from __future__ import annotations

import calendar
import json
import math
import re
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.stores.s3.signature import S3Credentials

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

LARGEST = 64 << 10
"""Bytes of the largest document with credentials."""
_MARGIN = 240
"""Seconds before their expiry at which credentials are renewed.

AWS offers new credentials 300 seconds before the old ones expire.
"""
_SHORTEST_USE = 30
"""The minimum seconds between two renewals, as long as the server accepts the credentials."""
_ISO_8601 = re.compile(
    r"(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?(\d\d))?(?:[.,]\d+)?"
    r" ?(?:([+-])(\d\d)(?::?(\d\d))?)? ?(?:Z|UTC|GMT)?"
)


class Unavailable(StoreError):
    """The source has no credentials now, but may have them a moment later."""


class NoRole(Unavailable):
    """The machine has no valid IAM role, as in the first seconds after a role was attached."""


@dataclass
class TemporaryCredentials:
    """The credentials of one source."""

    holder: str
    """The name of the source, for messages."""
    fetch: Callable[[], S3Credentials]
    """The function that fetches new credentials. Raises StoreError."""
    may_be_new: bool = False
    """Whether the credentials belong to a role that may not have propagated through AWS yet."""
    _held: S3Credentials | None = None
    _renewal: float = 0

    def current(self) -> S3Credentials:
        """Return the credentials for the next request, renewed if due. Raises StoreError.

        If a renewal fails, the old credentials stay in use. Only the server decides that they have
        expired, because this machine's clock may be wrong.
        """
        if self._held is None or time.monotonic() >= self._renewal:
            try:
                self._held = self.fetch()
            except StoreError:
                if self._held is None:
                    raise
            left = self._held.expires - time.time()
            self._renewal = time.monotonic() + max(left - _MARGIN, _SHORTEST_USE)
        return self._held

    def discard(self) -> None:
        """Forget the credentials, so that the next request fetches them again."""
        self._held = None


def parse_document(content: bytes) -> dict[str, Any]:
    """Parse the JSON object from a source. Raises ValueError, which quotes none of the content."""
    if len(content) > LARGEST:
        raise ValueError(f"it has more than {LARGEST >> 10} KiB")
    try:
        document = json.loads(content)
    except (ValueError, RecursionError):
        document = None
    if isinstance(document, dict):
        return document
    raise ValueError("it is not one JSON object")


def extract_credentials(document: Mapping[str, Any], token: str) -> S3Credentials:
    """Extract the credentials from a document. Raises ValueError, which quotes no value.

    `token` is the name of the document's field that holds the session token.
    """
    return S3Credentials(
        _word(document, "AccessKeyId"),
        _word(document, "SecretAccessKey"),
        _word(document, token) if document.get(token) else "",
        _expiry(document.get("Expiration")),
    )


def _word(document: Mapping[str, Any], name: str) -> str:
    value = document.get(name)
    if not isinstance(value, str) or not re.fullmatch(r"[!-~]+", value):
        raise ValueError(f"{name} is missing, or is not ASCII text without spaces")
    return value


def _expiry(value: object) -> float:
    """Return the expiry in seconds since 1970, or infinity if it is missing or unreadable.

    Credentials without an expiry are used until the server refuses them. `fromisoformat` is not
    used, because it reads neither `Z` nor nanoseconds before Python 3.11.
    """
    if not (match := _ISO_8601.fullmatch(str(value).strip().upper())):
        return math.inf
    *fields, sign, hours, minutes = match.groups("0")
    try:
        local = calendar.timegm(time.strptime(" ".join(fields), "%Y %m %d %H %M %S"))
    except ValueError:
        return math.inf
    offset = int(hours) * 3600 + int(minutes) * 60
    return local + offset if sign == "-" else local - offset
