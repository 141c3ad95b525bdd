"""Collects tests once, and runs any of them in a fork, with or without one guard."""

from __future__ import annotations

import contextlib
import io
import itertools
import os
import signal
import sys
import tempfile
import time
from multiprocessing.connection import Connection, Pipe
from typing import TYPE_CHECKING, NamedTuple

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from dev.guards.records import Outcome
    from dev.guards.switch import Switch

_WAITING = 5
"""A test may wait this many times as long as it may compute, since the machine may be busy."""


class Ran(NamedTuple):
    """One run of a test, with the guards and files that it reached."""

    test: str
    outcome: Outcome
    seconds: float = 0
    guards: frozenset[str] = frozenset()
    files: frozenset[str] = frozenset()
    error: str = ""


class CollectionError(Exception):
    """Pytest could not load the tests. The text is its output."""


class Forks:
    """A plugin of pytest that hands its loop over the tests to `work`."""

    def __init__(self, switch: Switch) -> None:
        self._switch = switch
        self._items: dict[str, pytest.Item] = {}
        self._error = ""

    def collect(self, files: Sequence[str], work: Callable[[], None]) -> None:
        """Load these test files and call `work`, which may run them. Raises CollectionError."""
        self._work, self._stdout = work, sys.stdout
        self._is_collected = False
        output = io.StringIO()
        with tempfile.TemporaryDirectory() as scratch, contextlib.redirect_stdout(output):
            options = ["-q", "-s", "--assert=plain", "-p", "no:timeout", "-p", "no:cacheprovider"]
            status = pytest.main([*options, f"--basetemp={scratch}/t", *files], plugins=[self])
        if status == pytest.ExitCode.INTERRUPTED:
            raise KeyboardInterrupt
        if status == pytest.ExitCode.INTERNAL_ERROR or not self._is_collected:
            raise CollectionError(output.getvalue())

    def tests_in(self, file: str) -> list[str]:
        """The names of a file's tests."""
        return [test for test in self._items if test.startswith(f"{file}::")]

    def run(self, limits: Mapping[str, float], removed: str = "") -> list[Ran]:
        """Run tests up to the first that does not pass, each with its seconds of processor time."""
        reader, writer = Pipe(duplex=False)
        if (child := _fork()) == 0:
            try:
                self._switch.removed = removed
                self._run_here(limits, writer)
            finally:
                os._exit(0)
        writer.close()
        results: list[Ran] = []
        try:
            for test, seconds in limits.items():
                results.append(_receive(reader, child, test, seconds * _WAITING))
                if results[-1].outcome != "passed":
                    break
        finally:
            for kill in (os.kill, os.killpg):
                with contextlib.suppress(ProcessLookupError):
                    kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            reader.close()
        return results

    def _run_here(self, limits: Mapping[str, float], writer: Connection) -> None:
        nothing = os.open(os.devnull, os.O_RDWR)
        for descriptor in range(3):
            os.dup2(nothing, descriptor)
        items, switch = [self._items[test] for test in limits], self._switch
        for item, following in itertools.zip_longest(items, items[1:]):
            switch.reached, switch.files = set(), set()
            signal.setitimer(signal.ITIMER_PROF, limits[item.nodeid])
            begun = time.perf_counter()
            item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
            outcome: Outcome = "failed" if self._error else "passed"
            reached = frozenset(switch.reached), frozenset(switch.files)
            writer.send(
                Ran(item.nodeid, outcome, time.perf_counter() - begun, *reached, self._error)
            )
            if self._error:
                return

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Do the work in place of running each test."""
        self._items = {item.nodeid: item for item in session.items}
        self._is_collected = not session.testsfailed
        if self._is_collected:
            with contextlib.redirect_stdout(self._stdout):
                self._work()
        return True

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> pytest.TestReport | None:
        """Note a failure without its traceback, which takes longer to format than most tests."""
        if call.excinfo is None or call.excinfo.errisinstance(pytest.skip.Exception):
            return None
        assert call.when != "collect"
        self._error = self._error or call.excinfo.exconly().partition("\n")[0]
        return pytest.TestReport(item.nodeid, item.location, {}, "failed", self._error, call.when)


def _fork() -> int:
    """Fork a child with a session of its own, so that Ctrl-C fails none of its tests."""
    # Python would drop a KeyboardInterrupt that is raised in the hooks around a fork.
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    if (child := os.fork()) == 0:
        os.setsid()
        if signal.SIGINT in signal.sigpending():
            os._exit(0)
    signal.pthread_sigmask(signal.SIG_SETMASK, before)
    return child


def _receive(reader: Connection, child: int, test: str, seconds: float) -> Ran:
    try:
        return reader.recv() if reader.poll(seconds) else Ran(test, "hung")
    except EOFError:
        end = os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
        if end and (end.si_code, end.si_status) == (os.CLD_KILLED, signal.SIGPROF):
            return Ran(test, "hung")
        return Ran(test, "failed", error="its process ended")
