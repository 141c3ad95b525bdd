"""Keeps signals from other processes: the PID of a fake unit may be in use on this machine."""

import os

import pytest

from tests.support.running.processes import state_and_parent


def is_foreign(pid):
    """Whether this number means a process that is neither this one nor a descendant of it."""
    while pid > 0 and pid != os.getpid():
        if (found := state_and_parent(pid)) is None:
            # The group of a child outlives that child.
            return False
        _, pid = found
    return pid <= 0


def limited(function):
    """The same function, for which foreign processes do not exist. Signal 0 only asks."""

    def call(pid, *more):
        if more != (0,) and is_foreign(pid):
            raise ProcessLookupError(pid)
        return function(pid, *more)

    return call


@pytest.fixture(autouse=True)
def only_own_processes(monkeypatch):
    for name in {"kill", "killpg", "pidfd_open"} & vars(os).keys():
        monkeypatch.setattr(os, name, limited(getattr(os, name)))
