"""The commands `renewals` and `handshakes` answer with these values."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.patroni.scope import ScopesReading

LOOK = "look"
RECONNECT = "reconnect"
"""The member resets the connections of some hosts, so that they make a new handshake."""
DIVERT = "divert"
"""A reset also of each first attempt to reconnect, so that Patroni tries the other members."""


@dataclass(frozen=True)
class Renewals:
    """A member has watched Patroni's scopes for a while."""

    reading: ScopesReading
    renewing: tuple[str, ...] = ()
    """The leaders of the scopes with these prefixes have certainly reached etcd meanwhile."""
    has_alarm: bool = False


@dataclass(frozen=True)
class Handshakes:
    """A member has seen this of some hosts, which appear under the names that it was given."""

    rejected: tuple[Rejection, ...] = ()
    """The handshakes that have failed since the member last started or got new certificates."""
    rejected_before: tuple[Rejection, ...] = ()
    """The handshakes that have failed in the minutes before that."""
    connected: tuple[str, ...] = ()
    returned: tuple[str, ...] = ()
    """The hosts that came straight back after the member had diverted them."""
    fault: str = ""
    """The reason why the node could not list or reset connections."""
