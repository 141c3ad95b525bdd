"""The check of the round trips to the other voters. It only warns: etcd runs on slow links too."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.message import Message, Rank
from etcd_component.agent.decide.timing import Timing, endangers_patroni, objection
from etcd_component.agent.system import tcp
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject
    from etcd_component.agent.runtime.options import PreflightOptions


def round_trips(subject: Subject) -> Iterator[Message]:
    """Warn if the heartbeat interval or the election timeout is too short for the network."""
    timing, trips = _timing(subject.options), measure(subject.options)
    if text := objection(timing, trips):
        is_urgent = endangers_patroni(timing, max(trips.values()))
        yield Message(text, rank=Rank.URGENT if is_urgent else Rank.WARNING)


@cache  # The preflight's summary uses the result again.
def measure(options: PreflightOptions) -> dict[str, float]:
    """Return the round trip to each voter in ms, by name.

    Peers that do not answer are omitted, since the diagnosis reports them. Learners take no part in
    elections, so their links are not measured.
    """
    if options.name in options.learners:
        return {}
    voters = [peer for peer in parse_peers(options.peers) if peer.name not in options.learners]
    limit = _timing(options).longest_round_trip
    trips = for_each(lambda peer: _round_trip(peer.url, limit), voters)
    return {peer.name: trip for peer, trip in zip(voters, trips) if trip is not None}


def _round_trip(peer_url: str, limit: float) -> float | None:
    url = urlsplit(peer_url)
    if not (url.hostname and url.port):
        return None
    # Resolve the name first, so that a slow DNS server does not count as a slow link.
    addresses = tcp.addresses_of(url.hostname)
    trips = (tcp.round_trip(address, url.port, limit) for address in addresses)
    return next((trip for trip in trips if trip is not None), None)


def _timing(options: PreflightOptions) -> Timing:
    return Timing(options.heartbeat_interval, options.election_timeout)
