"""The list of the directories that the agent has made beside a member's data.

Only listed directories are renamed or deleted, because a user's directory may have any name.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.runtime import node_state
from etcd_component.shared.io import files
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.shared.restore.kept_data import is_named_like_ours

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.shared.machine.paths import Paths


def directories(paths: Paths, data: Path) -> list[Path]:
    """Return the agent's directories that exist in `data`, sorted. Raises OSError."""
    if not paths.own_data.exists():
        return _infer_directories(paths, data)
    names = paths.own_data.read_text(encoding="utf-8", errors="replace").split()
    return sorted(path for path in data.glob("*") if path.name in names)


def record(paths: Paths, data: Path, *new: Path) -> None:
    """Add the `new` directories before they are made, and drop deleted ones from the list.

    Raises OSError, Refusal.
    """
    names = sorted({path.name for path in (*directories(paths, data), *new)})
    files.atomic_write(paths.own_data, "".join(f"{name}\n" for name in names))


def _infer_directories(paths: Paths, data: Path) -> list[Path]:
    """Recognise the agent's directories by their names and contents, if the list is missing.

    Releases up to 0.7 kept no list, and a reinstalled system has lost it.
    """
    state = node_state.read(paths)
    noted = (each.number for each in (state.prepared_restore, state.restore_request) if each)
    unfinished = {f"restore-{number}" for number in noted if not state.is_past_restore(number)}
    found = [
        path
        for path in files.list_matching(data, r"restore-\d+")
        # A directory with `root/server.key` is ours too, because only the agent's restores put a
        # key there.
        if path.name in unfinished or (path / "root/server.key").exists()
    ]
    if paths.configuration.exists() or (data / OWNER_FILE).exists():
        found += (path for path in data.glob("member.*") if is_named_like_ours(path.name))
    return sorted(found)
