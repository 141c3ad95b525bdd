"""Format repeated measurements: medians with minimum and maximum."""

from collections.abc import Sequence
from statistics import median


def spread(values: Sequence[float], unit: str) -> str:
    """Median, and in brackets the smallest and the largest when there are several.

    Units: `s` and the ratio `x` with two digits after the point; everything else in whole numbers.
    """
    if not values:
        return "-"
    digits = 2 if unit in ("s", "x") else 0
    middle = f"{median(values):.{digits}f}"
    low, high = f"{min(values):.{digits}f}", f"{max(values):.{digits}f}"
    span = "" if low == high else f" ({low}-{high})"
    return " ".join(filter(None, [f"{middle}{span}", unit]))


def table(heads: Sequence[str], rows: Sequence[tuple[str, Sequence[str]]]) -> str:
    """Rows of text under heads, in columns. The first head belongs to the rows' names."""
    lines = [list(heads), *([name, *cells] for name, cells in rows)]
    widths = [max(len(line[column]) for line in lines) for column in range(len(heads))]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    )
