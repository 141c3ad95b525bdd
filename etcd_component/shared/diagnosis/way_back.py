"""Whether a member could connect to the other voters again after a restart. Pure."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.diagnosis import links, network

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.shared.diagnosis.cause import Cause
    from etcd_component.shared.diagnosis.links import Link


def obstacles(name: str, found: Sequence[Link], voters: int, *, is_cure: bool) -> list[Cause]:
    """Why the member must not restart, from its links to the peer ports of healthy voters.

    A cure needs only a quorum of the `voters`. So does a refused connection, because a voter
    announces a new peer port before it listens there. TLS does not count: a restart may be what
    loads the right CA.
    """
    blocked = [each for each in found if each.outcome in links.BLOCKED or each.loses_large_packets]
    refused = [each for each in found if each.outcome == links.REFUSED and each.name != name]
    reached = {name, *(each.name for each in found if each not in (*blocked, *refused))}
    if len(reached) < quorum(voters):
        blocked += refused
    elif is_cure:
        return []
    return network.causes_among_running(name, blocked)
