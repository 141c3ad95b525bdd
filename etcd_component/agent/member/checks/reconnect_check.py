"""The check that a member could connect to its peers again, before its connections are closed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.probes import network
from etcd_component.shared.diagnosis.reconnect import objection
from etcd_component.shared.io.output import refuse
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member


def require(
    instance: Instance, healthy: Sequence[Member], voters: int, *, is_recovery: bool = False
) -> None:
    """Raise Refusal if the member could not reconnect to the other, `healthy` voters.

    If the test of new connections fails, it is repeated once, and only a second failure raises.
    """
    peers = [Peer(each.label, each.peer_url) for each in healthy]
    # Check this member too: the agent watches the restart through the member's own peer port.
    peers.append(Peer(instance.name, instance.peer_url))

    def look() -> str:
        found = network.probe_links(instance.paths, peers)
        return objection(instance.name, found, voters, is_recovery=is_recovery)

    if look() and (reason := look()):
        refuse(reason)
