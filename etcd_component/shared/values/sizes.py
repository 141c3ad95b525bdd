"""Sizes as text."""

from __future__ import annotations

MIB = 1 << 20


def format_size(count: int) -> str:
    """Format a number of bytes in the largest fitting unit, such as `20 KiB`."""
    amount = float(count)
    for unit in ("B", "KiB", "MiB"):
        if amount < 1024:  # noqa: PLR2004 - the factor between two units
            return f"{amount:.0f} {unit}"
        amount /= 1024
    return f"{amount:.1f} GiB"
