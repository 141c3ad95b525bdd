"""The table of backups that is printed on a node and on the machine that runs Pulumi."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.shared.values.times import format_age, format_utc, is_ahead

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.shared.backups.backup_names import Listing, StoredBackup

_COLUMNS = {"name": "<", "age": ">", "size": ">", "verified": "<", "encrypted": "<"}
"""The alignment of each column."""
_KIB = 1024


def format_table(held: Listing, now: float) -> Iterator[str]:
    """Yield the lines of a target's table, the newest backup first.

    `now` is in seconds since 1970. The table never advises deleting backups that are dated in the
    future: if this machine's clock is behind, those are the newest good backups.
    """
    if not held.backups:
        yield "  no backup"
        return
    rows = [tuple(_COLUMNS), *(_cells(backup, now) for backup in reversed(held.backups))]
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        cells = [f"{cell:{to}{width}}" for cell, to, width in zip(row, _COLUMNS.values(), widths)]
        yield f"  {'  '.join(cells)}".rstrip()
    if any(is_ahead(each.name.taken, now) for each in held.backups):
        yield f"  This machine's clock shows {format_utc(now)}. Either it is behind, or a"
        yield Text("  node's was ahead. {etcd-cluster:status} compares them, and says what to do.")


def _cells(backup: StoredBackup, now: float) -> tuple[str, ...]:
    name = backup.name
    return (
        str(name),
        format_age(now - name.taken),
        _size(backup.size),
        "yes" if backup.is_verified else "before encryption" if backup.is_tested else "no",
        "yes" if backup.is_encrypted else "no",
    )


def _size(count: int) -> str:
    if count < _KIB * _KIB:
        return f"{-(-count // _KIB)} KiB"
    return f"{count / _KIB / _KIB:.1f} MiB"
