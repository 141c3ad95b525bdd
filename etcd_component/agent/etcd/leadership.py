"""Transferring the leadership, so that no election interrupts writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.etcd_api.errors import ApiError

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session


def hand_over(session: Session, leader_url: str, successor: int) -> None:
    """Make the leader, at its client URL, transfer the leadership to a member. Raises ApiError.

    When this returns, the successor is the leader.
    """
    try:
        session.call("maintenance/transfer-leadership", {"targetID": str(successor)}, leader_url)
    except ApiError:
        # The request fails if an earlier one succeeded but its response was lost.
        if not _leads(session, leader_url, successor):
            raise


def _leads(session: Session, url: str, member_id: int) -> bool:
    try:
        return session.status(url).leader == member_id
    except ApiError:
        return False
