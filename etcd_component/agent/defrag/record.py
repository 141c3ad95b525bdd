"""The results of defragmentations on this machine, for status, metrics and the next run."""

from __future__ import annotations

import contextlib
import json
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.space.defrag import Attempt

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


@dataclass
class DefragRecord:
    """The last results on this node. Times are seconds since 1970; 0 means never."""

    last: Attempt = field(default_factory=Attempt)
    finished: int = 0
    """When the member was last defragmented."""
    reclaimed: int = 0
    """The bytes that the last defragmentation reclaimed."""
    seconds: float = 0
    """How long the last defragmentation took."""
    checked: int = 0
    """When the timer last applied its rule."""
    failures: int = 0
    """How many runs of the timer in a row have failed or postponed a defragmentation."""
    error: str = ""
    """Why the timer's last run failed or postponed a defragmentation; empty if it did neither."""
    advice: str = ""
    """What fills the quota although the member was defragmented, and what to do about it."""
    yielded: int = 0
    """How many runs this member has skipped as the leader, to let its followers go first."""

    @classmethod
    def load(cls, paths: Paths) -> DefragRecord:
        """Read the record. Return an empty one if the file is missing or malformed."""
        try:
            document = json.loads(files.read_text(paths.defrag_record))
            return cls(last=Attempt(**document.pop("last")), **document)
        except (ValueError, TypeError, AttributeError, KeyError):
            return cls()

    def save(self, paths: Paths) -> None:
        """Write the record, if the node has the timer.

        Errors are ignored, because a full disk must not prevent a defragmentation.
        """
        if paths.defrag_settings.exists():
            with contextlib.suppress(OSError, Refusal):
                files.make_directory(paths.defrag_record.parent, files.PRIVATE)
                files.atomic_write(paths.defrag_record, f"{json.dumps(asdict(self))}\n", 0o600)
