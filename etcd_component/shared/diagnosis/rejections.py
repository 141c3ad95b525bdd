"""The clients that a member has rejected, as `agent.probes.rejections` finds them in its log."""

from __future__ import annotations

from dataclasses import dataclass

LOGIN = "login"
"""The user is unknown, or the password is wrong. etcd logs no address."""
PERMISSION = "permission"
"""The user may not write a key. etcd logs no denied read, and no request without a login."""
HANDSHAKE = "handshake"
"""The member or the client has refused the other's certificate or TLS options."""

REVOKED = "the client's certificate is revoked"
NO_CERTIFICATE = "the client has no certificate"
NO_VERSION = "they have no TLS version in common"
NO_SUITE = "they have no cipher suite in common"
"""Four values of `Rejection.detail` for a handshake, which callers treat specially."""

RECENT_SECONDS = 120
"""How far back a node's report looks for rejections.

A rejected Patroni shows up within this time: it retries in each cycle, by default every 10 s.
"""


@dataclass(frozen=True)
class Rejection:
    """A member's rejection of a client, once or repeatedly.

    Do not trust the texts: the client chooses parts of them, such as its user name.
    """

    kind: str
    client: str
    """The client's IP address for a handshake, and the user's name for the other kinds."""
    detail: str = ""
    """For a handshake, the reason as a clause; for a denied permission, the etcd key."""
    count: int = 1
    age: float = 0.0
    """Seconds since the last rejection."""
