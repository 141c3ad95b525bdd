"""Prints the results as they come, and their counts."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from dev.guards.rule import KINDS

if TYPE_CHECKING:
    from collections.abc import Container

    from dev.guards.trials import Result

_FATES = ("killed", "hung", "excused", "survived", "unreached")


class Report:
    """Names the guards that need work; with `verbose`, all of them."""

    def __init__(self, excused: Container[str], *, verbose: bool) -> None:
        self._excused, self._verbose = excused, verbose
        self._counts: dict[str, Counter[str]] = {kind: Counter() for kind in (*KINDS, "all")}
        self.is_clean = True
        """Whether each guard has either a test or an excuse."""

    def add(self, result: Result) -> None:
        """Count a result."""
        guard, is_excused = result.guard, result.guard.key in self._excused
        fate = "excused" if is_excused and not result.test else result.fate
        for row in (guard.kind, "all"):
            self._counts[row][fate] += 1
        if is_excused and fate == "killed":
            self.is_clean = False
            print(f"Delete the excuse of {guard}: {result.test} misses that guard.", flush=True)
        if fate in {"hung", "survived", "unreached"}:
            self.is_clean = False
        if self._verbose or fate not in {"killed", "excused"}:
            print(f"{fate:9} {guard}{result.test and f'  <- {result.test}'}", flush=True)

    def table(self) -> str:
        """The counts by kind of guard."""
        rows: list[tuple[object, ...]] = [("", "guards", *_FATES)]
        rows += [
            (kind, counts.total(), *(counts[fate] for fate in _FATES))
            for kind, counts in self._counts.items()
            if counts
        ]
        return "\n".join("".join(f"{cell:>10}" for cell in row) for row in rows)
