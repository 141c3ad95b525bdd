"""The results of backups on this machine, for status, metrics and the next run."""

from __future__ import annotations

import contextlib
import json
import time
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, render_for_reader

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
    """Why the last backup to the target failed; empty if it succeeded."""
    failed: int = 0
    """When the last backup to the target failed; 0 if it succeeded."""
    ahead: Sequence[str] = ()
    """The names of the backups that are dated in the future."""
    failed_node: str = ""
    """This instance's name if `error` is a fault of its machine or etcd, and not of the target."""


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
            # Omit these fields if they are empty: an installed agent of an older release does not
            # know them, and would discard the whole record.
            for name in ("ahead", "failed_node"):
                if not target[name]:
                    del target[name]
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

    def note_failure(self, name: str, reason: str, failed_node: str = "") -> None:
        """Remember why a backup to a target has failed now. See `TargetRecord.failed_node`."""
        self.targets[name] = replace(
            self.for_target(name),
            error=render_for_reader(reason),
            failed=int(time.time()),
            failed_node=failed_node,
        )


def forget_own_failures(path: Path) -> None:
    """Delete the failures that are no target's from a record, because a restore replaces the data.

    Lost or damaged data gives no snapshot, which says nothing about backups of the restored data.
    """
    record = BackupRecord.load(path)
    own = {name: target for name, target in record.targets.items() if target.failed_node}
    if not own:
        return
    for name, target in own.items():
        record.targets[name] = replace(target, error="", failed=0, failed_node="")
    if not any(target.error for target in record.targets.values()):
        record.failures = 0
    # The record only informs the status, so a full disk must not stop the restore here.
    with contextlib.suppress(Refusal, OSError):
        record.save(path)
