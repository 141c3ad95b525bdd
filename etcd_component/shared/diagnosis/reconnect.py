"""The check that a member could connect to the other voters after a restart. It performs no I/O."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.diagnosis import links, network
from etcd_component.shared.diagnosis.cause import explain_symptom
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.shared.diagnosis.links import Link


def objection(name: str, found: Sequence[Link], voters: int, *, is_recovery: bool) -> str:
    """Return why the member must not restart, or "" if it could reconnect afterwards.

    `found` holds its test connections (links) to the peer ports of the healthy voters.
    `is_recovery` marks a restart that brings writes back, by a higher quota under NOSPACE.

    - A blocked link prevents the restart. A recovery only needs to reach a quorum of the `voters`.
    - A refused connection counts only if no quorum is reached, because a voter announces a new peer
      port before it listens there.
    - A TLS failure does not count, because the restart may load the right CA.
    """
    # Ignore lost large packets on a refused link. Without a listener no TCP segment size is agreed,
    # so real connections may never send such large packets.
    tried = [each for each in found if each.outcome != links.REFUSED]
    blocked = [each for each in tried if each.outcome in links.BLOCKED or each.loses_large_packets]
    refused = [each for each in found if each.outcome == links.REFUSED and each.name != name]
    reached = {name, *(each.name for each in found if each not in (*blocked, *refused))}
    if len(reached) < quorum(voters):
        blocked += refused
    elif is_recovery:
        return ""
    decision = table.decide_in_trouble(
        Operation.RESTART, {Trouble.PEER_PORT_CLOSED} if blocked else ()
    )
    if not decision.is_refused:
        return ""
    causes = network.causes_among_running(name, blocked)
    return decision.append_rule(explain_symptom(causes, f"{name} is not restarted"))
