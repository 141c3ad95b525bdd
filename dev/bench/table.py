"""Format repeated measurements: medians with minimum and maximum."""

from collections.abc import Sequence
from decimal import Decimal
from statistics import median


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
