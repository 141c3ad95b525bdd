"""Whether heartbeat interval and election timeout suit the round trips between the voters.

etcd's guide to tuning asks for a heartbeat interval of about one round trip, and an election
timeout of at least ten. Times are in milliseconds unless their name says otherwise.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.shared.patroni.compatibility import Times, election_seconds, times_to_outlast

if TYPE_CHECKING:
    from collections.abc import Mapping

_TRIPS_PER_TIMEOUT = 10
_MARGIN, _STEP = 1.2, 50
"""The factor on a measured round trip, and the step to which the advice is rounded up.

Both keep a slightly slower measurement from changing the advice.
"""
_LONGEST_HEARTBEAT = 5000
"""The highest heartbeat interval to advise: a tenth of etcd's longest election timeout."""


class Timing(NamedTuple):
    """The two settings of a cluster."""

    heartbeat_interval: int
    election_timeout: int

    @property
    def longest_round_trip(self) -> float:
        """The longest round trip that both settings allow."""
        return min(self.heartbeat_interval, self.election_timeout / _TRIPS_PER_TIMEOUT)


def recommend(timing: Timing, round_trip: float) -> Timing:
    """Return settings that allow this round trip. Neither is lower than its current value."""
    heartbeat = min(math.ceil(round_trip * _MARGIN / _STEP) * _STEP, _LONGEST_HEARTBEAT)
    return Timing(
        max(timing.heartbeat_interval, heartbeat),
        max(timing.election_timeout, _TRIPS_PER_TIMEOUT * heartbeat),
    )


def objection(timing: Timing, round_trips: Mapping[str, float]) -> str:
    """Return a warning if the round trips from one member to others are too long, else ""."""
    slow = {peer: trip for peer, trip in round_trips.items() if trip > timing.longest_round_trip}
    if not slow:
        return ""
    longest = max(slow.values())
    better = recommend(timing, longest)
    return Coded(
        "round-trip-too-long",
        "a round trip takes {trips}, but a heartbeat interval of {heartbeat} ms and an election"
        " timeout of {election} ms allow at most {limit:g} ms, so the cluster may hold needless"
        " elections. {fix}",
        trips=" and ".join(f"{trip:.1f} ms to {peer}" for peer, trip in slow.items()),
        heartbeat=timing.heartbeat_interval,
        election=timing.election_timeout,
        limit=timing.longest_round_trip,
        fix=Remedy(
            "Set {new_heartbeat} and {new_election}, unless another member needs more{patroni}",
            new_heartbeat=Edit("etcd_heartbeat_interval", better.heartbeat_interval),
            new_election=Edit("etcd_election_timeout", better.election_timeout),
            patroni=_advice_for_patroni(better, longest),
        ),
    )


def endangers_patroni(timing: Timing, round_trip: float) -> bool:
    """Return whether an election with the advised settings outlasts Patroni's default times."""
    seconds = election_seconds(recommend(timing, round_trip).election_timeout, round_trip)
    return bool(times_to_outlast(seconds, Times()))


def _advice_for_patroni(timing: Timing, round_trip: float) -> str:
    seconds, default = election_seconds(timing.election_timeout, round_trip), Times()
    needed = times_to_outlast(seconds, default)
    if not needed:
        return ""
    return (
        f". An election can then take {seconds} s, and Patroni demotes its primary after"
        f" `retry_timeout`, by default {default.retry_timeout} s: first raise that to"
        f" {needed.retry_timeout} and `ttl` to {needed.ttl} with `patronictl edit-config`"
    )
