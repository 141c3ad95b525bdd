"""The modes and the answers of the commands `renewals` and `handshakes`."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.patroni.scope import ScopesReading

LOOK = "look"
RECONNECT = "reconnect"
"""The member resets the connections of some hosts, so that they make a new handshake."""
DIVERT = "divert"
"""As RECONNECT, and each first attempt to reconnect is reset too, so Patroni tries the others."""


@dataclass(frozen=True)
class Renewals:
    """What a member saw while it watched Patroni's scopes for a while."""

    reading: ScopesReading
    renewing: tuple[str, ...] = ()
    """The prefixes of the scopes whose leaders have certainly reached etcd meanwhile."""
    has_alarm: bool = False


@dataclass(frozen=True)
class Handshakes:
    """What a member saw of some hosts' connections. Hosts are named as in the request."""

    rejected: tuple[Rejection, ...] = ()
    """The handshakes that have failed since the member last started or got new certificates."""
    rejected_before: tuple[Rejection, ...] = ()
    """The handshakes that have failed in the minutes before that."""
    connected: tuple[str, ...] = ()
    returned: tuple[str, ...] = ()
    """The hosts that came straight back after the member had diverted them."""
    fault: str = ""
    """The reason why the node could not list or reset connections."""
