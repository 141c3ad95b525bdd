"""Ratios of two figures of the same run, which depend less on the machine than seconds do."""

from collections.abc import Mapping

from dev.bench.distance import MILLISECONDS

_RATIOS = (
    ("create / plain ssh", "create", "bare"),
    (f"  the same {MILLISECONDS} ms away", "far_create", "far_bare"),
    ("no change / plain ssh", "no change", "bare"),
    ("gap / idle gap", "gap_ms", "quiet_gap_ms"),
    ("grow / create", "grow", "create"),
    ("shrink / create", "shrink", "create"),
)

ROWS = tuple((title, f"{name} / {base}", "x") for title, name, base in _RATIOS)


def added_to(run: Mapping[str, float]) -> dict[str, float]:
    """The figures of one run, with the ratios of those that it has measured."""
    ratios = {f"{name} / {base}": run[name] / run[base] for _, name, base in _RATIOS if name in run}
    return {**run, **ratios}
