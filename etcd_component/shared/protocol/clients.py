"""The commands `renewals` and `handshakes` answer with these values."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.patroni.scope import ScopesReading

LOOK = "look"
RECONNECT = "reconnect"
"""The member resets the connections of some hosts, so that they make a new handshake."""
DIVERT = "divert"
"""It also resets each first attempt to reconnect, so that Patroni tries the other members."""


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
    """These handshakes have failed since it last started or got new certificates."""
    rejected_before: tuple[Rejection, ...] = ()
    """These have failed in the minutes before that."""
    connected: tuple[str, ...] = ()
    returned: tuple[str, ...] = ()
    """These hosts came straight back after it had diverted them."""
    fault: str = ""
    """It could not list or reset connections for this reason."""
