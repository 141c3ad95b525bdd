"""Transferring the leadership, so that no election interrupts writes."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, is_transient
from etcd_component.etcd_api.metrics import metric_in, total_in
from etcd_component.shared.io.output import doing, refuse

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.shared.members.gate import Pass

_TRANSFERS = 3
"""The attempts to transfer the leadership, since a successor may be briefly unreachable."""


def transfer_if_leader(
    session: Session, name: str, passed: Pass | None, pass_gate: Callable[[], Pass | None]
) -> str:
    """Transfer the leadership away from a member that is about to stop. Raises Refusal.

    `passed` is the result of the health check before the stop (the gate). `pass_gate` repeats that
    check after a failed transfer. Returns the new leader's name; empty if no transfer was needed.
    """
    left = _TRANSFERS
    while passed is not None and passed.leads and (successor := passed.successor):
        doing("transferring the leadership")
        left -= 1
        try:
            transfer_leadership(session, passed.own.client_url, successor.id)
        except ApiError as error:
            if not left or not is_transient(error):
                refuse(
                    codes.Coded(
                        "leader-transfer-failed",
                        "{name} is the leader and could not hand over to {successor}: {error}",
                        name=name,
                        successor=successor.name,
                        error=error,
                    )
                )
            passed = pass_gate()
        else:
            return successor.name
    return ""


def transfer_leadership(session: Session, leader_url: str, successor: int) -> None:
    """Make the leader, at its client URL, transfer the leadership to a member. Raises ApiError.

    When this returns, the successor is the leader.
    """
    try:
        session.call("maintenance/transfer-leadership", {"targetID": str(successor)}, leader_url)
    except ApiError:
        # The request fails if an earlier one succeeded but its response was lost. So ignore the
        # error if the successor is already the leader.
        with contextlib.suppress(ApiError):
            if session.status(leader_url).leader == successor:
                return
        raise


def let_followers_stop(client: EtcdClient, url: str, seconds: float) -> None:
    """Wait while the member at `url` leads and is connected to another, for at most `seconds`.

    A stopping leader offers the leadership to a connected voter. If that voter stops too, the
    leader waits out its request timeout of 7 s (`EtcdServer.Stop`). A leader without connections
    stops at once, so it is faster to let the followers stop first.
    """
    for _ in attempts(seconds, 0.1):
        metrics = client.metrics(url, seconds)
        leads = metric_in(metrics, "etcd_server_is_leader")
        if not (leads and total_in(metrics, "etcd_network_active_peers")):
            return
