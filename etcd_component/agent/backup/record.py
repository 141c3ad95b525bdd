"""The results of backups on this machine, for status, metrics and the next run."""

from __future__ import annotations

import json
import time
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.io.output import render_for_reader

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_component.shared.backups.backup_names import Listing


@dataclass(frozen=True)
class TargetRecord:
    """What is known of one target. Times are seconds since 1970, 0: never."""

    newest: int = 0
    """When the newest complete backup was taken, by any member."""
    revision: int = 0
    size: int = 0
    """The size of the newest backup in the store, in bytes."""
    verified: int = 0
    """When the newest verified backup was taken."""
    count: int = 0
    """How many complete backups there are."""
    error: str = ""
    """Why the last attempt to use the target failed; empty if it succeeded."""
    failed: int = 0
    """When the last attempt to use the target failed; 0 if it succeeded."""
    ahead: Sequence[str] = ()
    """The names of the backups that are dated in the future."""


@dataclass
class BackupRecord:
    """The record of each target, and the results of this member's own runs."""

    targets: dict[str, TargetRecord] = field(default_factory=dict)
    seconds: float = 0
    """How long the last backup took, including its verification and the pruning after it."""
    failures: int = 0
    """How many runs in a row have failed."""

    @classmethod
    def load(cls, path: Path) -> BackupRecord:
        """Read the record. Return an empty one if the file is missing or malformed."""
        try:
            document = json.loads(files.read_text(path) or "{}")
            targets = {
                name: TargetRecord(**target) for name, target in document.pop("targets", {}).items()
            }
            return cls(targets=targets, **document)
        except (ValueError, TypeError, AttributeError):
            return cls()

    def save(self, path: Path) -> None:
        """Write the record. Raises OSError."""
        files.make_directory(path.parent, files.PRIVATE)
        document = asdict(self)
        for target in document["targets"].values():
            if not target["ahead"]:
                # Omit the empty field: an installed agent of release 0.4 does not know it, and
                # would discard the whole record.
                del target["ahead"]
        files.atomic_write(path, f"{json.dumps(document)}\n", 0o600)

    def for_target(self, name: str) -> TargetRecord:
        """Return what is known of a target."""
        return self.targets.get(name, TargetRecord())

    def note_listing(self, name: str, held: Listing) -> None:
        """Remember what a target holds, and forget its last failure."""
        newest, verified = held.newest, held.newest_restorable
        self.targets[name] = TargetRecord(
            newest=newest.name.taken if newest else 0,
            revision=newest.name.revision if newest else 0,
            size=newest.size if newest else 0,
            verified=verified.name.taken if verified else 0,
            count=len(held.backups),
            ahead=held.ahead,
        )

    def note_failure(self, name: str, error: Exception) -> None:
        """Remember why an attempt to use a target has failed now."""
        words = render_for_reader(str(error))
        self.targets[name] = replace(self.for_target(name), error=words, failed=int(time.time()))
