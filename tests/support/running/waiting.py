"""Waits for events, so that no test depends on the speed of the machine."""

from dev.waiting import eventually
from tests.support.running.processes import state_and_parent

NEVER = 3600
"""A limit of so many seconds is never reached: pytest's timeout fails the test before."""


def written_pid(file):
    """Wait until a process has written an ID to the file, and return it."""
    eventually("a process ID", lambda: file.exists() and file.read_text(), NEVER, pause=0.01)
    return int(file.read_text())


def has_ended(pid):
    found = state_and_parent(pid)
    return found is None or found[0] in "ZX"
