"""Format repeated measurements: medians with minimum and maximum."""

from collections.abc import Mapping, Sequence
from decimal import Decimal
from statistics import median

Figures = Mapping[str, float]
"""The results of one run, by name."""
Columns = Mapping[str, Sequence[Figures]]
"""The runs of each column, by its title."""
Row = tuple[str, str, str]
"""A title, the name of a figure or a ratio such as `create / bare`, and a unit."""


def figures_table(head: str, rows: Sequence[Row], columns: Columns) -> str:
    """Return a table of medians. A ratio is taken within each run."""
    lines = [
        (title, [spread(_values(name, runs), unit) for runs in columns.values()])
        for title, name, unit in rows
    ]
    return table([head, *columns], lines)


def _values(name: str, runs: Sequence[Figures]) -> list[float]:
    name, _, base = name.partition(" / ")
    return [run[name] / (run[base] if base else 1) for run in runs if name in run]


def spread(values: Sequence[float], unit: str) -> str:
    """Median, and in brackets the smallest and the largest when there are several.

    A measurement has a unit, and gets two significant digits. A count has none, and stays whole.
    """
    if not values:
        return "-"
    write = _rounded if unit else "{:.0f}".format
    middle, low, high = map(write, (median(values), min(values), max(values)))
    span = "" if low == high else f" ({low}-{high})"
    return " ".join(filter(None, [f"{middle}{span}", unit]))


def _rounded(value: float) -> str:
    """Two significant digits, without an exponent. Runs differ by more than a third would tell."""
    return format(Decimal(f"{value:.1e}"), "f") if value else "0"


def table(heads: Sequence[str], rows: Sequence[tuple[str, Sequence[str]]]) -> str:
    """Rows of text under heads, in columns. The first head belongs to the rows' names."""
    lines = [list(heads), *([name, *cells] for name, cells in rows)]
    widths = [max(len(line[column]) for line in lines) for column in range(len(heads))]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    )
