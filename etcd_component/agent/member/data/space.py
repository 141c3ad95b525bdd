"""Free space in the members' databases: refusing too low a quota, and disarming NOSPACE."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import DEFRAG, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import observe
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, note_event, refuse, say, warn
from etcd_component.shared.members.configuration import quota_in
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.protocol.result import NOSPACE_ENDED
from etcd_component.shared.restore import database_file
from etcd_component.shared.space import defrag, quota

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member


def desired_quota(instance: Instance) -> int:
    """Return the quota in the settings file.

    During a version change, etcd's configuration file may still have the previous quota.
    """
    return quota_in(files.read_text(instance.paths.settings))


# ---- a lower quota


def require_room_here(instance: Instance, desired: int) -> None:
    """Raise Refusal if the quota `desired` is too low for the member's database file.

    The member may be down.
    """
    present = quota_in(files.read_text(instance.paths.configuration))
    if desired >= present:
        return
    # A member without a readable database will join with the data of the others, so there is
    # nothing to check.
    with contextlib.suppress(database_file.Damaged, OSError):
        size = database_file.read(instance.data / "member" / "snap" / "db").size
        if reason := quota.lowering_objection(instance.name, size, present, desired):
            refuse(f"{instance.name} was not changed: " + reason)


def require_room_to_join(instance: Instance, client: EtcdClient, members: Sequence[Member]) -> None:
    """Raise Refusal if the instance's quota is too low for the copy that a voter would send."""
    desired = desired_quota(instance)
    voters = [each for each in members if each.is_voter and not each.is_at(instance.peer_urls)]
    for voter in sorted(observe.metrics_of_all(client, voters), key=lambda each: -each.size):
        if reason := quota.lowering_objection(voter.name, voter.size, voter.quota, desired):
            refuse(f"{instance.name} was not added: " + reason)


# ---- the alarm


def has_alarm(client: EtcdClient, client_url: str) -> bool:
    """Return whether a member reports NOSPACE. This needs no login. Raises ApiError."""
    return NOSPACE in client.text(client_url, "/health?serializable=true")


def disarm(session: Session, look: Callable[[], Sequence[ObservedMember]]) -> str:
    """Disarm NOSPACE if the members that `look` returns have enough free space.

    Return why the alarm stays raised, or "". Raises ApiError, Refusal.
    """
    doing("checking the alarms")
    alarms = [alarm for alarm in session.alarms() if alarm.kind == NOSPACE]
    if not alarms:
        return ""
    members = look()
    if reason := defrag.describe_full_members(members):
        return reason
    # Each member that ran out of space has its own alarm, even if it is down or was removed since.
    for alarm in alarms:
        body = {"action": "DEACTIVATE", "memberID": str(alarm.member_id), "alarm": NOSPACE}
        session.call_with_retries("maintenance/alarm", body)
    for member in (each for each in members if not each.takes_part):
        warn(f"{member.name} is down, and raises NOSPACE again if it returns with a full database")
    note_event(NOSPACE_ENDED)
    say("the alarm NOSPACE is disarmed: the cluster accepts writes again")
    return ""


def finish_higher_quota(
    instance: Instance, client: EtcdClient, log_in: Callable[[], Session]
) -> None:
    """Disarm NOSPACE after a member's rolling restart, if all members have enough free space.

    Raises Refusal.
    """
    try:
        if not has_alarm(client, instance.client_url):
            return
        members = observe.metrics_of_all(client, client.members(instance.peer_url))
        reason = disarm(log_in(), lambda: members)
    except ApiError as error:
        warn(f"{instance.name}: the alarms cannot be checked: {error}")
        return
    if reason:
        # Do not warn if a later member's rollout may still disarm the alarm, because warnings are
        # repeated at the end of the update.
        report = say if defrag.raises_quota(members, desired_quota(instance)) else warn
        report(
            Text(
                "the alarm NOSPACE stays raised while {why}; {fix}",
                why=reason,
                fix=Remedy("if it outlasts this update, run {defrag}", defrag=DEFRAG),
            )
        )
