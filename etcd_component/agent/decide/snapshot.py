"""Deciding whether a snapshot must be taken before an upgrade, and which old ones to delete."""

from __future__ import annotations

from dataclasses import dataclass

MOST_SECONDS = 900
"""A snapshot older than this is taken again."""


@dataclass(frozen=True)
class LeaderSeen:
    """The leader that a member saw when it checked the cluster before an upgrade.

    The leader's node takes the snapshot during that check, so this record shows whether a recent
    snapshot exists.
    """

    version: str
    """The version to upgrade to."""
    leader: int
    term: int
    at: float
    """Seconds since 1970."""

    def __str__(self) -> str:
        return f"{self.version} {self.leader} {self.term} {int(self.at)}"

    @classmethod
    def parse(cls, text: str) -> LeaderSeen | None:
        """Parse a saved record; None if it is invalid."""
        fields = text.split()
        try:
            version, numbers = fields[0], [int(word) for word in fields[1:]]
            return cls(version, *numbers)
        except (IndexError, ValueError, TypeError):
            return None


def is_due(noted: LeaderSeen | None, now: LeaderSeen) -> bool:
    """Return whether a snapshot must be taken at the first restart.

    None is due if the leader and its term are unchanged since the recent check, because the
    leader's node has the snapshot.
    """
    if noted is None:
        return True
    same = (noted.version, noted.leader, noted.term) == (now.version, now.leader, now.term)
    return not same or not 0 <= now.at - noted.at < MOST_SECONDS


def list_outdated(snapshots: list[tuple[float, str]]) -> list[str]:
    """Return the names of all snapshots except the newest three, for deletion."""
    return [name for _, name in sorted(snapshots, reverse=True)[3:]]
