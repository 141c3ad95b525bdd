"""PostgreSQL's data directory: its WAL, its timelines, and the commits in them."""

from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

SYSTEM_ID = "7589012345678901234"
_START, _PROMOTION_BYTES = 0x3000000, 112


class Record(NamedTuple):
    """A commit, or the first record of a timeline."""

    serial: int
    timeline: int
    end: int
    is_commit: bool = False


FIRST = (Record(0, 1, _START),)


@dataclass(frozen=True)
class Disk:
    wal: tuple[Record, ...] = FIRST
    newest: tuple[Record, ...] = FIRST
    """The WAL up to the start of the highest timeline that has a file in `pg_wal`.

    A standby fetches its source's `.history` file first, even if it then cannot follow.
    """
    is_standby: bool = False
    """Whether it has `standby.signal`."""
    system_id: str = SYSTEM_ID

    @property
    def timeline(self):
        return self.wal[-1].timeline

    @property
    def highest_timeline(self):
        return self.newest[-1].timeline

    @property
    def position(self):
        return self.wal[-1].end

    @property
    def commits(self):
        return {each for each in self.wal if each.is_commit}

    @property
    def switches(self):
        """The timelines that have ended in its WAL, each with its last position."""
        pairs = pairwise(self.wal)
        return [(old.timeline, old.end) for old, new in pairs if old.timeline != new.timeline]

    def can_follow(self, source):
        return self.system_id == source.system_id and source.wal[: len(self.wal)] == self.wal

    def with_commit(self, serial, size):
        record = Record(serial, self.timeline, self.position + size, is_commit=True)
        return replace(self, wal=(*self.wal, record))

    def with_history_of(self, source):
        is_later = source.highest_timeline > self.highest_timeline
        return replace(self, newest=source.newest) if is_later else self

    def promoted(self, serial):
        """Without an archive, two servers can choose the same number for their timelines."""
        record = Record(serial, self.highest_timeline + 1, self.position + _PROMOTION_BYTES)
        wal = (*self.wal, record)
        return replace(self, wal=wal, newest=wal, is_standby=False)


def commits_to_keep(disks):
    """Return the commits of the latest timeline's history that one of the disks still has.

    If two timelines have the highest number, only the commits that they share count.
    """
    highest = max((each.highest_timeline for each in disks), default=0)
    histories = [
        set(start).union(*(each.wal for each in disks if _is_on(each, start)))
        for start in {each.newest for each in disks if each.highest_timeline == highest}
    ]
    held = set().union(*(each.commits for each in disks))
    return held.intersection(*histories)


def _is_on(disk, start):
    return disk.wal[: len(start)] == start
