"""Findings on operations that were left half done, with the ways to finish or undo them.

A hand-back returns an adopted cluster to the former tool, which is whatever managed the cluster
before the adoption.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.remedy import (
    NO_REMEDY,
    UP,
    Action,
    Command,
    Edit,
    EditKind,
    Manual,
    Remedy,
    advise_lifting_safeguard,
    by_hand,
)
from etcd_component.advice.text import Text, join
from etcd_component.plan.destroy import erased_members
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.operations.row import Outcome
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.findings.operations.edit_advice import find_correction
from etcd_component.status.results import RUN_UPDATE, ClusterView, RemedyKind, Row, StatusFinding
from etcd_component.text.words import join_words

UNFINISHED = {
    operation: FindingType(
        f"{operation.value}-unfinished",
        Section.UNFINISHED,
        f"The {operation.noun} has not finished. It is a note if only a node shows that, and the"
        " state does not.",
        # A preview omits these findings, because its planned resources show the unfinished work. A
        # hand-back is the exception, because no update finishes it.
        traits=Trait.NONE if operation is Operation.HAND_BACK else Trait.NOT_IN_PREVIEW,
        urgency=Urgency.UNFINISHED,
        severity=Severity.EITHER,
    )
    for operation in Operation
}

_OF_MEMBERS = (Operation.GROW, Operation.SHRINK, Operation.MOVE, Operation.REJOIN)
"""The operations that concern only some members."""
_UNDO = by_hand(Action.UNDO_EDIT, "undo the edit")
_RESTORE_VERSION = Remedy("restore {version}", version=Edit("etcd_version", EditKind.REVERT))
_ADOPT = Remedy(
    "to keep the cluster, {adopt}",
    adopt=Manual(
        Action.OTHER, "adopt the cluster with a new stack (see `etcd-cluster help lost-state`)"
    ),
)
_REVERTS = {
    Operation.GROW: by_hand(Action.UNDO_EDIT, Text("delete its {line}")),
    Operation.SHRINK: by_hand(Action.UNDO_EDIT, Text("put its {line} back")),
    Operation.UPGRADE: _RESTORE_VERSION,
    Operation.DOWNGRADE: _RESTORE_VERSION,
}


def adoption_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report an adoption that has stopped after it took over the last member."""
    if view.cluster.adopting:
        problem = "all members are taken over, but later steps have not run"
        yield StatusFinding(UNFINISHED[Operation.ADOPTION], problem, RUN_UPDATE)


def unfinished_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each half-done operation that has no finding yet."""
    rows, situation, recorded = view.rows, view.situation, view.cluster.situation.under_way
    named = {finding.type for finding in view.findings}
    for operation in Operation:
        if operation not in situation.under_way or UNFINISHED[operation] in named:
            continue
        if operation is Operation.HAND_BACK:
            yield _hand_back_finding(view.cluster, rows)
        elif operation not in recorded:
            yield from _node_only_findings(operation, rows, is_updating=bool(recorded))
        elif operation is Operation.DESTROY:
            yield _destroy_finding(view.cluster, rows)
        elif not _is_ended_by_hand_back(operation, situation):
            yield _update_finding(operation, rows, situation, view.findings)


def _is_ended_by_hand_back(operation: Operation, situation: Situation) -> bool:
    """Return whether the operation needs a member that was handed back to the former tool."""
    if operation is Operation.SHRINK:
        # A removal stays possible, because members that joined after the adoption must leave before
        # the hand-back can finish.
        return False
    decision = table.decide_during(Operation.HAND_BACK, operation, is_irreversible=True)
    return Operation.HAND_BACK in situation.irreversible and decision.is_refused


def _update_finding(
    operation: Operation,
    rows: tuple[Row, ...],
    situation: Situation,
    others: tuple[StatusFinding, ...],
) -> StatusFinding:
    """Return the finding about an operation that `pulumi up` has begun."""
    problem = f"the {operation.noun} has not finished"
    changing = [row.name for row in rows if row.is_changing]
    if operation in _OF_MEMBERS and changing:
        problem += f" for {join_words(changing)}"
    if rejoin := next((each for each in others if each.kind is RemedyKind.REJOIN), None):
        # Repeating the same update would fail at the member that needs a rejoin, so advise that
        # rejoin instead.
        remedy = Remedy(
            "it needs the rejoin of {member}, which finishes it",
            member=rejoin.member,
            rejoin=rejoin.remedy,
        )
    elif lost := next((each for each in others if Trait.DATA_LOSS in each.type.traits), None):
        remedy = by_hand(Action.REFER, f"first follow the advice for {lost.member}")
    elif corrected := find_correction(rows):
        remedy = corrected
    else:
        remedy = Remedy("run {up} to finish it", up=UP)
    return StatusFinding(
        UNFINISHED[operation],
        problem,
        remedy,
        alternative=_revert_remedy(operation, situation, rows),
    )


def _revert_remedy(operation: Operation, situation: Situation, rows: tuple[Row, ...]) -> Remedy:
    if operation is Operation.GROW and any(row.is_changing and row.is_up for row in rows):
        # A new member already runs, but an update can remove it only after Pulumi's state has
        # recorded its join. So do not advise deleting it from the inventory to undo the join.
        return NO_REMEDY
    alone = replace(situation, under_way=frozenset({operation}))
    if table.decide(alone, Operation.REVERT).outcome is not Outcome.TAKE_BACK:
        return NO_REMEDY
    undo = _REVERTS.get(operation, _UNDO)
    return Remedy("to take it back, {undo} and run {up}", undo=undo, up=UP)


def _destroy_finding(cluster: DesiredCluster, rows: tuple[Row, ...]) -> StatusFinding:
    """Return the finding about an unfinished destroy, or an unfinished removal of the cluster.

    In a stack with several clusters, an update removes a cluster that was deleted from the
    inventory. The state does not show whether such an update or a destroy has stopped halfway, so
    the advice for such a stack fits both.
    """
    type_, problem = UNFINISHED[Operation.DESTROY], "a destroy was refused or interrupted"
    finish = Remedy(
        "to finish it, {removal}",
        removal=erased_members.advise_removal(shares_stack=cluster.shares_stack),
    )
    keep = Remedy("to keep the cluster, run {up}", up=UP)
    if cluster.shares_stack:
        problem = "its removal was refused or interrupted"
        declare = Manual(Action.UNDO_EDIT, "declare it again if it was deleted")
        keep = Remedy("to keep the cluster, {declare}, and run {up}", declare=declare, up=UP)
    has_quorum = any(row.observed.healthy for row in rows)
    found, decision = cluster.remains, table.decide(cluster.situation, Operation.REVERT)
    if found and (decision.is_refused or not has_quorum):
        problem += f", and {found.loss}"
        recovery = erased_members.advise_data_recovery(found, shares_stack=cluster.shares_stack)
        if decision.is_refused:
            # No update can undo the destroy, so advise only the recovery of the data. Its steps
            # also finish the destroy, once the last copy of the data is safe.
            return StatusFinding(type_, problem, recovery)
        # Members are uninstalled and the quorum is lost. Without `--continue-on-error`, a destroy
        # uninstalls members only after every node's guard has allowed it. So assume that the
        # destroy was intended, and advise finishing it.
        has_data = found.kept is erased_members.Kept.DATA
        return StatusFinding(type_, problem, finish, alternative=keep if has_data else recovery)
    if decision.is_refused:
        return StatusFinding(
            type_,
            f"{problem}; no update can continue: {decision.reason}",
            _ADOPT,
            alternative=finish,
        )
    declared = [row for row in rows if row.declared]
    removed = [row.name for row in declared if _is_uninstalled(row)]
    removed += [name for name in (found.gone if found else ()) if name not in removed]
    if declared and not removed:
        return StatusFinding(type_, problem, keep, alternative=finish)
    problem += f", and has uninstalled {join_words(removed) or 'all members'}"
    rejoin = Remedy(
        "{keep}, then raise {rejoin} on the uninstalled hosts",
        keep=keep,
        rejoin=Edit("etcd_rejoin", EditKind.RAISE),
        up=UP,
    )
    return StatusFinding(type_, problem, finish, alternative=rejoin if has_quorum else NO_REMEDY)


def _is_uninstalled(row: Row) -> bool:
    """Return whether the state or the node shows that the member is uninstalled.

    The state alone is not enough: it may have missed the uninstall, or a later update may have
    reinstalled the files.
    """
    assert row.declared is not None
    return not row.declared.is_installed or (row.facts is not None and row.facts.data == "none")


def _hand_back_finding(cluster: DesiredCluster, rows: tuple[Row, ...]) -> StatusFinding:
    done = [row.name for row in rows if row.is_handed_back]
    # Once any member was handed back, assume that every adopted member whose node has lost
    # `etcd-node` was handed back too, even if it is down.
    theirs = [row for row in rows if done and row.has_lost_agent]
    down = [row.name for row in theirs if not row.is_handed_back]
    declared = [row.declared for row in rows if row.declared and row not in theirs]
    left = [member.name for member in declared if member.is_adopted]
    later = [member.name for member in declared if not member.is_adopted]
    remove = Manual(Action.UNDO_EDIT, f"remove {join_words(later)}, which no former unit can run")
    first = Remedy("{remove}, with {up}; then ", remove=remove, up=UP) if later else ""
    before: list[str] = [Remedy("{cure}; then ", cure=_former_tool_step(name)) for name in down]
    if cluster.blocks_destroy:
        failing_at = join_words(done) if cluster.situation.under_way else ""
        before.append(advise_lifting_safeguard(failing_at) + "; then ")
    hand_back = f"etcd-node hand-back --cluster {cluster.name}"
    commands = {
        f"on{index}": Command(f"{hand_back} --name {name} --yes", name)
        for index, name in enumerate(left)
    }
    on_nodes = "run `etcd-node hand-back` on {members}, in turn; then " if left else ""
    finish = Remedy(
        "to finish it, {first}" + on_nodes + "{removal}",
        first=join("", [*before, first]),
        members=join_words(left),
        **commands,
        removal=erased_members.advise_removal(shares_stack=cluster.shares_stack),
    )
    type_, problem = UNFINISHED[Operation.HAND_BACK], "the hand-back has not finished"
    if not done:
        # No member was handed back completely. The interrupted member has its own finding, whose
        # remedy undoes the hand-back, so offer finishing it only as the alternative.
        return StatusFinding(type_, problem, alternative=finish)
    return StatusFinding(type_, f"{problem}: the former tool has {join_words(done)}", finish)


def _former_tool_step(name: str) -> Manual:
    words = f"start {name} with the former tool, or add it again with that if its data is lost"
    return Manual(Action.USE_FORMER_TOOL, words, name)


def _node_only_findings(
    operation: Operation, rows: tuple[Row, ...], *, is_updating: bool
) -> Iterator[StatusFinding]:
    """Note, without advice, an operation that the nodes show and the state does not.

    That happens, for example, if an update's command on a node was killed.
    """
    for row in rows:
        if operation in row.under_way:
            message = f"the {operation.noun} has not finished on its node"
            if not is_updating:
                message += ", although the state has no unfinished update"
            yield StatusFinding(UNFINISHED[operation], message, member=row.name, note=True)
