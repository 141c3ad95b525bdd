"""Files and progress of a restore on a node."""

from __future__ import annotations

import json
import re
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.system import files

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.paths import Paths


@dataclass(frozen=True)
class Prepared:
    """A restored database that is ready to be switched to."""

    number: int
    """Of the restore, as `etcd_restore` counts them."""
    source: str
    """What was restored, for people."""
    revision: int
    """Of the backup, before it was raised."""
    taken: int
    """Seconds since 1970."""
    uploaded: str = ""
    """The file that it was uploaded as; empty for a backup of a target."""
    is_switching: bool = False
    """Whether the data in place may be the restored ones already."""

    def save(self, path: Path) -> None:
        """Raises Refusal."""
        files.atomic_write(path, json.dumps(asdict(self)) + "\n", 0o600)

    @classmethod
    def load(cls, path: Path) -> Prepared | None:
        """None where nothing is prepared."""
        try:
            return cls(**json.loads(files.read_text(path)))
        except (ValueError, TypeError):
            return None


def scratch(instance: Instance, number: int) -> Path:
    """Where the restored database waits, on the file system of the data."""
    return instance.real / f"restore-{number}"


def label(number: int) -> str:
    """Part of the name under which the former data is kept; see `former_data`."""
    return f"before-restore-{number}"


def former_data(instance: Instance, numbers: range) -> list[Path]:
    """The data that the restores of these numbers have replaced."""
    matches = (
        (re.fullmatch(r"member\.before-restore-(\d+)-.*", path.name), path)
        for path in instance.real.iterdir()
    )
    return sorted(path for match, path in matches if match and int(match[1]) in numbers)


def is_done(paths: Paths, number: int) -> bool:
    """Whether this member has been through that restore, or a later one."""
    return files.as_number(files.read_text(paths.restored)) >= number


def note_done(paths: Paths, number: int) -> None:
    """Raises Refusal."""
    files.atomic_write(paths.restored, f"{number}\n")
    files.remove(paths.restore_prepared, paths.restore_stopped)
