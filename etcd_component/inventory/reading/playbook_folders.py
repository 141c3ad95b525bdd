"""The directories from which Ansible may read further `group_vars` and `host_vars`.

Ansible also reads these folders beside the playbook. An inventory does not name its playbook, so
the directories are guesses. They are used for warnings, never for values.
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory.reading import yaml_files
from etcd_component.model.errors import InvalidInventory

_USUAL: Final = ("ansible", "playbooks", "playbook", "plays")
_PLAYBOOK_DIR: Final = re.compile(r"^playbook_dir *[=:] *([^;\r\n\0]+)", re.MULTILINE)
_PLAY: Final = re.compile(r"^- +(?:name|hosts|[\w.]*import_playbook):", re.MULTILINE)


def find_candidates(inventory: Path) -> set[Path]:
    """Return the resolved directories that may hold a playbook for this inventory.

    The search goes from the inventory's directory up to the repository root. The inventory's own
    directory is left out.
    """
    own = _resolve(inventory.parent)
    found: set[Path] = set()
    for start in {own, _resolve(inventory).parent}:
        for directory in (start, *start.parents):
            is_root = os.path.exists(directory / ".git")  # noqa: PTH110 - Path may raise
            found |= {directory, *(directory / name for name in _USUAL)}
            settings = _text(directory / "ansible.cfg")
            found |= {directory / each.strip() for each in _PLAYBOOK_DIR.findall(settings)}
            if is_root or settings:
                found.update(_find_playbook_directories(directory))
            if is_root:
                break
    return {*map(_resolve, found)} - {own}


def _find_playbook_directories(top: Path) -> Iterator[Path]:
    """Yield the subdirectories that have both a folder of variables and a playbook.

    A folder of variables without a playbook beside it belongs to an inventory.
    """
    for directory in {each.parent for each in top.glob("*/*_vars")}:
        if any(_PLAY.search(_text(each)) for each in directory.glob("*.y*ml")):
            yield directory


def _resolve(path: Path) -> Path:
    """Resolve links. `Path.resolve` raises for a loop before Python 3.13."""
    return Path(os.path.realpath(path))


def _text(file: Path) -> str:
    try:
        return yaml_files.read_text(file, errors="replace") if file.is_file() else ""
    except (InvalidInventory, OSError):
        log_ignored()
        return ""
