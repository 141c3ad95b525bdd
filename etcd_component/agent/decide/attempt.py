"""Whether a cluster may depend on a failed attempt, decided from the state of its peers."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.etcd_api.quorum import quorum

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.peer import Peer


def may_be_a_member(
    formed: Sequence[Peer], unreachable: Sequence[Peer], voters: int, *, runs: bool
) -> str:
    """Why a cluster may depend on an instance that has started; empty if none does.

    `voters` is the number of founders it started with, itself included. `formed` are those in a
    formed cluster, and `unreachable` are those that do not answer. If `unreachable` could be a
    quorum, they may have formed the cluster; this instance counts as one of them unless it `runs`
    and is still waiting.
    """
    if not voters:
        return "the founders that it started with are unknown"
    if formed:
        return f"{formed[0].name} at {formed[0].url} is in a formed cluster"
    if unreachable and len(unreachable) + (not runs) >= quorum(voters):
        addresses = ", ".join(f"{peer.name} at {peer.url}" for peer in unreachable)
        return f"the founders that it started with do not answer: {addresses}"
    return ""
