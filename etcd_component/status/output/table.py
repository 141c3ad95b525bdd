"""Pure functions that align the columns of a table."""

from collections.abc import Collection, Iterator, Sequence


def lines(rows: Sequence[Sequence[str]], right_aligned: Collection[str] = ()) -> Iterator[str]:
    """Yield the lines of a table whose first row has the headings.

    In a row with fewer cells than headings, the last cell spans the remaining columns.
    """
    columns = rows[0]
    widths = [
        max(len(row[index]) for row in rows if index < len(row) - 1 or len(row) == len(columns))
        for index in range(len(columns))
    ]
    for row in rows:
        cells = [
            cell.rjust(width) if column in right_aligned else cell.ljust(width)
            for column, cell, width in zip(columns, row, widths, strict=False)
        ]
        if len(row) < len(columns):
            width = sum(widths[len(row) - 1 :]) + 2 * (len(columns) - len(row))
            cells[-1] = shorten(row[-1], width)
        yield f"  {'  '.join(cells)}".rstrip()


def shorten(text: str, length: int) -> str:
    """Cut a text to a length, and end it with an ellipsis if it was longer."""
    return text if len(text) <= length else f"{text[: length - 1]}…"
