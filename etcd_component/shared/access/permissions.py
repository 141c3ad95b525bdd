"""Permissions of roles, as ranges of keys."""

from __future__ import annotations

import base64
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_component.etcd_api.auth import NO_END, prefix_end
from etcd_component.etcd_api.errors import UnexpectedAnswer

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping


@dataclass(frozen=True)
class RangePermission:
    """Access to the keys from `key` up to but excluding `end`.

    If `end` is empty, the permission covers only `key`.
    """

    access: str
    """read, write or readwrite."""
    key: str
    """The first key of the range. `key` and `end` are decoded with `surrogateescape`."""
    end: str = ""

    @classmethod
    def from_bytes(cls, access: str, key: bytes, end: bytes = b"") -> RangePermission:
        """Build a permission from a range in bytes, as etcd's API gives it."""
        return cls(access, *(each.decode(errors="surrogateescape") for each in (key, end)))

    @property
    def span(self) -> tuple[bytes, bytes]:
        """`key` and `range_end` of etcd's API."""
        return self.key.encode(errors="surrogateescape"), self.end.encode(errors="surrogateescape")

    @property
    def described_span(self) -> str:
        """The range as text for messages."""
        key, end = self.span
        first = _format_key(key)
        if not end:
            return first
        if end == NO_END:
            return f"every key from {first}" if first else "every key"
        return f"{first}..." if end == prefix_end(key) else f"{first} to {_format_key(end)}"

    def __str__(self) -> str:
        return f"{self.access} on {self.described_span}"

    def span_as_json(self) -> dict[str, str]:
        """Return the range as fields of an API request."""
        key, end = (base64.b64encode(each).decode() for each in self.span)
        return {"key": key, "range_end": end} if end else {"key": key}

    def as_json(self) -> dict[str, str]:
        """Return the permission as fields of an API request."""
        return {"permType": self.access.upper(), **self.span_as_json()}


def merge_grants(grants: Iterable[RangePermission]) -> list[RangePermission]:
    """Merge the grants into one permission for each range, which is all that etcd stores."""
    accesses: dict[tuple[bytes, bytes], str] = {}
    for grant in grants:
        is_same = accesses.get(grant.span, grant.access) == grant.access
        accesses[grant.span] = grant.access if is_same else "readwrite"
    return [RangePermission.from_bytes(access, *span) for span, access in accesses.items()]


def covers(rights: Iterable[RangePermission], access: str, first: bytes, end: bytes) -> bool:
    """Return whether the permissions give `access` to all keys from `first` up to `end`.

    Several adjacent permissions may cover the range together, as they do in etcd.
    """
    for key, key_end in sorted(each.span for each in rights if access in each.access):
        if key <= first:
            first = end if key_end == NO_END else max(first, key_end or key + b"\0")
    return first >= end


def parse_permissions(answer: Mapping[str, Any]) -> list[RangePermission]:
    """Parse the permissions in etcd's description of a role. Raises UnexpectedAnswer.

    etcd omits the type of a READ permission.
    """
    try:
        return [
            RangePermission.from_bytes(
                str(record.get("permType") or "READ").lower(),
                _from_base64(record.get("key")),
                _from_base64(record.get("range_end")),
            )
            for record in answer.get("perm") or ()
        ]
    except (AttributeError, TypeError, ValueError):
        raise UnexpectedAnswer("the permissions cannot be read") from None


def _from_base64(text: str | None) -> bytes:
    return base64.b64decode(text or "", validate=True)


def _format_key(key: bytes) -> str:
    return key.replace(b"\0", b"").decode(errors="backslashreplace")
