"""The one table: what becomes of an operation, given what is under way and what ails the cluster.

The plan, the preview, the status and the agent all ask here, each with what it can see. A ruling
names only remedies that the table admits in the same situation, so advice cannot go in a circle.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice import remedy, text
from etcd_component.advice.remedy import Action, Change, Command, Edit, Manual, Remedy
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.operations.table_rows import ROWS, SEPARATE_UPDATES, Outcome, Row

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_component.advice.remedy import Step
    from etcd_component.shared.operations.operations import Trouble

__all__ = ["Outcome", "Ruling", "admits", "asked_by", "decide", "remedy_for"]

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


@dataclass(frozen=True)
class Ruling:
    """What becomes of an operation."""

    outcome: Outcome = Outcome.GO_ON
    reason: str = ""
    """Of a refusal: the situation in words, to follow "while"."""
    ways: tuple[Remedy, ...] = ()
    """Of a refusal: alternative remedies."""

    @property
    def remedy(self) -> Remedy:
        """All ways in one sentence, with the steps of each."""
        return Remedy("{ways}", ways=text.join("; or ", self.ways))

    @property
    def is_refused(self) -> bool:
        """Whether the operation must not begin."""
        return self.outcome in {Outcome.FINISH_FIRST, Outcome.REFUSE}


def decide(situation: Situation, asked: Operation, alongside: Collection[Operation] = ()) -> Ruling:
    """The ruling on an operation; `alongside` are all that the same update asks for."""
    row = _row(situation, asked, alongside)
    if row is None:
        return _in_one_update(situation, asked, alongside)
    if not row.ways:
        return Ruling(row.outcome)
    ways = tuple(way for way in row.ways if admits(situation, way))
    if not ways and (blocked := asked_by(row.ways[0])):
        ways = decide(situation, blocked).ways
    return Ruling(row.outcome, row.reason, ways)


def remedy_for(asked: Operation, *troubles: Trouble) -> Remedy:
    """What to do about troubles that a check has found, and that the table refuses `asked` for."""
    return decide(Situation(troubles=frozenset(troubles)), asked).remedy


def admits(situation: Situation, advice: Remedy) -> bool:
    """Whether the first step of a remedy may be taken now."""
    operation = asked_by(advice)
    row = operation and _row(situation, operation, ())
    return not (row and row.ways)


def asked_by(advice: Remedy) -> Operation | None:
    """The operation that a remedy begins with; None if that is a step by hand, or unknown."""
    steps = advice.definite_steps
    return _operation_of(steps[0]) if steps else None


def _operation_of(step: Step) -> Operation | None:
    if isinstance(step, Edit):
        is_undone = step.value in (Change.DELETE, Change.REVERT)
        return Operation.REVERT if is_undone else _EDITS.get(step.parameter)
    if isinstance(step, Command):
        return next((each for line, each in _COMMANDS.items() if step.line.startswith(line)), None)
    assert isinstance(step, Manual)
    return Operation.CONTINUE if step.action is Action.UNDO_EDIT else None


def _row(situation: Situation, asked: Operation, alongside: Collection[Operation]) -> Row | None:
    """The first row that applies. An update without an edit asks for all that is under way."""
    operations = {asked}
    if asked is Operation.CONTINUE:
        operations |= situation.under_way.difference(_NOT_BY_UPDATES)
        alongside = {*alongside, *operations}
    present = {*situation.under_way, *situation.troubles}
    for row in ROWS:
        if row.if_irreversible and not situation.irreversible.intersection(row.when):
            continue
        # What is under way never waits for something else that is, or each could wait for ever.
        is_about_operations = situation.under_way.issuperset(row.when)
        named = operations - situation.under_way if is_about_operations else operations
        applies = present.issuperset(row.when) and named.intersection(row.asked)
        if applies and not any(cure in alongside for cure in row.unless):
            return row
    return None


def _in_one_update(
    situation: Situation, asked: Operation, alongside: Collection[Operation]
) -> Ruling:
    begun = set(alongside) - situation.under_way
    for order in SEPARATE_UPDATES if asked not in situation.under_way else ():
        if order.first in begun and asked in order.then and not {*order.unless} & {*alongside}:
            fix = Remedy(
                "{undo}, run {up} for the {first} alone, and then repeat it{note}",
                undo=Manual(Action.UNDO_EDIT, "undo this edit"),
                up=remedy.UP,
                first=order.first.noun,
                note=order.note,
            )
            reason = f"the same update begins the {order.first.noun}"
            return Ruling(Outcome.FINISH_FIRST, reason, (fix,))
    return Ruling()
