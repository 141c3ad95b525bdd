"""What a command leaves running, which would flatter or hurt the next measurement."""

import re
import signal

from dev.bench.process import Failed
from dev.driver.run import command_line
from dev.lab import Lab, processes
from dev.lab.shell import run
from dev.waiting import TimedOut, eventually

_TIMERS = ("systemctl", "show", "--property=SubState,LastTriggerUSecMonotonic", "etcd*.timer")
_SECONDS = 120


def close_shared_connections(lab: Lab) -> None:
    """End the SSH masters that are connected to this lab, so that the next command logs in."""
    sockets = run(["ss", "-Htnp", "dst", lab.naming.network, "dport", "=", ":22"])
    pids = map(int, re.findall(r"pid=(\d+)", sockets))
    found = (processes.find(pid) for pid in pids if "[mux]" in command_line(pid))
    masters = [each for each in found if each]
    for master in masters:
        master.kill(signal.SIGTERM)
    if processes.wait_until_gone(masters, seconds=_SECONDS):
        raise Failed("a shared SSH connection to the lab does not end")


def await_timers(lab: Lab, node: int) -> None:
    """Wait for the first run of each timer, such as the backup that follows a create."""
    try:
        eventually(
            f"idle timers on node{node}",
            lambda: lab.exec(node, *_TIMERS).stdout,
            _SECONDS,
            accept=lambda shown: not has_busy_timer(shown),
            pause=0.3,
        )
    except TimedOut as timeout:
        raise Failed(f"the timers of node{node} are still busy:\n{timeout.last}") from None


def has_busy_timer(shown: str) -> bool:
    """Return whether `systemctl show` lists a timer that runs, or waits for its first run."""
    timers = ({*block.split()} for block in shown.split("\n\n"))
    new = {"SubState=waiting", "LastTriggerUSecMonotonic=0"}
    return any("SubState=running" in timer or new <= timer for timer in timers)
