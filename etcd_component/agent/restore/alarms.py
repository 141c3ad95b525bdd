"""The alarms in restored data, which belong to members of the past and block all writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.shared.io.output import say

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session


def disarm(session: Session, name: str) -> None:
    """`name` is that of this instance. Raises ApiError, Refusal."""
    for alarm in session.alarms():
        body = {"action": "DEACTIVATE", "memberID": str(alarm.member_id), "alarm": alarm.kind}
        session.settle("maintenance/alarm", body)
        say(f"{name}: the alarm {alarm.kind} of the backup is disarmed")
