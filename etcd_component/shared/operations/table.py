"""The decision whether an operation may run, given the half-done operations and the faults.

The rules are the table in `table_rows`. The plan, the preview, the status and the agent all consult
it, each with what it can see. A decision names only remedies that the table allows in the same
situation, so advice cannot go in a circle.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

from etcd_component.advice import codes, remedy, text
from etcd_component.advice.remedy import Action, Command, Edit, EditKind, Manual, Remedy
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.operations.row import OperationStage, Outcome, TableRow
from etcd_component.shared.operations.table_rows import ROWS

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_component.advice.remedy import Step
    from etcd_component.shared.operations.operations import Trouble

_EDITS = {
    "etcd_quota": Operation.RAISE_QUOTA,
    "etcd_lost": Operation.REMOVE_LOST,
    "etcd_repair": Operation.REPAIR,
    "etcd_rejoin": Operation.REJOIN,
    "etcd_restore": Operation.RESTORE,
    "etcd_adopt": Operation.ADOPTION,
}
_COMMANDS = {
    remedy.UP.line: Operation.CONTINUE,
    remedy.DEFRAG.line: Operation.DEFRAG,
    remedy.DESTROY.line: Operation.DESTROY,
}
_NOT_BY_UPDATES = (Operation.DEFRAG, Operation.DESTROY, Operation.HAND_BACK)

_Message = TypeVar("_Message", Remedy, str)


@dataclass(frozen=True)
class OperationDecision:
    """The table's decision on an operation."""

    outcome: Outcome = Outcome.GO_ON
    reason: str = ""
    """For a refusal, the situation in words, which is printed after "while"."""
    ways: tuple[Remedy, ...] = ()
    """For a refusal, the alternative remedies."""
    rule: str = ""
    """The name of the row that has decided."""
    clause: str = ""
    """The words that end a refusal such as "etcd-5 cannot join ...".

    If empty, the refusal ends with "while" and `reason`.
    """

    @property
    def remedy(self) -> Remedy:
        """All alternative remedies in one sentence, with the steps of each."""
        return Remedy("{ways}", ways=text.join("; or ", self.ways))

    @property
    def is_refused(self) -> bool:
        """Whether the operation must not begin."""
        return self.outcome in {Outcome.FINISH_FIRST, Outcome.REFUSE}

    def append_rule(self, message: _Message) -> _Message:
        """Append `[rule: NAME]` to a refusal. NAME also becomes the code of the added text."""
        return message + codes.Coded(self.rule, " [rule: {rule}]", rule=self.rule)

    def finding(self, denial: str) -> MachineFinding:
        """Return the refusal and its fix. `denial` begins it, as in "etcd-5 cannot join"."""
        clause = self.clause or "while " + self.reason
        problem = codes.Coded(self.rule, "{denial} {clause}", denial=denial, clause=clause)
        return MachineFinding(problem, self.append_rule(self.remedy))


def decide(
    situation: Situation, asked: Operation, alongside: Collection[Operation] = ()
) -> OperationDecision:
    """Decide on an operation. `alongside` are all operations that the same update requests."""
    row = _find_row(situation, asked, alongside)
    if row is None:
        return _decide_alongside(situation, asked, alongside)
    if not row.ways:
        return OperationDecision(row.outcome, rule=row.name)
    ways = tuple(way for way in row.ways if admits(situation, way))
    if not ways and (blocked := first_operation_of(row.ways[0])):
        ways = decide(situation, blocked).ways
    return OperationDecision(row.outcome, row.reason, ways, row.name, row.clause)


def decide_in_trouble(asked: Operation, troubles: Collection[Trouble]) -> OperationDecision:
    """Decide on `asked` for a caller that knows the faults, but not the half-done operations."""
    return decide(Situation(troubles=frozenset(troubles)), asked)


def decide_during(
    half_done: Operation, asked: Operation, *, is_irreversible: bool = False
) -> OperationDecision:
    """Decide on `asked` for a caller that knows only that one operation is half done."""
    found = frozenset({half_done})
    return decide(Situation(found, irreversible=found if is_irreversible else frozenset()), asked)


def decide_in_one_update(asked: Operation, other: Operation) -> OperationDecision:
    """Decide on `asked` if the same update also begins the operation `other`."""
    return decide(Situation(), asked, (other,))


def decide_on_one_member(asked: Operation, other: Operation) -> OperationDecision:
    """Decide for a node whose member would undergo both operations at once."""
    for row in ROWS:
        if (
            OperationStage.SAME_MEMBER in row.stages
            and row.when == (other,)
            and asked in row.operations
        ):
            return OperationDecision(row.outcome, rule=row.name)
    return OperationDecision()


def admits(situation: Situation, advice: Remedy) -> bool:
    """Return whether the first step of a remedy may be taken now."""
    operation = first_operation_of(advice)
    row = operation and _find_row(situation, operation, ())
    return not (row and row.ways)


def first_operation_of(advice: Remedy) -> Operation | None:
    """Return the operation that a remedy begins with; None for a manual or unknown step."""
    steps = advice.definite_steps
    return _operation_of(steps[0]) if steps else None


def _operation_of(step: Step) -> Operation | None:
    if isinstance(step, Edit):
        is_undone = step.value in (EditKind.DELETE, EditKind.REVERT)
        return Operation.REVERT if is_undone else _EDITS.get(step.parameter)
    if isinstance(step, Command):
        return next((each for line, each in _COMMANDS.items() if step.line.startswith(line)), None)
    assert isinstance(step, Manual)
    return Operation.CONTINUE if step.action is Action.UNDO_EDIT else None


def _find_row(
    situation: Situation, asked: Operation, alongside: Collection[Operation]
) -> TableRow | None:
    """Return the first row that applies, or None.

    CONTINUE, an update without an edit, counts as a request for each half-done operation that an
    update can finish.
    """
    operations = {asked}
    if asked is Operation.CONTINUE:
        operations |= situation.under_way.difference(_NOT_BY_UPDATES)
        alongside = {*alongside, *operations}
    present = {*situation.under_way, *situation.troubles}
    for row in ROWS:
        if not present.issuperset(row.when):
            continue
        is_late = OperationStage.IRREVERSIBLE in row.stages and situation.irreversible.intersection(
            row.when
        )
        if not (is_late or OperationStage.PRESENT in row.stages):
            continue
        # If the row is only about half-done operations, do not apply it to an operation that is
        # half done itself. Otherwise two such operations could wait for each other for ever.
        is_about_operations = situation.under_way.issuperset(row.when)
        named = operations - situation.under_way if is_about_operations else operations
        if named.intersection(row.operations) and not any(
            recovery in alongside for recovery in row.unless
        ):
            return row
    return None


def _decide_alongside(
    situation: Situation, asked: Operation, alongside: Collection[Operation]
) -> OperationDecision:
    update = set(alongside)
    for row in ROWS:
        if not update.issuperset(row.when) or update.intersection(row.unless):
            continue
        if asked not in row.operations:
            continue
        if OperationStage.SAME_UPDATE in row.stages:
            return OperationDecision(row.outcome, row.reason, row.ways, row.name, row.clause)
        if OperationStage.BEGINNING in row.stages and {asked, *row.when}.isdisjoint(
            situation.under_way
        ):
            return _advise_separate_updates(row)
    return OperationDecision()


def _advise_separate_updates(row: TableRow) -> OperationDecision:
    (first,) = row.when
    assert isinstance(first, Operation)
    fix = Remedy(
        "{undo}, run {up} for the {first} alone, and then repeat it{note}",
        undo=remedy.UNDO,
        up=remedy.UP,
        first=first.noun,
        note=row.note,
    )
    return OperationDecision(
        row.outcome, f"the same update begins the {first.noun}", (fix,), row.name
    )
