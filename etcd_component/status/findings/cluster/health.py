"""Findings on a cluster as a whole: authentication, alarms, users and roles."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.clients import unmanaged_advice
from etcd_component.advice.remedy import (
    DEFRAG,
    UP,
    Action,
    Command,
    Edit,
    Manual,
    Remedy,
    by_hand,
)
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import CORRUPT, NOSPACE
from etcd_component.etcd_api.versions import alarm_names_corrupt_member, numbers
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.space.defrag import is_safe
from etcd_component.status.collect import access
from etcd_component.status.findings.members.rejoin_advice import rejoin_finding
from etcd_component.status.findings.operations.edit_advice import advise_higher_quota
from etcd_component.status.results import ClusterView, Observation, Row, StatusFinding

RBAC_OFF = FindingType(
    "rbac-off",
    Section.REPAIR,
    "Authentication was disabled. In a cluster adopted without it, this is only a note.",
    traits=Trait.INDEPENDENT_OF_DISK,
    severity=Severity.EITHER,
)
RBAC_ON = FindingType(
    "rbac-on",
    Section.OTHER,
    "Authentication was enabled by hand in a cluster that was adopted without it. Set `etcd_auth:"
    " true`.",
    severity=Severity.NOTE,
)
NO_LIST = FindingType(
    "no-list",
    Section.OTHER,
    "No member answered root's query. The message says why, such as a timeout or a [changed"
    " password](../clients/access.md#reset-a-lost-root-password).",
    traits=Trait.SYMPTOM | Trait.NEEDS_CONNECTION,
    hidden_by=Condition.RESTORE,
    urgency=Urgency.UNEXPLAINED_OUTAGE,
)
ALARM = FindingType(
    "alarm",
    Section.DATABASE,
    "etcd has raised [NOSPACE](../operations/defrag.md#cure-database-space-exceeded-nospace) or"
    " [CORRUPT](../alerts.md#etcdalarmcorrupt), and refuses writes.",
    traits=Trait.INDEPENDENT_OF_DISK,
    urgency=Urgency.ALARM,
)
ACCESS = FindingType(
    "access",
    Section.REPAIR,
    "A declared role or user was changed. Passwords are not checked.",
    traits=Trait.INDEPENDENT_OF_DISK,
    hidden_by=Condition.HAND_BACK | Condition.UPDATE,
)
UNMANAGED = FindingType(
    "unmanaged",
    Section.OTHER,
    "etcd has [unmanaged users or"
    " roles](../clients/access.md#users-and-roles-missing-from-the-inventory).",
    severity=Severity.NOTE,
)
REMOVED_ACCESS = FindingType(
    "removed-access",
    Section.OTHER,
    "etcd has a user or role that the stack has removed. It was created again by hand, or"
    " [a restore has kept it](../emergencies/restore.md#access-after-a-restore).",
    hidden_by=Condition.UPDATE,
    severity=Severity.NOTE,
)

_AUTH_ON = Remedy("set {edit}", edit=Edit("etcd_auth", value=True), up=UP)
_RESET_PASSWORD = by_hand(
    Action.LOOK,
    "etcd rejects root's password, so follow `etcd-cluster help access/reset-a-lost-root-password`",
)
_READ_JOURNAL = by_hand(
    Action.LOOK, "repeat the status; if the query fails again, read etcd's journal on the leader"
)


def cluster_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report on authentication, users, roles and alarms."""
    observation, rows = view.observation, view.rows
    status = observation.status
    voters = [row for row in rows if row.declared and not row.declared.learner]
    # Repairing any voter reapplies the users and roles. Prefer a healthy voter, because the repair
    # fails on one that is down.
    first = min(voters, key=lambda row: not row.observed.healthy, default=None)
    message = "authentication is disabled: any client with a certificate has full access"
    if not status.rbac and observation.cluster.is_auth_off:
        logins = Manual(Action.OTHER, "give the clients their logins")
        remedy = Remedy("{logins}, then {on}", logins=logins, on=_AUTH_ON)
        yield StatusFinding(RBAC_OFF, message, remedy, note=True)
    elif first and not status.rbac:
        yield first.repair_finding(RBAC_OFF, message)
    elif status.members is not None and observation.cluster.is_auth_off:
        yield StatusFinding(
            RBAC_ON, "authentication was enabled outside the stack", _AUTH_ON, note=True
        )
    if view.has_quorum and status.members is None:
        remedy = _RESET_PASSWORD if status.rejects_password else _READ_JOURNAL
        yield StatusFinding(NO_LIST, f"members and alarms are unknown: {status.error}", remedy)
    if first:
        yield from _access_findings(observation, first)
    corrupt = [alarm.member_id for alarm in status.alarms if alarm.kind == CORRUPT]
    names = {member.id: member.name for member in status.members or ()}
    for alarm in status.alarms:
        if alarm.kind == CORRUPT:
            yield _corrupt_finding(alarm.member_id, rows, alone=len(corrupt) == 1)
            continue
        member = names.get(alarm.member_id, "")
        if alarm.kind == NOSPACE:
            remedy = _nospace_remedy(observation, rows)
            yield StatusFinding(ALARM, "alarm NOSPACE: writes are rejected", remedy, member)
        else:
            look = Remedy("see {alarms}", alarms=Command("etcdctl alarm list")).as_partial()
            yield StatusFinding(ALARM, f"alarm {alarm.kind}", look, member)


def _nospace_remedy(observation: Observation, rows: tuple[Row, ...]) -> Remedy:
    """Return the remedy for the alarm NOSPACE.

    It is a defragmentation if that frees enough space on all members, and otherwise a higher quota
    first.
    """
    full = [
        row
        for row in rows
        if row.observed.takes_part and not is_safe(replace(row.observed, size=row.observed.in_use))
    ]
    if not full:
        return Remedy("run {defrag}", defrag=DEFRAG)
    if observation.cluster.situation.under_way and any(row.awaits_higher_quota for row in full):
        return Remedy("run {up} for the higher quota, then run {defrag}", up=UP, defrag=DEFRAG)
    return Remedy(
        "data and history fill the quota: {quota}, run {up}, then run {defrag}",
        quota=advise_higher_quota(rows),
        up=UP,
        defrag=DEFRAG,
    ).with_alternatives(Text("or try {etcd-cluster:defrag --compact}, which drops the history"))


_FIND_MAJORITY = Remedy(
    "compare the members with {compare}, and raise {etcd_rejoin} on one that differs from the"
    " majority. If the cluster has a learner, name the voters in place of `--cluster`",
    compare=Command("etcdctl endpoint hashkv --cluster"),
    rejoin=Manual(
        Action.DECIDE,
        Text(
            "raise {etcd_rejoin} on the member that differs from the majority, and run {pulumi:up}"
        ),
    ),
)


def _corrupt_finding(member_id: int, rows: tuple[Row, ...], *, alone: bool) -> StatusFinding:
    if not member_id:
        return StatusFinding(ALARM, "alarm CORRUPT without a member ID", _FIND_MAJORITY)
    row = next(
        (row for row in rows if row.observed.listed and row.observed.listed.id == member_id), None
    )
    if row is None:
        problem = "alarm CORRUPT of a member that has left the cluster"
        remedy = Remedy("run {disarm}", disarm=Command("etcdctl alarm disarm"))
        return StatusFinding(ALARM, problem, remedy, f"{member_id:x}")
    if row.declared is None:
        remedy = by_hand(Action.REFER, "remove that member first")
        return StatusFinding(ALARM, "alarm CORRUPT", remedy, row.name)
    # Use the cluster versions that all members report, because the corrupt member may be down. Skip
    # "not_decided", which a member reports just after its start.
    versions = filter(numbers, (row.observed.cluster_version for row in rows))
    if not alone or not alarm_names_corrupt_member(min(versions, key=numbers, default="")):
        others = "" if alone else ", which is not the only one"
        return StatusFinding(ALARM, f"alarm CORRUPT{others}", _FIND_MAJORITY, row.name)
    return rejoin_finding(
        ALARM, "alarm CORRUPT: its data differs from that of the other members", row, rows
    )


def _access_findings(observation: Observation, first: Row) -> Iterator[StatusFinding]:
    actual, desired = observation.status.access, observation.cluster.access
    if actual is None or desired is None:
        return
    for message in access.describe_differences(desired, actual):
        yield first.repair_finding(ACCESS, message)
    hold = next((each.files.hold for each in observation.cluster.members if each.files), Hold())
    unmanaged = access.find_unmanaged(desired, actual, hold)
    if removed := unmanaged.among(observation.cluster.removed_access):
        message = Text("removed by this stack, but in etcd: {names}", names=str(removed))
        advice = Text(
            "a restore keeps a login that Patroni may need. Unless Patroni or another program logs"
            " in with it, run {deletion}",
            deletion=removed.deletion,
        )
        yield StatusFinding(REMOVED_ACCESS, message, by_hand(Action.DECIDE, advice), note=True)
    if names := str(unmanaged.excluding(removed)):
        remedy = unmanaged_advice(serves_pigsty=observation.cluster.serves_pigsty)
        message = Text("not in the {inventory}: {names}", names=names)
        yield StatusFinding(UNMANAGED, message, remedy, note=True)
