"""Looks for a test that misses each guard, and runs only what the records do not tell."""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING, Literal, NamedTuple

from dev.guards import records
from dev.guards.records import Record

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from dev.guards.forks import Forks, Ran
    from dev.guards.project import Project
    from dev.guards.rule import Guard

_HANGS = 3
"""After this many tests of a file have hung without a guard, its other tests are not tried."""
_BASELINE_LIMIT = 120.0
_LEAST_LIMIT = 2.0
_SLOWDOWN = 3
"""Without a guard, a test may compute for the least limit and this many times its usual seconds."""


class Result(NamedTuple):
    """What the removal of a guard led to, and the test that failed or hung."""

    guard: Guard
    fate: Literal["killed", "hung", "survived", "unreached"]
    test: str = ""


class Trials:
    """The trials of guards against these test files, with records in a directory."""

    def __init__(self, project: Project, files: list[str], directory: Path, forks: Forks) -> None:
        self._project, self._files, self._directory, self._forks = project, files, directory, forks
        self._records = {
            file: record
            for file in files
            if (record := records.load(directory, file, project.digest))
        }
        self._green: set[tuple[str, ...]] = set()

    def run(
        self, guards: Sequence[Guard], report: Callable[[Result], None], deadline: float = math.inf
    ) -> None:
        """Report the result of each guard as soon as it is known. Raises CollectionError.

        No guard is begun after `deadline`, a `time.monotonic`.
        """

        def work() -> None:
            for guard in guards:
                if time.monotonic() > deadline:
                    return
                report(self._judge(guard))

        if needed := {file for guard in guards for file in self._untried(guard)}:
            self._forks.collect(sorted(needed), work)
        else:
            work()

    def red(self) -> list[str]:
        """The tests that did not pass with all guards in place, each with its error."""
        return sorted({test for record in self._records.values() for test in record.red})

    def _judge(self, guard: Guard) -> Result:
        for file in self._project.nearest_first(guard.file, self._untried(guard)):
            if file not in self._records:
                self._records[file] = self._baseline(file)
            self._try(guard, self._records[file])
            records.save(self._directory, file, self._records[file])
            if self._known(guard).fate == "killed":
                break
        return self._known(guard)

    def _known(self, guard: Guard) -> Result:
        key = guard.key
        tests = dict(each.trials[key] for each in self._records.values() if key in each.trials)
        if "failed" in tests:
            return Result(guard, "killed", tests["failed"])
        if "hung" in tests:
            return Result(guard, "hung", tests["hung"])
        return Result(guard, "survived" if tests else "unreached")

    def _untried(self, guard: Guard) -> list[str]:
        if self._known(guard).fate == "killed":
            return []
        key = guard.key
        return [
            file
            for file in self._files
            if (record := self._records.get(file)) is None
            or (key in record.reaching and key not in record.trials)
        ]

    def _baseline(self, file: str) -> Record:
        record, inputs = Record({}), self._project.inputs(file)
        left = dict.fromkeys(self._forks.tests_in(file), _BASELINE_LIMIT)
        while left:
            for ran in self._forks.run(left):
                del left[ran.test]
                inputs |= ran.files
                if ran.outcome != "passed":
                    record.red.append(_described(ran))
                    continue
                record.seconds[ran.test] = ran.seconds
                for key in ran.guards:
                    record.reaching.setdefault(key, []).append(ran.test)
        record.inputs = {name: self._project.digest(name) for name in inputs}
        return record

    def _try(self, guard: Guard, record: Record) -> None:
        tests = sorted(record.reaching.get(guard.key, ()), key=record.seconds.__getitem__)
        for _ in range(_HANGS):
            if not tests:
                return
            runs = self._forks.run(_limits(tests, record), guard.key)
            last, sequence, tests = runs[-1], tuple(tests[: len(runs)]), tests[len(runs) :]
            if last.outcome == "passed":
                record.trials.setdefault(guard.key, (last.outcome, last.test))
            elif self._pass_with_guard(sequence, record):
                record.trials[guard.key] = last.outcome, last.test
            if last.outcome != "hung":
                return

    def _pass_with_guard(self, sequence: tuple[str, ...], record: Record) -> bool:
        """A test that depends on the tests before it would seem to miss every guard."""
        if sequence not in self._green:
            last = self._forks.run(_limits(sequence, record))[-1]
            if last.outcome != "passed":
                record.red.append(f"{_described(last)} (only in another order, or by chance)")
                return False
            self._green.add(sequence)
        return True


def _limits(tests: Sequence[str], record: Record) -> dict[str, float]:
    return {test: _LEAST_LIMIT + _SLOWDOWN * record.seconds[test] for test in tests}


def _described(ran: Ran) -> str:
    return f"{ran.test}: {ran.error or ran.outcome}"
