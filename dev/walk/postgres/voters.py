"""The voters of etcd, and from when Patroni is sure to know each."""

from __future__ import annotations

import math
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from dev.clients.patroni import TTL

LOOP_WAIT = 2
"""The seconds between two cycles of the walk's Patroni. Short cycles shorten each check."""
DISCOVERY_SECONDS = 10 * TTL + 3 * LOOP_WAIT
"""Patroni fetches the member list every 10 x ttl. Three of its cycles allow for delays."""


@dataclass(frozen=True)
class Voter:
    """A voter at the start of a step."""

    address: str
    member_id: int
    """It changes in a rejoin and in a restore, during which Patroni may forget the address."""
    uptime: float
    """Seconds since its etcd has started. The member has advertised its URL at least that long."""


class Voters:
    """Remembers since when each voter has been in the member list."""

    def __init__(self) -> None:
        """Begin without voters."""
        self._since: dict[tuple[str, int], float] = {}

    @property
    def addresses(self) -> list[str]:
        """The addresses of the voters, in the order in which they were noted."""
        return [address for address, _ in self._since]

    def note(self, voters: Sequence[Voter]) -> None:
        """Replace the voters. Patroni has started after the first ones, and so knows them."""
        now, noted = time.monotonic(), self._since
        self._since = {}
        for voter in voters:
            key = voter.address, voter.member_id
            self._since[key] = noted.get(key, now - voter.uptime) if noted else -math.inf

    def await_discovery(self, addresses: Collection[str]) -> None:
        """Wait until every Patroni has had the time to learn of one of these voters."""
        first = min(since for (address, _), since in self._since.items() if address in addresses)
        time.sleep(max(first + DISCOVERY_SECONDS - time.monotonic(), 0))
