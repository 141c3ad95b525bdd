"""Whether the nodes would refuse an update, from the observed health of their cluster.

The prediction applies the planned steps to the observed members, in the update's order. It uses the
same rules that the nodes apply during the update, such as the *gate*, the health check before a
member restarts or leaves.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from etcd_component.advice.text import Text
from etcd_component.etcd_api import quorum
from etcd_component.etcd_api.members import CORRUPT, NOSPACE, Alarm
from etcd_component.plan.types import ClusterPlan, names_of
from etcd_component.preview import split_brain
from etcd_component.shared.diagnosis import reconnect
from etcd_component.shared.machine.finding import format_sentences
from etcd_component.shared.members import gate, leaving, next_start
from etcd_component.shared.members import version as decide
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.space import defrag, quota
from etcd_component.status.results import Report, Row
from etcd_component.text.words import join_words


def refusals(report: Report, plan: ClusterPlan) -> Iterator[str]:
    """Yield the reasons why the nodes would refuse the update."""
    if reason := _check_hand_back(report, plan) or _check_disks(report, plan):
        yield reason
        return
    if plan.restore and (reason := _check_restore(report, plan)):
        yield reason
    if plan.restore or plan.pki.replaces_expired_ca:
        return
    if report.sides:
        wanted = plan.cluster.settings.quota_bytes
        is_higher = any(0 < row.observed.quota < wanted for row in report.rows)
        yield from filter(None, [split_brain.refusal(report.sides, plan, raises_quota=is_higher)])
        return
    rows = [row for row in report.rows if row.observed.listed or row.observed.is_voter]
    if reason := _check_quota(rows, plan):
        yield reason
        return
    for lost in [row for row in rows if row.name in names_of(plan.lost)]:
        rows.remove(lost)
        verdict = leaving.decide_remove_lost(lost.observed, _members(rows))
        if isinstance(verdict, RefuseVerdict):
            yield f"{lost.name} could not be removed: {verdict.reason}"
            return
    # Count the members that start early as healthy, but not yet those that rejoin. A node checks a
    # new version before the rejoins, and waits for members that are starting.
    rows = _with_healthy(rows, _started_early(rows, plan))
    if reason := _check_version(report, rows, plan):
        yield reason
        return
    rejoins = names_of(plan.rejoining)
    rows, report = _with_healthy(rows, rejoins), _without_cured_alarms(report, rejoins)
    yield from _check_restarts(report, rows, plan)
    yield from _check_joins(report, rows, names_of(plan.joining))
    yield from _check_removals(rows, plan)


def _started_early(rows: Sequence[Row], plan: ClusterPlan) -> set[str]:
    """Return the stopped members that the update starts before it needs the cluster."""
    stopped = {row.name for row in rows if _is_stopped(row)}
    # The rolling restart also starts a stopped member, but only after all joins and earlier
    # restarts. So count that start only if no join and no restart of a running member comes first.
    first = () if plan.joining else takewhile(stopped.__contains__, names_of(plan.restarting))
    early = names_of(each for each in plan.present if each.starts_early)
    return stopped & {*early, *first}


def _with_healthy(rows: list[Row], names: Collection[str]) -> list[Row]:
    """Return the rows as they will be once these members are back."""
    if not names:
        return rows
    voters = {row.name for row in rows if row.observed.is_voter}
    running = {*names, *(row.name for row in rows if row.is_waiting or not row.observed.error)}
    has_quorum = any(row.observed.healthy for row in rows if row.observed.is_voter)
    regains_quorum = not has_quorum and len(voters & running) >= quorum.quorum(len(voters))
    applied = max((row.observed.applied for row in rows), default=0)

    def assume_healthy(row: Row) -> Row:
        observed = replace(
            row.observed,
            error="",
            healthy=True,
            has_leader=True,
            # A member that comes back may have other data, so forget the cluster ID that it had.
            cluster_id=0,
            applied=applied,
            version=row.observed.version or (row.facts.version if row.facts else ""),
        )
        return replace(row, observed=observed)

    back = running if regains_quorum else names
    return [assume_healthy(row) if row.name in back else row for row in rows]


def _without_cured_alarms(report: Report, rejoins: Collection[str]) -> Report:
    """Return the report without the CORRUPT alarms that the rejoins disarm.

    An alarm stays if it names a member that keeps its data.
    """
    if not rejoins:
        return report
    others = {
        row.observed.listed.id
        for row in report.rows
        if row.observed.listed and row.name not in rejoins
    }
    raised = (each for each in report.raised if each.kind != CORRUPT or each.member_id in others)
    return replace(report, raised=tuple(raised))


def _check_hand_back(report: Report, plan: ClusterPlan) -> str:
    """Return why a hand-back that is under way blocks the update; empty if none does.

    A hand-back returns an adopted cluster to the tool that ran it before. It is the only operation
    that leaves no trace in the state, so it must be found in the nodes' report.
    """
    seen, only = report.situation, {Operation.HAND_BACK}
    situation = Situation(seen.under_way & only, irreversible=seen.irreversible & only)
    decisions = (table.decide(situation, each.operation) for each in plan.operations)
    decision = next((each for each in decisions if each.is_refused), None)
    return decision.append_rule(decision.reason + "; " + decision.remedy) if decision else ""


def _check_disks(report: Report, plan: ClusterPlan) -> str:
    """Return why a member that the update would start cannot run; empty if all have disks."""
    early = (each for each in plan.present if each.starts_early)
    started = names_of([*early, *plan.rejoining, *plan.restarting, *plan.joining])
    gone = names_of([*plan.lost, *plan.leaving])
    for row in report.rows:
        is_restored = plan.restore and row.name not in gone
        if (is_restored or row.name in started) and row.facts and row.facts.missing_disk:
            return Text("{name}: {disk}", name=row.name, disk=str(row.facts.missing_disk))
    return ""


def _check_restore(report: Report, plan: ClusterPlan) -> str:
    """Return why no running member could restore the data.

    The text is empty if a member could, or if the cluster has only one member.
    """
    reasons = [
        decide.restore_objection(row.name, row.observed.version, plan.cluster.settings.version)
        for row in report.rows
    ]
    return reasons[0] if len(reasons) > 1 and all(reasons) else ""


def _check_quota(rows: Sequence[Row], plan: ClusterPlan) -> str:
    """Return why the new quota is too low for the largest database; empty if it is not."""
    wanted = plan.cluster.settings.quota_bytes
    reasons = (
        quota.lowering_objection(row.name, row.observed.size, row.observed.quota, wanted)
        for row in sorted(rows, key=lambda row: -row.observed.size)
        if row.name not in names_of(plan.lost) and (plan.restarting or plan.joining)
    )
    return next(filter(None, reasons), "")


def _check_version(report: Report, rows: Sequence[Row], plan: ClusterPlan) -> str:
    """Return why no member can change its minor version; empty if one can, or none has to."""
    wanted = plan.cluster.settings.version
    running = [row for row in rows if row.declared is not None and row.observed.version]
    changing = [row for row in running if decide.is_change(row.observed.version, wanted)]
    if not changing:
        return ""
    survey = decide.Survey(_members(rows), alarms=report.raised)
    change = decide.VersionChange(changing[0].name, changing[0].observed.version, wanted, survey)
    reason = (
        format_sentences(decide.skip_objection(change.begin, change.desired))
        or decide.survey_fault(survey, wanted)
        or format_sentences(decide.objection(change))
    )
    return reason and f"no member can change to etcd {wanted}: " + reason


def _check_restarts(report: Report, rows: Sequence[Row], plan: ClusterPlan) -> Iterator[str]:
    # A member that is down restarts without the gate, so check only the running ones.
    gated = [row for row in rows if row.name in names_of(plan.restarting) and _is_active(row)]
    if gated and gate.alarm_fault(report.raised):
        yield f"no member restarts while an alarm is raised ({join_words(report.alarms)})"
    alarms = tuple(alarm for alarm in report.raised if alarm.kind == NOSPACE)
    # The gate disarms a NOSPACE alarm if all members have room, so ignore the alarm then.
    if not defrag.describe_full_members(_members(rows)):
        alarms = ()
    blocked: dict[str, list[str]] = {}
    for row in gated:
        view = _view(row, rows, alarms, plan.cluster.settings.quota_bytes)
        verdict = gate.find_refusal(view)
        if not verdict and (
            reason := _check_next_start(row, plan) or _check_reconnect(row, report, view)
        ):
            yield reason
            return
        if isinstance(verdict, gate.LacksSpace):
            yield Text("no member restarts while {reason}", reason=verdict.reason)
            return
        if isinstance(verdict, RefuseVerdict):
            blocked.setdefault(_describe_unhealthy(rows) or verdict.reason, []).append(row.name)
    for fault, names in blocked.items():
        yield fault + f", so {join_words(names)} would not restart"


def _check_next_start(row: Row, plan: ClusterPlan) -> str:
    """Return why a member's data would not survive its restart; empty if it would.

    Other obstacles to its start are ignored, because the update may fix them first.
    """
    if row.facts is None or row.name in names_of(plan.rejoining):
        return ""
    of_data = [each for each in row.facts.start_obstacles if each.is_of_data]
    return next_start.objection(row.name, of_data, has_backups=bool(row.facts.backups))


def _check_reconnect(row: Row, report: Report, view: gate.View) -> str:
    """Return why the member could not connect to the other voters again; empty if it could."""
    voters = {each.name for each in view.members if each.is_voter}
    # Ignore the links to members that do not answer now. The update may yet start or move them, so
    # a failed link proves nothing.
    serving = voters & {each.name for each in report.rows if not each.observed.error}
    links = row.facts.readings.network.links if row.facts else ()
    found = [each for each in links if each.is_peer_port and each.name in serving]
    return reconnect.objection(row.name, found, len(voters), is_recovery=view.is_cure)


def _is_stopped(row: Row) -> bool:
    """Return whether the member's etcd is not running, with no sign that it cannot start."""
    facts = row.facts
    can_start = facts is not None and facts.data == "whole" and facts.crash_kind in {"", "unknown"}
    return can_start and not _is_active(row)


def _is_active(row: Row) -> bool:
    return row.facts.unit == "active" if row.facts and row.facts.unit else not row.observed.error


def _view(own: Row, rows: Sequence[Row], alarms: tuple[Alarm, ...], new_quota: int) -> gate.View:
    """Return the cluster from the point of view of one member."""
    others = _members([row for row in rows if row is not own])
    # A node reads the cluster's state from its own member, or from another voter if its own is a
    # learner or does not answer. Choose the same member here.
    answering = (each for each in (own.observed, *others) if each.is_voter and not each.error)
    return gate.View(
        own.name,
        reference=next(answering, own.observed),
        own=own.observed,
        others=others,
        alarms=alarms,
        desired_quota=new_quota,
        has_full_disk=own.facts is not None and own.facts.has_full_disk,
    )


def _members(rows: Sequence[Row]) -> tuple[ObservedMember, ...]:
    return tuple(row.observed for row in rows)


def _check_joins(report: Report, rows: Sequence[Row], joins: Sequence[str]) -> Iterator[str]:
    """Yield why etcd itself would refuse these joins. The nodes have no such check of their own."""
    voters = [row for row in rows if row.observed.is_voter]
    if joins and any(alarm.kind == CORRUPT for alarm in report.raised):
        yield f"the alarm CORRUPT is raised, so {join_words(joins)} could not join"
    elif joins and not quorum.may_add(len(voters), sum(row.observed.healthy for row in voters)):
        yield f"{_describe_unhealthy(rows)}, so {join_words(joins)} could not join"


def _check_removals(rows: Sequence[Row], plan: ClusterPlan) -> Iterator[str]:
    # Members leave last, so count the new voters as joined and healthy.
    voters = {
        name: ObservedMember(name, error="", healthy=True) for name in names_of(plan.cluster.voters)
    }
    voters |= {each.name: each for each in _members(rows) if each.is_voter}
    for name in names_of(plan.leaving):
        own = voters.pop(name, None)
        if own and isinstance(
            verdict := leaving.decide_leave(own, [*voters.values()]), RefuseVerdict
        ):
            yield f"{name} could not leave: {verdict.reason}"
            return


def _describe_unhealthy(rows: Sequence[Row]) -> str:
    voters = (row for row in rows if row.observed.is_voter and not row.observed.healthy)
    return join_words(f"{row.name} is unhealthy ({row.observed.health})" for row in voters)
