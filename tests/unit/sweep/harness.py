"""Breaks a command at each of its effects, runs it again, and compares the end.

Each case runs in a forked process, so all start from the same fakes. README.md has the rules.
"""

import contextlib
import gc
import io
import os
import pickle
import re
import signal
import sys
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from tests.unit.sweep import file_calls, trees
from tests.unit.sweep.effects import Fault, Killed, Recording, effect, recorded_in

EXIT = "exit"
"""The last effect of every run: a stop before it means that the caller never hears the result."""


class Failed(Exception):  # noqa: N818
    """The command has reported a failure in its regular way. Any other error is a crash."""


class Command(NamedTuple):
    name: str
    """As in the marker `sweeps`, such as `etcd-node leave`."""
    run: Callable[[], object]
    """Raises Failed."""


class World:
    """A fake machine, whose files are below `root`."""

    def __init__(self, root):
        self.root = root
        self.foreign = set()
        """The keys of the state that belong to others, and must never change."""

    def add_foreign(self, *paths, text="not ours\n"):
        for path in (self.root / each for each in paths):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            self.foreign.add(str(path.relative_to(self.root)))

    def state(self):
        """Return a copy of all that is compared, as a flat mapping."""
        return trees.read(self.root)

    def check(self):
        """Assert what must hold after every run, also after a broken one."""

    def reboot(self):
        raise NotImplementedError


class Case(NamedTuple):
    fault: Fault
    at: int
    effect: str

    @property
    def id(self):
        return f"{self.fault.value}:{self.at}"


class Difference(NamedTuple):
    """A value is None if the state lacks the key."""

    key: str
    expected: object
    found: object

    def __str__(self):
        texts = repr(self.expected), repr(self.found)
        skipped = max(len(os.path.commonprefix(texts)) - 40, 0)  # noqa: RUF071 - no paths
        expected, found = (text[skipped:][:200] for text in texts)
        return f"{self.key} differs\n  unbroken: {expected}\n  found:    {found}"


@dataclass(frozen=True)
class Permitted:
    """A difference that does no harm. A whole sweep fails if no case needs it."""

    key: str
    """A regular expression for the whole key."""
    reason: str
    faults: tuple[Fault, ...] = tuple(Fault)
    at: str = ""
    """A regular expression that is searched in the text of the effect."""
    when: Callable[[object, object], object] = lambda _expected, _found: True

    def covers(self, case, difference):
        return (
            case.fault in self.faults
            and re.search(self.at, case.effect)
            and re.fullmatch(self.key, difference.key)
            and self.when(difference.expected, difference.found)
        )


class Sweep:
    """`again` replaces the command in the second run. `then` ends each case, broken or not."""

    def __init__(self, world, command, *, again=None, then=lambda: None):
        self._world, self._command, self._then = world, command, then
        self._again = again or command.run
        self._files, self.start = trees.read(world.root), world.state()
        self.effects, self.end, self._rebooted = self._forked(self._unbroken)

    @property
    def cases(self):
        numbered = enumerate(self.effects)
        return [Case(fault, at, each.text) for at, each in numbered for fault in each.faults]

    def problems(self, cases, permitted=()):
        """Return each problem's text with its cases."""
        found, examples, needed = {}, {}, set()
        for case in cases:
            try:
                differences = self._forked(self._broken, case)
            except AssertionError as error:
                found.setdefault(str(error), []).append(case)
                continue
            for each in differences:
                if rule := next((rule for rule in permitted if rule.covers(case, each)), None):
                    needed.add(rule)
                else:
                    found.setdefault(examples.setdefault(each.key, str(each)), []).append(case)
        if {*cases} == {*self.cases}:
            found |= {f"no case needs to permit {rule.key}": [] for rule in {*permitted} - needed}
        return found

    def _first_run(self, recording):
        with recorded_in(recording):
            self._command.run()
            with effect(EXIT):
                pass

    def _unbroken(self):
        self._first_run(recording := Recording())
        self._then()
        end = self._checked_state()
        self._world.reboot()
        return recording.effects, end, self._world.state()

    def _broken(self, case):
        recording = Recording(case.fault, case.at)
        with contextlib.suppress(Killed, Failed):
            self._first_run(recording)
        struck = [_without_numbers(each.text) for each in recording.effects[case.at :][:1]]
        assert struck == [_without_numbers(case.effect)], f"the run is not repeatable: {struck}"
        self._checked_state()
        if case.fault is Fault.REBOOT:
            self._world.reboot()
            self._world.check()
        with recorded_in(Recording()):
            self._again()
        self._then()
        found = self._checked_state()
        # What a reboot also does to an unbroken run is no difference.
        ends = [self.end, self._rebooted] if case.fault is Fault.REBOOT else [self.end]
        return [
            Difference(key, self.end.get(key), found.get(key))
            for key in sorted({*found, *self.end})
            if all(found.get(key) != end.get(key) for end in ends)
        ]

    def _checked_state(self):
        state = self._world.state()
        harmed = sorted(key for key in self._world.foreign if state.get(key) != self.start[key])
        assert not harmed, f"changed, but not ours: {harmed}"
        self._world.check()
        return state

    def _forked(self, function, *arguments):
        """Return the result of a call that leaves no trace. Raises AssertionError for its error."""
        reader, writer = os.pipe()
        if not (child := os.fork()):
            try:
                with os.fdopen(writer, "wb") as pipe:
                    pickle.dump(self._outcome(function, arguments), pipe)
            finally:
                os._exit(0)
        os.close(writer)
        try:
            with os.fdopen(reader, "rb") as pipe:
                result, error = pickle.load(pipe)
        finally:
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            trees.restore(self._world.root, self._files)
        if error:
            raise AssertionError(error)
        return result

    def _outcome(self, function, arguments):
        gc.disable()  # A collection would copy all memory of the parent.
        sys.dont_write_bytecode = True
        sys.stdout = sys.stderr = io.StringIO()
        file_calls.intercept(self._world.root)
        try:
            return function(*arguments), ""
        except Failed as failure:
            return None, f"a run without a fault fails: {failure}"
        except BaseException:  # noqa: BLE001 - the parent reports it
            return None, traceback.format_exc(limit=-5)


def _without_numbers(text):
    """Names may have a time or a random part."""
    return re.sub(r"[0-9a-f]{6,}|\d+", "", text)
