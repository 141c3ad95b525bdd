"""Stopping etcd quickly, by skipping its final wait for the connections of its peers.

etcd closes its data first and its peer listeners last, and waits up to a second until the listeners
are idle (`embed.Etcd.Close`, 3.5 to 3.7). They never become idle, because the other members keep
connecting. So the process is ended with a signal once its data is closed.
"""

from __future__ import annotations

import os
import signal
import time
from pathlib import Path

from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io import files

_PAUSE = 0.01
_PATIENCE = 5.0
"""Seconds to wait until etcd has closed its data. After that it is left to exit on its own."""


def begin(job: str, unit: str, data: Path, linger: float = 0) -> None:
    """Start the job `stop` or `restart`, and end etcd as soon as it has closed its data.

    `data` is the member's data directory. For the first `linger` seconds, etcd is left to exit by
    itself. Raises Refusal.
    """
    pid = systemd.show(unit).main_pid
    try:
        process = os.pidfd_open(pid)
    except (OSError, AttributeError):
        # No pidfd is available: etcd is not running, the kernel is older than 5.3, or Python was
        # built for such a kernel. Only request the job, and let etcd exit by itself.
        _request(job, unit)
        return
    try:
        _request(job, unit)
        time.sleep(linger)
        _end_when_closed(process, pid, data.resolve())
    finally:
        os.close(process)


def _request(job: str, unit: str) -> None:
    if job == "restart":
        systemd.restart_without_waiting(unit)
    elif not systemd.stop_without_waiting(unit):
        systemd.stop(unit)


def _end_when_closed(process: int, pid: int, data: Path) -> None:
    for _ in attempts(_PATIENCE, _PAUSE):
        try:
            if _has_open_files(pid, data):
                continue
            # Use SIGHUP, because systemd counts an exit by that signal as clean.
            signal.pidfd_send_signal(process, signal.SIGHUP)
        except OSError:
            pass  # The process has exited.
        return


def _has_open_files(pid: int, directory: Path) -> bool:
    """Return whether the process has files open below a directory.

    Raises OSError if the process has exited.
    """
    descriptors = Path(f"/proc/{pid}/fd").iterdir()
    # `link_target` does not fail for a descriptor that was closed since the listing.
    return any(directory in Path(files.link_target(path)).parents for path in descriptors)
