"""Checks of the data disk: free space, and whether it is persistent."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.runtime import required_disks
from etcd_component.agent.system import host, mounts
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject

DEFAULT_QUOTA = 8 << 30
_LEAST_MIB = 512
_VOLATILE = {"tmpfs", "ramfs"}


def free_space(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the data directory has enough free space."""
    if mounts.find_missing(subject.data):
        return  # Unmounted: this would measure the wrong disk.
    directory = host.existing_parent(subject.real)
    free = host.free_mib(directory)
    if free < _LEAST_MIB:
        problem = f"only {free} MiB are free for {subject.data}"
        words = f"free at least {_LEAST_MIB} MiB (twice the quota is a good size)"
        fix = by_hand(Action.FREE_DISK, words, subject.options.name)
        # Only warn for an existing member: the update may fix the full disk, for example with a
        # higher etcd_repair.
        yield Message(problem) if subject.has_joined else MachineFinding(problem, fix)


def persistence(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the data is not on a file system in memory, which a reboot would empty."""
    name = host.file_system_type(subject.real)
    if name not in _VOLATILE:
        return
    problem = f"{subject.data} is on a {name}, which is empty after a reboot"
    if subject.has_joined:
        yield Message(f"{problem}; the member is lost then")
    else:
        yield MachineFinding(
            problem,
            Remedy(
                "set {data} to a directory on a disk",
                data=Edit("etcd_data", EditKind.SET, subject.options.name),
            ),
        )


def required_mounts(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the disks of the data, the configuration and the programs are mounted."""
    missing = required_disks.find_missing(subject.paths, subject.options.data)
    if missing is None:
        return
    is_member = subject.is_ours and subject.state.has_membership
    if is_member and not subject.options.adopt:
        # Only warn, because the step that runs this check also installs the agent, which keeps etcd
        # from starting without its disk. The later steps that need the disk refuse to run.
        yield Message(str(missing))
    else:
        yield MachineFinding(missing.problem, missing.fix())


def quota(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the disk can hold a database as large as the quota.

    With the default quota this only warns, because the default is as large as the whole disk of
    many cloud machines.
    """
    desired = subject.options.quota
    directory = host.existing_parent(subject.real)
    size = host.size_bytes(directory)
    if not desired or not size:
        return
    mib, free = desired >> 20, host.free_mib(directory)
    if desired >= size:
        problem = (
            f"etcd's quota is {mib} MiB, but the disk of {subject.data} has only {size >> 20} MiB:"
            " it would be full before etcd stops writing"
        )
        if subject.has_joined:
            yield Message(problem)
        elif desired == DEFAULT_QUOTA:
            # Suggest half of the free space, because defragmenting needs a second copy of the
            # database.
            fitting = max(free, _LEAST_MIB) // 2
            yield Message(
                Text(
                    "{problem}. Set {etcd_quota:{fitting}MiB} or less, or use a larger disk",
                    problem=problem,
                    fitting=fitting,
                )
            )
        else:
            yield MachineFinding(
                problem,
                Remedy(
                    "lower {quota}, or set {etcd_data} to a directory on a larger disk",
                    quota=Edit("etcd_quota", EditKind.SET),
                ),
            )
    elif mib > free and not subject.has_joined:
        yield Message(
            f"etcd's quota is {mib} MiB, but only {free} MiB are free for {subject.data}; free more"
            " space before the database grows to its quota"
        )
