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
from etcd_component.advice.text import Text, aside, join
from etcd_component.model import quorum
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
from etcd_component.status.findings.members.rejoin_advice import RESTORE, has_lost_data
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
_RUN_UP = Remedy("run {up}", up=UP)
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
    the advice for such a stack fits both. `pulumi state delete` leaves the same traces. So the
    remedy keeps the cluster as long as an update can, and finishing is only the alternative.
    """
    type_, problem = UNFINISHED[Operation.DESTROY], "a destroy was refused or interrupted"
    if cluster.shares_stack:
        problem = "its removal was refused or interrupted"
    removal = erased_members.advise_removal(shares_stack=cluster.shares_stack)
    finish = Remedy("to finish it, {removal}", removal=removal)
    found, decision = cluster.remains, table.decide(cluster.situation, Operation.REVERT)
    has_quorum = any(row.observed.healthy for row in rows)
    if decision.is_refused and (has_quorum or not found):
        problem += f"; no update can continue: {decision.reason}"
        return StatusFinding(type_, problem, _ADOPT, alternative=finish)
    if found and (decision.is_refused or cluster.missing):
        problem += f", and {found.loss}"
        recovery = erased_members.advise_data_recovery(found, shares_stack=cluster.shares_stack)
        if decision.is_refused:
            # No update can undo the destroy, so advise only the recovery of the data. Its steps
            # also finish the destroy, once the last copy of the data is safe.
            return StatusFinding(type_, problem, recovery)
        # The destroy has got as far as the certificates, which it deletes after the members.
        has_data = found.kept is erased_members.Kept.DATA
        keep = _advise_keeping(cluster, _RUN_UP)
        return StatusFinding(type_, problem, finish, alternative=keep if has_data else recovery)
    if cluster.missing and not any(each.is_installed for each in cluster.members):
        return StatusFinding(type_, f"{problem}, and has uninstalled all members", finish)
    erased = [row for row in rows if row.declared and _is_uninstalled(row)]
    forgotten = [row for row in rows if row not in erased and _is_forgotten(row, found)]
    if erased:
        problem += f", and has uninstalled {join_words([row.name for row in erased])}"
    if forgotten:
        problem += f", or {join_words([row.name for row in forgotten])} was deleted from the state"
    keep = _advise_keeping(cluster, _advise_return(cluster, rows, erased, forgotten))
    return StatusFinding(type_, problem, keep, alternative=finish)


def _advise_keeping(cluster: DesiredCluster, way: Remedy) -> Remedy:
    if not cluster.shares_stack:
        return Remedy("to keep the cluster, {way}", way=way)
    declare = Manual(Action.UNDO_EDIT, "declare it again if it was deleted")
    return Remedy("to keep the cluster, {declare}, and {way}", declare=declare, way=way)


def _advise_return(
    cluster: DesiredCluster, rows: tuple[Row, ...], erased: list[Row], forgotten: list[Row]
) -> Remedy:
    """Return the steps that bring back the members which a destroy may have uninstalled."""
    empty = [row for row in erased if has_lost_data(row)]
    found = cluster.remains
    keeps_data = found is not None and found.kept is erased_members.Kept.DATA
    if (empty or found) and not (keeps_data or any(row.observed.healthy for row in rows)):
        voters = [row for row in rows if row.observed.is_voter]
        # Without a quorum there is no member list, so a member that the state lacks has no row.
        seen = {each for row in rows for each in (row.name, row.host)}
        unseen = {*(found.gone if found else ())} - seen
        left = sum(row not in empty and row not in forgotten for row in voters)
        if left < quorum(len(voters) + len(unseen) or 1):
            return RESTORE
    starts = [row.start_machine for row in forgotten if row.may_be_gone]
    # An update installs a node again by itself only if the state has recorded its uninstall.
    unrecorded = (row for row in erased if row not in empty and not _is_forgotten(row, found))
    edits = [*(row.next_rejoin for row in empty), *(row.next_repair for row in unrecorded)]
    raises = (Text("set {edit} on {name}", edit=each, name=each.instance) for each in edits)
    words = join(", ", [*(each.words for each in starts), *raises])
    return Remedy(
        "{first}{then}run {up}",
        first=aside(words),
        then=", and " if words else "",
        **{f"step{index}": step for index, step in enumerate((*starts, *edits))},
        up=UP,
    )


def _is_uninstalled(row: Row) -> bool:
    """Return whether the node confirms that the member is uninstalled."""
    facts = row.facts
    is_gone = (
        facts is not None and (facts.data == "none" or row.is_bare) and not facts.missing_mount
    )
    return is_gone and bool(row.observed.error)


def _is_forgotten(row: Row, found: erased_members.Remains | None) -> bool:
    """Return whether the state no longer has the installation of a member."""
    return found is not None and not {row.name, row.host}.isdisjoint(found.gone)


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
