"""Drop-ins of systemd units. systemd sees a change only after a reload."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.shared.io import files

if TYPE_CHECKING:
    from pathlib import Path


def path(units: Path, unit: str, name: str) -> Path:
    """Return the path of a drop-in below `units`. The name that sorts last overrides the others."""
    return units / f"{unit}.d" / f"{name}.conf"


def write(file: Path, text: str) -> None:
    """Create or replace a drop-in. Raises Refusal, OSError."""
    files.make_directory(file.parent)
    files.atomic_write(file, text)


def remove(file: Path) -> None:
    """Delete a drop-in, and its directory unless there are others."""
    files.remove(file)
    files.remove_if_empty(file.parent)
