"""Mounts below a directory, and the removal of directories that may still hold some."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab.errors import LabError
from dev.lab.shell import attempt, run

if TYPE_CHECKING:
    from collections.abc import Sequence


def overlay(name: str, home: Path, layers: Sequence[Path], *, volatile: bool = False) -> None:
    """Mount an overlay of `layers`, top first, at `home`/root; changes go to `home`/upper.

    A `volatile` one ignores fsync.
    """
    # The kernel refuses to mount what was volatile before, as long as this exists.
    shutil.rmtree(home / "work/work/incompat", ignore_errors=True)
    for directory in ("root", "upper", "work"):
        (home / directory).mkdir(parents=True, exist_ok=True)
    lower = ":".join(map(str, layers))
    options = f"lowerdir={lower},upperdir={home / 'upper'},workdir={home / 'work'}"
    options += ",volatile" if volatile else ""
    run(["mount", "-t", "overlay", name, "-o", options, str(home / "root")])


def mount_points(directory: Path) -> list[str]:
    """Return the mount points at and below a directory, the deepest first."""
    points = [line.split()[4] for line in Path("/proc/self/mountinfo").read_text().splitlines()]
    inside = [
        point for point in points if point == str(directory) or point.startswith(f"{directory}/")
    ]
    return sorted(inside, key=len, reverse=True)


def unmount_below(directory: Path) -> None:
    """Unmount everything at and below a directory.

    Raises LabError when the kernel keeps one of the mounts.
    """
    for point in mount_points(directory):
        if attempt(["umount", point]).returncode != 0:
            # In use, such as by a shell: unmount it when the last user is gone.
            attempt(["umount", "--lazy", point])
    for point in mount_points(directory):
        message = f"{point} cannot be unmounted: see who uses it with `fuser -vm {point}`."
        raise LabError(message)


def remove_tree(directory: Path) -> None:
    """Remove a directory if it exists, but not the contents of mounts below it."""
    unmount_below(directory)
    shutil.rmtree(directory, ignore_errors=True)
