"""The alarms in restored data, which belong to former members and block all writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.etcd_api.members import NOSPACE
from etcd_component.shared.io.output import note_event, say
from etcd_component.shared.protocol.result import NOSPACE_ENDED

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session


def disarm(session: Session, name: str) -> None:
    """Disarm all alarms. `name` is this instance's, for messages. Raises ApiError, Refusal."""
    for alarm in session.alarms():
        body = {"action": "DEACTIVATE", "memberID": str(alarm.member_id), "alarm": alarm.kind}
        session.call_with_retries("maintenance/alarm", body)
        if alarm.kind == NOSPACE:
            note_event(NOSPACE_ENDED)
        say(f"{name}: the alarm {alarm.kind} of the backup is disarmed")
