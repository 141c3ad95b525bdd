"""The manifest and the verification note that are stored beside a snapshot."""

from __future__ import annotations

import json
import time
from dataclasses import asdict, dataclass, fields
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

SCHEMA = 1
_IS_VALID: dict[str, Callable[[object], bool]] = {
    "bool": lambda value: isinstance(value, bool),
    "int": lambda value: type(value) is int and 0 <= value < 2**64,
    "str": lambda value: isinstance(value, str) and value.isprintable(),
    "tuple[str, ...]": lambda value: isinstance(value, list) and all(map(_IS_VALID["str"], value)),
}
"""Whether a value from JSON fits a field, by the field's annotation."""


class UnknownSchema(ValueError):
    """The manifest was written by a release whose format this one does not read."""


def render_verification(by: str, keys: int) -> str:
    """Return the JSON note that instance `by` has just restored a backup with `keys` keys."""
    document = {"verified": int(time.time()), "by": by, "keys": keys}
    return json.dumps({"schema": SCHEMA, **document}) + "\n"


@dataclass(frozen=True)
class Manifest:
    """A snapshot's origin, and the sizes and checksums that it must have."""

    cluster: str
    cluster_id: int
    member: str
    """The name of the instance from which the snapshot was taken."""
    taken: int
    """When the snapshot was taken, in seconds since 1970."""
    revision: int
    keys: int
    """The number of key revisions, as `etcdutl snapshot status` counts them."""
    size: int
    """Bytes of the snapshot before encryption."""
    sha256: str
    """The checksum of the snapshot before encryption."""
    stored_sha256: str
    """The checksum of the file in the store."""
    version: str
    """The release of etcd that the member ran."""
    root_password_generation: int
    """The generation of root's password in the snapshot, which counts the password's rotations.

    A restore replaces that password with the current one.
    """
    recipients: tuple[str, ...] = ()
    """The age public keys for which the snapshot is encrypted; empty if it is not encrypted."""
    stored_size: int = 0
    """Bytes of the file in the store."""
    members: tuple[str, ...] = ()
    """The names of the cluster's members when the snapshot was taken."""
    before_restore: bool = False
    """Whether the backup was taken just before a restore replaced the data.

    A restore from `latest` skips such a backup.
    """

    @property
    def text(self) -> str:
        """The manifest as JSON."""
        return json.dumps({"schema": SCHEMA, **asdict(self)}, indent=2) + "\n"

    @classmethod
    def parse(cls, text: str) -> Manifest:
        """Parse a manifest from JSON. Raises ValueError."""
        try:
            document = json.loads(text)
            if (schema := document.pop("schema")) != SCHEMA:
                raise UnknownSchema(
                    f"it has another schema, {schema!r:.20}, and this release reads only {SCHEMA}:"
                    " a newer program wrote it, or an older one. Use that one"
                )
            for field in fields(cls):
                if field.name in document and not _IS_VALID[str(field.type)](document[field.name]):
                    raise TypeError(f"its {field.name} is invalid")
            lists = {name: tuple(document[name]) for name in ("recipients", "members")}
            return cls(**{**document, **lists})
        except (KeyError, TypeError, AttributeError, RecursionError) as error:
            raise ValueError(f"it is not a manifest: {error!s:.100}") from None
