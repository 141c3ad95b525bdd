"""What a backup consists of, and the names of its files in a store.

A backup is a snapshot and its manifest, plus a note once it was restored successfully. The manifest
is written last, so a backup without a manifest is incomplete.

Several stacks may share a store, and each may have a cluster `etcd`. Names therefore end with an ID
of the stack, and each stack counts and deletes only its own backups.
"""

from __future__ import annotations

import calendar
import hashlib
import re
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.values.times import is_ahead

if TYPE_CHECKING:
    from collections.abc import Mapping

SNAPSHOT, ENCRYPTED, MANIFEST = ".db", ".db.age", ".json"
VERIFIED = ".verified.json"
"""The suffix of the note that a test restore of the stored file has succeeded."""
TESTED = ".tested.json"
"""The suffix of the note that a test restore succeeded before the snapshot's encryption."""
_FORMAT = "%Y%m%dT%H%M%SZ"
NAME = re.compile(
    r"(?P<cluster>[a-z0-9.-]+)-(?P<taken>\d{8}T\d{6}Z)-r(?P<revision>\d+)-(?P<stack>[0-9a-f]{8})"
)


def stack_of(owner: str) -> str:
    """Return the short ID that ends a stack's backup names. `owner` is the stack's full ID."""
    return hashlib.sha256(owner.encode()).hexdigest()[:8]


@dataclass(frozen=True, order=True)
class BackupName:
    """A backup's name, such as `CLUSTER-20261218T140500Z-r81234-0123abcd`. Names sort by time."""

    taken: int
    """When the snapshot was requested, in seconds since 1970."""
    revision: int
    cluster: str
    stack: str
    """The short ID of the stack that took the backup; see `stack_of`."""

    def __str__(self) -> str:
        taken = time.strftime(_FORMAT, time.gmtime(self.taken))
        return f"{self.cluster}-{taken}-r{self.revision}-{self.stack}"

    @classmethod
    def parse(cls, text: str) -> BackupName | None:
        """Parse a backup's name, or return None if `text` is not such a name."""
        match = NAME.fullmatch(text)
        if match is None:
            return None
        try:
            taken = calendar.timegm(time.strptime(match["taken"], _FORMAT))
        except ValueError:
            return None
        return cls(taken, int(match["revision"]), match["cluster"], match["stack"])


@dataclass(frozen=True, order=True)
class StoredBackup:
    """A complete backup in a store."""

    name: BackupName
    is_encrypted: bool = False
    is_verified: bool = False
    """Whether a test restore of the stored file has succeeded."""
    is_tested: bool = False
    """Whether a test restore of the snapshot succeeded before it was encrypted."""
    size: int = 0
    """Bytes of its snapshot in the store."""

    @property
    def is_restorable(self) -> bool:
        """Whether a test restore has succeeded, before or after the backup was stored."""
        return self.is_verified or self.is_tested

    @property
    def is_ahead(self) -> bool:
        """Whether it is dated in the future: a clock was wrong then, or is wrong now."""
        return is_ahead(self.name.taken, time.time())

    @property
    def snapshot(self) -> str:
        """The name of the snapshot's file."""
        return f"{self.name}{ENCRYPTED if self.is_encrypted else SNAPSHOT}"

    @property
    def manifest(self) -> str:
        """The name of the manifest."""
        return f"{self.name}{MANIFEST}"

    @property
    def files(self) -> tuple[str, ...]:
        """The names of all its files.

        The manifest comes first, so that an interrupted deletion leaves nothing that counts as a
        backup.
        """
        notes = ((VERIFIED, self.is_verified), (TESTED, self.is_tested))
        present = (f"{self.name}{end}" for end, is_present in notes if is_present)
        return (self.manifest, *present, self.snapshot)


@dataclass(frozen=True)
class Listing:
    """The backups in a store that belong to clusters of one name."""

    backups: tuple[StoredBackup, ...]
    """The complete backups, the oldest first."""
    incomplete: tuple[str, ...]
    """Files that belong to no complete backup."""

    @property
    def ahead(self) -> tuple[str, ...]:
        """The names of the backups that are dated in the future."""
        return tuple(str(backup.name) for backup in self.backups if backup.is_ahead)

    @property
    def newest(self) -> StoredBackup | None:
        """The newest backup that is not dated in the future."""
        return max((backup for backup in self.backups if not backup.is_ahead), default=None)

    @property
    def newest_restorable(self) -> StoredBackup | None:
        """The newest backup that was restored successfully and is not dated in the future."""
        candidates = (
            backup for backup in self.backups if backup.is_restorable and not backup.is_ahead
        )
        return max(candidates, default=None)


def split_file_name(file: str) -> tuple[BackupName | None, str]:
    """Split a file's name into the backup's name and the suffix.

    The backup's name is None for another program's file.
    """
    for end in (VERIFIED, TESTED, MANIFEST, ENCRYPTED, SNAPSHOT):
        if file.endswith(end):
            return BackupName.parse(file[: -len(end)]), end
    return None, ""


def listing(cluster: str, files: Mapping[str, int], stack: str = "") -> Listing:
    """Group a store's files, given with their sizes, into complete and incomplete backups.

    Files of other clusters or programs are skipped. With `stack`, so are those of other stacks.
    """
    parts: dict[BackupName, dict[str, int]] = {}
    for file, size in files.items():
        name, end = split_file_name(file)
        if name is not None and name.cluster == cluster and stack in {"", name.stack}:
            parts.setdefault(name, {})[end] = size
    backups, incomplete = [], []
    for name, ends in sorted(parts.items()):
        stored = next((end for end in (ENCRYPTED, SNAPSHOT) if end in ends), "")
        if stored and MANIFEST in ends:
            notes = (VERIFIED in ends, TESTED in ends)
            backups.append(StoredBackup(name, stored == ENCRYPTED, *notes, ends[stored]))
        else:
            incomplete += [f"{name}{end}" for end in sorted(ends)]
    return Listing(tuple(backups), tuple(incomplete))
