"""The results of test connections (links) from one node to the ports of the members.

Only new connections are tested, because established ones outlive a change of a firewall.
"""

from __future__ import annotations

from dataclasses import dataclass

NO_NAME_SERVER = "no-name-server"
UNRESOLVED = "unresolved"
NO_ROUTE = "no-route"
FORBIDDEN = "forbidden"
DROPPED = "dropped"
REJECTED = "rejected"
REFUSED = "refused"
"""The connection was reset: nothing listens there, or a firewall answers with a reset."""
OPEN = "open"
"""The port accepts connections, and no more is known: etcd may be starting, busy or frozen."""
TLS_FAILED = "tls-failed"
FOREIGN = "foreign"
ANSWERED = "answered"

WORDS = {
    NO_NAME_SERVER: "the name server does not answer",
    UNRESOLVED: "the name cannot be resolved",
    NO_ROUTE: "no route to host",
    FORBIDDEN: "blocked by an outgoing rule",
    DROPPED: "no reply",
    REJECTED: "rejected by a firewall",
    REFUSED: "connection refused",
    OPEN: "connected",
    TLS_FAILED: "TLS failed",
    FOREIGN: "it does not answer as etcd does",
    ANSWERED: "answered",
}
"""The text for each outcome, in the order of how far the connection got."""
BLOCKED = (NO_NAME_SERVER, UNRESOLVED, NO_ROUTE, FORBIDDEN, DROPPED, REJECTED)


@dataclass(frozen=True)
class Link:
    """A new connection to one port of a member."""

    name: str
    host: str
    port: int
    outcome: str
    is_peer_port: bool = True
    address: str = ""
    """What `host` resolves to; of several addresses, the one where the connection got furthest."""
    detail: str = ""
    """The text of the TLS error if the handshake failed; else empty."""
    loses_large_packets: bool = False
    mtu: int = 0
    """With `loses_large_packets`, the size of the largest packet that arrived; 0 if unknown."""
    source: str = ""
    """The address from which the connection left; empty if unknown."""
    loss: float = 0
    """The share of the connection attempts that failed, if only some did; else 0."""

    @property
    def words(self) -> str:
        """The outcome, for a message."""
        return self.detail or WORDS.get(self.outcome, "unknown")


@dataclass(frozen=True)
class Network:
    """The links of a node, and what is needed to judge the links of other nodes to it."""

    links: tuple[Link, ...] = ()
    host: str = ""
    """The node's advertised name or address; empty if nothing was probed."""
    addresses: tuple[str, ...] = ()
    """What `host` resolves to on the node itself."""
    ports: tuple[int, ...] = ()
    """The node's peer port and client port."""
    serving: tuple[int, ...] = ()
    """The ports on which the node's etcd listens, unless it has only just started."""
    is_listed: bool = False
    """Whether the probed ports come from etcd's member list.

    If they do not, a refused connection may only mean that the probed member has not started yet.
    """
    is_isolated: bool = False
    """Whether the node reaches no other peer port, and its etcd has no leader."""
    lacks_address: bool = False
    """Whether the node is isolated, and no interface has the address that its etcd binds to."""
    connected: tuple[str, ...] = ()
    """The members to which the node's etcd still has an established connection.

    Set only if a link is blocked.
    """
    is_preflight: bool = False
