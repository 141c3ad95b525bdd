"""The probe of how long etcd's WAL flushes currently take.

etcd's fsync histogram covers the whole life of the process, so the probe measures its growth. The
histogram lacks a flush that has not ended, and a starting etcd serves no metrics, so the probe also
watches etcd's system calls.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import EtcdClient, advance_log
from etcd_component.agent.system import host, systemd
from etcd_component.etcd_api.members import voter_urls
from etcd_component.etcd_api.metrics import metric_in
from etcd_component.shared.diagnosis.disks import SLOW_FLUSH
from etcd_component.shared.diagnosis.machine_readings import Flushes
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.agent.probes.target import ProbeTarget

_HISTOGRAM = "etcd_disk_wal_fsync_duration_seconds"
_LONGEST, _ENOUGH = 4.5, 2.0
"""The maximum seconds of watching, and the seconds that suffice to call etcd slow or idle."""
_OVERTIME = 1.5
"""Extra seconds to wait for a first flush that began late, as in an election."""
_ANSWER, _PAUSE = 1.0, 0.2


def observe(target: ProbeTarget) -> Flushes:
    """Watch etcd's flushes, and return their count and duration.

    Stop at the first quick flush, so a healthy member is probed quickly, or when the time is up.
    """
    unit = systemd.show(target.paths.unit) if target.is_member else None
    if unit is None or not unit.main_pid:
        return Flushes()
    log, calls = _Log(target), _Calls(unit.main_pid)
    count, seconds, begun = 0, 0.0, time.monotonic()
    limit, is_flushing, is_idle = _LONGEST, False, True
    while seconds < _ENOUGH and time.monotonic() - begun < limit:
        more, took = log.flush(is_under_way=is_flushing) if unit.is_active else (0, 0.0)
        if more and took / more < SLOW_FLUSH:
            return Flushes(more, took)
        count, seconds = count + more, seconds + took
        is_flushing = calls.sample()
        # A flush that has just ended is no longer in a system call, and may not be in the metrics
        # that were read before. The member would look idle, so never count it as idle once it was
        # seen flushing.
        is_idle = is_idle and not is_flushing and not count
        if not (unit.is_active or is_flushing) or (is_idle and time.monotonic() - begun >= _ENOUGH):
            break
        is_undecided = is_flushing and not count and calls.longest < _ENOUGH
        limit = _LONGEST + _OVERTIME if is_undecided else _LONGEST
        if not more:
            time.sleep(_PAUSE)
    return Flushes(count, seconds, calls.longest)


class _Log:
    """The Raft log of a member that serves."""

    def __init__(self, target: ProbeTarget) -> None:
        self._target, self._client = target, EtcdClient(target.paths.pki, _ANSWER)
        self._metrics = ""

    def flush(self, *, is_under_way: bool) -> tuple[int, float]:
        """Cause a flush. Return the count and total seconds of the flushes since the last call."""
        before = self._metrics or self._client.metrics(self._target.client_url)
        if not before:
            return 0, 0.0
        # Send a request on each call, unless a flush is running: an earlier request may have been
        # lost in an election or on a busy machine.
        if not is_under_way:
            self._append(is_learner=bool(metric_in(before, "etcd_server_is_learner")))
        self._metrics = self._client.metrics(self._target.client_url) or before
        count, seconds = (
            (metric_in(self._metrics, name) or 0) - (metric_in(before, name) or 0)
            for name in (f"{_HISTOGRAM}_count", f"{_HISTOGRAM}_sum")
        )
        # The counters fall if etcd has restarted between the two readings. Report no flushes then.
        return (int(count), seconds) if count > 0 else (0, 0.0)

    def _append(self, *, is_learner: bool) -> None:
        """Append an entry to the Raft log, because an idle cluster flushes nothing.

        A learner rejects the request, so it is then sent to a voter.
        """
        urls = [self._target.client_url]
        if is_learner:
            members = self._client.members_or_none(self._target.peer_url, _ANSWER)
            urls = list(voter_urls(members or (), ()))
        if urls:
            advance_log(self._client, urls[0], _ANSWER)


class _Calls:
    """The system calls of a process on its WAL files."""

    def __init__(self, pid: int) -> None:
        self._process = host.PROC / str(pid)
        self._since: dict[tuple[str, ...], float] = {}
        self.longest = 0.0

    def sample(self) -> bool:
        """Update `longest`, and return whether a thread is in a call on a WAL file now."""
        now = time.monotonic()
        self._since = {call: self._since.get(call, now) for call in self._current()}
        self.longest = max(self.longest, now - min(self._since.values(), default=now))
        return bool(self._since)

    def _current(self) -> list[tuple[str, ...]]:
        calls: list[tuple[str, ...]] = []
        with contextlib.suppress(OSError):
            for thread in (self._process / "task").iterdir():
                call = files.read_text(thread / "syscall")
                descriptor = int(first_group(r"^\d+ (0x[0-9a-f]+)", call) or "-1", 16)
                if files.link_target(self._process / f"fd/{descriptor}").endswith(".wal"):
                    # Include the thread's `io` file, whose counters change with each write. Many
                    # short calls then differ between samples, and are not taken for one long call.
                    calls.append((thread.name, call, files.read_text(thread / "io")))
        return calls
