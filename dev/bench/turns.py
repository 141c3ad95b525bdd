"""Repeat measurements in turns, so that a busy minute hits all columns of a table alike."""

import os
import sys
from collections.abc import Callable, Mapping

from dev.bench.table import Columns, Figures


def say(line: str) -> None:
    """Report progress on standard error; standard output is for the results."""
    print(line, file=sys.stderr, flush=True)


def noted(figures: Figures) -> Figures:
    """Report figures at once, so that a later failure does not cost them; return them."""
    say("  " + ", ".join(f"{name} {value:.2f}" for name, value in figures.items()))
    return figures


def in_turns(measurements: Mapping[str, Callable[[], Figures]], runs: int) -> Columns:
    """Take each measurement `runs` times. Every second run has the reverse order."""
    columns: dict[str, list[Figures]] = {title: [] for title in measurements}
    order = [*measurements]
    for run in range(1, runs + 1):
        for title in order:
            say(f"run {run} of {runs}, {title}: load {os.getloadavg()[0]:.1f}")
            columns[title].append(noted(measurements[title]()))
        order.reverse()
    return columns
