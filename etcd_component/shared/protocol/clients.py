"""The modes and the answers of the agent's commands `renewals`, `handshakes` and `disconnect`.

The first two watch whether clients, such as Patroni, can still use a member.
"""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.patroni.scope import ScopesReading

LOOK = "look"
RECONNECT = "reconnect"
"""The member resets the connections of some hosts, so that they make a new handshake."""
DIVERT = "divert"
"""Like RECONNECT, but each host's first new connection is reset too.

That makes Patroni try the other members.
"""


@dataclass(frozen=True)
class Renewals:
    """What a member saw while it watched Patroni's leaders renew their leases."""

    reading: ScopesReading
    renewing: tuple[str, ...] = ()
    """The prefixes of the scopes whose leaders certainly reached etcd while the member watched."""
    has_alarm: bool = False


@dataclass(frozen=True)
class Handshakes:
    """What a member saw of some hosts' connections. Hosts are named as in the request."""

    rejected: tuple[Rejection, ...] = ()
    """The handshakes that have failed since the member last started or got new certificates."""
    rejected_before: tuple[Rejection, ...] = ()
    """The handshakes that failed shortly before the member's last start or new certificates."""
    connected: tuple[str, ...] = ()
    returned: tuple[str, ...] = ()
    """The hosts that reconnected to this member at once after a DIVERT."""
    fault: str = ""
    """The reason why the node could not list or reset connections."""


@dataclass(frozen=True)
class Disconnected:
    """The result of closing the connections of a member's clients."""

    started: int
    """When the member's etcd was started, by the node's clock."""
    fault: str = ""
    """The reason why the node cannot close connections, so that only a restart ends them."""
