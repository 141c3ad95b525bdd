"""A control group per node, where no systemd of the host hands them out.

In a shared group, the systemd of each node would manage, and remove, the groups of the others.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import processes
from dev.waiting import TimedOut, anything, eventually

if TYPE_CHECKING:
    from dev.lab.naming import Naming
    from dev.lab.processes import Process

_MOUNT = Path("/sys/fs/cgroup")


def host_runs_systemd() -> bool:
    """Whether the host runs systemd, which creates a scope for each nspawn."""
    return Path("/run/systemd/system").is_dir()


def nspawn_options() -> list[str]:
    """Options of nspawn for the way this host makes control groups."""
    return [] if host_runs_systemd() else ["--keep-unit"]


def hierarchies() -> list[Path]:
    """Return the mounted hierarchies in which systemd keeps its groups; empty if there are none."""
    if (_MOUNT / "cgroup.controllers").exists():
        return [_MOUNT]
    return [path for path in (_MOUNT / "systemd", _MOUNT / "unified") if path.is_dir()]


def ensure(naming: Naming, number: int) -> list[Path]:
    """Make the groups a node is started in; none where the host's systemd makes them."""
    if host_runs_systemd():
        return []
    groups = _groups(naming, number)
    for group in groups:
        _make(group)
    return groups


def _make(group: Path) -> None:
    # Another run may remove the parent as long as it is empty.
    for _ in range(50):
        with contextlib.suppress(FileNotFoundError):
            group.mkdir(parents=True, exist_ok=True)
            return
    group.mkdir(parents=True, exist_ok=True)


def members(naming: Naming, number: int) -> list[Process]:
    """Return all processes in the groups of a node."""
    running = set()
    for group in _groups(naming, number):
        # Unlike a glob, `os.walk` passes over the groups that the node removes meanwhile.
        for directory, _, _ in os.walk(group):
            with contextlib.suppress(OSError):
                listed = Path(directory, "cgroup.procs").read_text().split()
                running |= {processes.find(int(pid)) for pid in listed}
    return [process for process in running if process]


def remove(naming: Naming, number: int) -> None:
    """Remove the groups of a node, which must be empty of processes."""
    for group in _groups(naming, number):
        _remove_tree(group)
        with contextlib.suppress(OSError):
            group.parent.rmdir()


def _groups(naming: Naming, number: int) -> list[Path]:
    return [path / f"etcd-lab-{naming.name}" / str(number) for path in hierarchies()]


def _remove_tree(group: Path) -> None:
    for directory, _, _ in os.walk(group, topdown=False):
        _remove_group(Path(directory))


def _remove_group(group: Path) -> None:
    def remove() -> None:
        with contextlib.suppress(FileNotFoundError):
            group.rmdir()

    # The kernel releases a group shortly after its last process.
    with contextlib.suppress(TimedOut):
        eventually("an empty group", remove, 1, accept=anything, tolerate=(OSError,), pause=0.02)
