"""A cluster's situation, and the filter that replaces advice which an update would refuse.

The situation consists of the operations in progress and the troubles, which are faults such as a
lost quorum. The table of operations (`shared/operations/table.py`) decides which operation may run
in a situation.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Edit, Manual, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.model import quorum
from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    Operation,
    Situation,
    Trouble,
    quorum_troubles,
)
from etcd_component.status.findings.machines.causes import diagnose_rows
from etcd_component.status.findings.machines.mounts import advise_mounting_first
from etcd_component.status.findings.members.lost_writes import crashed_leaders
from etcd_component.status.findings.nodes.inspection import NOT_FINISHED
from etcd_component.status.results import ClusterView, Observation, RemedyKind, Row, StatusFinding
from etcd_component.status.triage.explained_by_fault import hide_by_missing_mounts
from etcd_component.status.triage.symptoms import SEE_CAUSE
from etcd_component.text.words import join_words

_FOR_CAUSES = frozenset({Action.OPEN_PORT, Action.MEND_NETWORK, Action.SPEED_UP_DISK})


def situation_of(observation: Observation, rows: tuple[Row, ...]) -> Situation:
    """Return the operations in progress and the troubles, from the state and the nodes."""
    recorded = observation.cluster.situation
    troubles = set(_quorum_troubles(rows, lambda row: row.is_up))
    causes = ClusterView(observation, rows, findings=tuple(diagnose_rows(rows)))
    troubles |= {
        each.trouble for each in hide_by_missing_mounts(causes) if each.is_cause and each.trouble
    }
    if any(alarm.kind == NOSPACE for alarm in observation.status.alarms):
        # Assume that history fills the quota. Only a compaction would show whether live data does.
        troubles.add(Trouble.NOSPACE_HISTORY)
    if any(facts.has_full_disk for facts in observation.inspected.values()):
        troubles.add(Trouble.DISK_FULL)
    handed_back = {Operation.HAND_BACK for row in rows if row.is_handed_back}
    return Situation(
        recorded.under_way.union(*(row.under_way for row in rows)),
        frozenset(troubles),
        recorded.irreversible | handed_back,
    )


def _quorum_troubles(rows: tuple[Row, ...], is_up: Callable[[Row], bool]) -> frozenset[Trouble]:
    if not any(row.observed.reached or row.facts for row in rows):
        return frozenset()  # Nothing answers, so the fault may be on this machine or its network.
    voters = [row for row in rows if row.observed.is_voter]
    # A member with writes that the others lost can make their leader crash. Count such a leader as
    # up, because it serves again once a rejoin has stopped that member.
    crashed = crashed_leaders(rows)
    up = sum(is_up(row) or row.name in crashed for row in voters)
    if any(row.observed.healthy for row in voters):
        up = max(up, quorum(len(voters)))
    return quorum_troubles(len(voters), up)


def decision_on(
    remedy: Remedy, situation: Situation, rows: tuple[Row, ...]
) -> table.OperationDecision:
    """Return the table's decision on the first step of a remedy."""
    asked = table.first_operation_of(remedy)
    if asked is not Operation.CONTINUE:
        return table.decide(situation, asked) if asked else table.OperationDecision()
    # Recount the quorum as if the members that the update has stopped, and those that only wait for
    # others, were up. Continuing the update brings them back.
    troubles = situation.troubles - _quorum_troubles(rows, lambda row: row.is_up)
    has_quorum = any(row.observed.healthy for row in rows)
    troubles |= _quorum_troubles(
        rows, lambda row: row.is_up or _will_come_back(row, has_quorum=has_quorum)
    )
    recoveries = [Operation.RAISE_QUOTA] if any(row.awaits_higher_quota for row in rows) else []
    decision = table.decide(replace(situation, troubles=troubles), asked, recoveries)
    # If the update is refused even with those members counted as up, take the advice from the real
    # situation, because it must work while they are down.
    return table.decide(situation, asked, recoveries) if decision.is_refused else decision


def _will_come_back(row: Row, *, has_quorum: bool) -> bool:
    """Return whether a member only waits for other members, or for an update to start it.

    A member that runs but does not serve while the others have a quorum has a fault of its own,
    unless an update is changing it.
    """
    is_running = row.facts is not None and row.facts.unit == "active"
    if row.is_ailing or (is_running and has_quorum and not row.is_changing):
        return False
    return row.is_waiting or _is_stopped(row)


def _is_stopped(row: Row) -> bool:
    """Return whether etcd is only stopped, and an unfinished update has yet to start it."""
    files = row.declared.files if row.declared else None
    is_sound = row.facts is not None and row.facts.stage == "joined" and not row.facts.crash
    return is_sound and files is not None and not files.rolled_out


def replace_refused_advice(view: ClusterView) -> Iterator[StatusFinding]:
    """Replace advice that the table of operations refuses with the table's own remedy."""
    situation, rows, findings = view.situation, view.rows, list(view.findings)
    decisions = [_decision_for(each, situation, rows, findings) for each in findings]
    curable = [
        each
        for each, decision in zip(findings, decisions, strict=True)
        if each.own_steps and not decision.is_refused
    ]
    said: set[Remedy] = set()
    for finding, decision in zip(findings, decisions, strict=True):
        if not decision.is_refused:
            yield finding
            continue
        is_repeated = decision.remedy in said
        said.add(decision.remedy)
        if is_repeated and finding.type is NOT_FINISHED:
            continue  # The finding about the whole update already gives this advice.
        first, *others = decision.ways
        if (exact := _refine_remedy(first, rows, curable)) is not None:
            first, others = exact, []
        blocked = Text(
            "by the rule {rule}, that cannot be fixed while {reason}",
            rule=decision.rule,
            reason=decision.reason,
        )
        if is_repeated:
            remedy = Remedy("{blocked}", blocked=blocked, first=first)
        else:
            remedy = Remedy("{blocked}: {first}", blocked=blocked, first=first)
            remedy = remedy.with_alternatives(*("or " + way for way in others))
        # Drop the alternative if a cause must be fixed first, because it is an update too, and
        # would fail for the same cause.
        alternative = NO_REMEDY if first is SEE_CAUSE else finding.alternative
        yield replace(
            finding, remedy=remedy.as_partial(), alternative=alternative, is_held_back=True
        )


def _decision_for(
    finding: StatusFinding,
    situation: Situation,
    rows: tuple[Row, ...],
    findings: list[StatusFinding],
) -> table.OperationDecision:
    # Leave out the trouble that this finding reports, because it must not block its own fix.
    situation = replace(situation, troubles=situation.troubles.difference([finding.trouble]))
    match finding.steps:
        case (Command(line), *_) if line.startswith("etcdctl "):
            return table.decide_in_trouble(
                Operation.SHRINK, situation.troubles
            )  # Like a removal, it needs a quorum.
        case (Edit(), then, *_) if not (
            finding.is_cause or table.first_operation_of(finding.remedy)
        ):
            # The table has no rule for this edit, so decide on the update that applies it.
            return decision_on(Remedy("", then=then), situation, rows)
    decision = decision_on(finding.remedy, situation, rows)
    if decision.is_refused or Trait.FIXED_BY_RESTART not in finding.type.traits:
        return decision
    # Decide on the restart as if the members with a repair or a rejoin were up, because the same
    # update brings them back first.
    back = {each.member for each in findings if each.kind in {RemedyKind.REPAIR, RemedyKind.REJOIN}}
    troubles = situation.troubles - _quorum_troubles(rows, lambda row: row.is_up)
    troubles |= _quorum_troubles(rows, lambda row: row.is_up or row.name in back)
    return table.decide_in_trouble(Operation.RESTART, troubles)


def _refine_remedy(
    way: Remedy, rows: tuple[Row, ...], curable: list[StatusFinding]
) -> Remedy | None:
    """Return a more specific remedy than the table's `way`; None if the nodes show no more."""
    actions = [step.action for step in way.steps if isinstance(step, Manual)]
    if _FOR_CAUSES.intersection(actions) and any(each.is_cause for each in curable):
        return SEE_CAUSE
    if actions != [Action.START_MACHINE]:
        return None
    if names := [
        row.name for row in rows if row.facts and row.facts.missing_mount and not row.is_up
    ]:
        return advise_mounting_first(names)
    return _advise_on_absent_voters(
        [row for row in rows if row.observed.is_voter and not row.is_up], curable
    )


def _advise_on_absent_voters(away: list[Row], curable: list[StatusFinding]) -> Remedy | None:
    """Return the remedy that brings the absent voters back, or None if a machine may be off."""
    down = [row for row in away if row.observed.error and not row.is_waiting] or away
    unseen = (row for row in down if not (row.facts or row.observed.reached or row.ssh_failure))
    if not down or any(row.declared for row in unseen):
        return None
    if all(row.start_command for row in down):
        starts = {f"on{n}": Command(row.start_command, row.name) for n, row in enumerate(down)}
        return Remedy(
            "run {on0} on {names}", names=join_words([row.name for row in down]), **starts
        )
    if any(row.name in each.explains for row in down for each in curable if each.is_cause):
        return SEE_CAUSE
    advised = {
        each.member
        for each in curable
        if Trait.OUTAGE in each.type.traits or each.kind is RemedyKind.REPAIR
    }
    if names := [row.name for row in down if row.name in advised]:
        return by_hand(Action.REFER, f"first follow the advice for {join_words(names)}")
    return Remedy(
        "{name} does not serve, and {look}", name=down[0].name, look=down[0].unknown_cause
    )
