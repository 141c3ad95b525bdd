"""The probes of the data disk: whether it answers, its free space, and a trial of writes."""

from __future__ import annotations

import errno
import os
import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.probes import runner
from etcd_component.agent.runtime import disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, mounts
from etcd_component.shared.diagnosis import cause, causes, readings
from etcd_component.shared.diagnosis.machine_readings import DataDisk, TrialWrite
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse

if TYPE_CHECKING:
    from etcd_component.agent.probes.target import ProbeTarget
    from etcd_component.shared.space.disk import Disk

_PATIENCE = 5.0
_WRITES, _WRITE_BYTES, _WRITE_SECONDS = 20, 2300, 2.0
_FAULTS = {errno.EIO, errno.ESTALE, errno.ENOTCONN, errno.EBADMSG}
"""The errors of a failed disk, a lost server and a damaged file system."""


def observe(target: ProbeTarget) -> DataDisk:
    """Return whether the disk responds, and whether it is read-only. Writes nothing."""
    seen = _probe_listing(target.data)
    if seen.silence or seen.error or target.is_preflight:
        return seen
    # Read the mounts of PID 1: this process may run in the sandbox of a systemd service, where
    # every disk looks read-only.
    mount = host.mount_of(Path(os.path.realpath(target.data)), "1")
    if mount and mount.options & {"ro", "emergency_ro"}:
        return replace(seen, read_only=mount.point)
    return seen


def require_answer(name: str, data: Path) -> None:
    """Raise Refusal if the disk hangs.

    Call this before a step touches the disk: once the step blocks there, no timeout can end it.
    """
    if (seen := _probe_listing(data)).silence:
        found = causes.diagnose({name: readings.Readings(data_disk=seen)})
        refuse(cause.explain_symptom(found, "this step has not begun"))


def _probe_listing(data: Path) -> DataDisk:
    way = ["/"]
    errors, unknown = runner.gather({"list": lambda: _listing_error(data, way)}, _PATIENCE)
    if not any(each.timed_out for each in unknown):
        return DataDisk(str(data), error=errors.get("list", ""))
    # An automount also blocks while its disk is missing. Do not count that as a hanging disk: a
    # missing disk has a finding of its own.
    mount = host.mount_of(Path(way[-1]))
    return DataDisk(str(data), silence=0 if mount and mount.kind == "autofs" else _PATIENCE)


def _listing_error(data: Path, way: list[str]) -> str:
    """Return the I/O error from listing the data directories, or "".

    Each path is appended to `way` before it is touched, so if this call blocks, the last entry
    shows where.
    """
    for directory in (data, data / "member/wal", data / "member/snap"):
        way.extend(host.iter_visited_paths(directory))
        try:
            # Call statvfs too: on a network file system it always reaches the server, while a
            # listing may be cached.
            os.statvfs(directory)
            next(directory.iterdir(), None)
        except OSError as error:
            if error.errno in _FAULTS:
                return f"{directory}: {error.strerror}"
    return ""


def observe_space(target: ProbeTarget) -> tuple[Disk, ...]:
    """Return the disks of a configured instance.

    Return nothing in a preflight, which has its own, stricter check of free space.
    """
    return () if target.is_preflight else disks.observe_all(Instance.load(target.paths))


def trial_write(target: ProbeTarget) -> TrialWrite:
    """Time synchronous writes like etcd's. Outside a preflight, write nothing."""
    if not target.is_preflight or mounts.find_missing(target.data, seconds=mounts.BRIEF):
        return TrialWrite()  # Unmounted, this would measure the wrong disk.
    directory = host.existing_parent(Path(os.path.realpath(target.data)))
    if not host.has_inodes(directory):
        return TrialWrite(str(directory), lacks_inodes=True)
    try:
        return TrialWrite(str(directory), time_synchronous_write(directory))
    except OSError as error:
        return TrialWrite(str(directory), has_failed=error.errno != errno.ENOSPC)


def time_synchronous_write(directory: Path) -> float:
    """Return the mean duration of a synchronous write in milliseconds. Raises OSError.

    Like etcd, this writes small records and waits for the disk after each one. The directory is
    left unchanged.
    """
    with files.private_file(directory, ".etcd-node.", os.O_DSYNC) as (probe, _):
        begun, written = time.monotonic(), 0
        while written < _WRITES and time.monotonic() - begun < _WRITE_SECONDS:
            os.write(probe, bytes(_WRITE_BYTES))
            written += 1
        return (time.monotonic() - begun) / written * 1000
