"""The findings and rules that `etcd-cluster help` explains from their declarations."""

from collections.abc import Iterable, Iterator
from typing import Final

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.manual import topics
from etcd_component.manual.definition import Definition
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.operations.operations import ROLLING, Operation, Trouble
from etcd_component.shared.operations.row import OperationStage, Outcome, TableRow
from etcd_component.shared.operations.table_rows import ROWS
from etcd_component.status import catalogue

_TOPICS: Final = {
    Section.POSTGRES: "status/postgresql",
    Section.CLIENTS: "status/clients",
    Section.UNFINISHED: "status/half-done-operations",
}
_FIXES: Final = {
    Section.REPAIR: "Raise `etcd_repair` if the finding advises it. See"
    " `etcd-cluster help change-a-setting/undo-changes-made-by-hand`.",
    Section.REJOIN: "Raise `etcd_rejoin` if the finding advises it. See"
    " `etcd-cluster help dead-machine/rejoin-a-member-that-has-lost-its-data`.",
    Section.UPDATE: "Run `etcd-cluster up` without an edit.",
    Section.UNFINISHED: "Finish the operation or roll it back. See"
    " `etcd-cluster help troubleshooting/an-update-was-interrupted`.",
}
_NOUNS: Final = {
    Operation.MOVE: "change of address",
    Operation.REVERT: "revert",
    Operation.CLAIM: "first step of a new instance",
    Operation.CONTINUE: "update without an edit",
}
"""The manual's terms for nouns that are ambiguous outside a message."""
_HALF_DONE: Final = {OperationStage.PRESENT, OperationStage.IRREVERSIBLE}
_TOGETHER: Final = {
    OperationStage.BEGINNING: "in the update that begins the {}",
    OperationStage.SAME_UPDATE: "in one update with the {}",
    OperationStage.SAME_MEMBER: "in one update with the {} of the same member",
}


def read() -> list[Definition]:
    """Return the definition of each finding and of each rule."""
    return [*map(_finding, catalogue.all_types()), *map(_rule, ROWS)]


def nouns(operations: Iterable[Operation]) -> str:
    """Return the manual's terms for these operations, as a list with commas."""
    return ", ".join(dict.fromkeys(_NOUNS.get(each, each.noun) for each in operations))


def _finding(type_: FindingType) -> Definition:
    section = type_.section
    details = [f"Severity: {type_.severity.value}."]
    if section in _FIXES:
        details.append(f"Fix: {_FIXES[section]}")
    place = topics.in_part("reference", _TOPICS.get(section, "status/findings"))
    kind = "Finding of the status"
    return Definition(type_.key, kind, section.value, place, type_.meaning, tuple(details))


def _rule(row: TableRow) -> Definition:
    others = nouns(each for each in row.when if isinstance(each, Operation))
    if row.outcome is Outcome.TAKE_BACK:
        meaning = f"A half-done {others} is rolled back by: {nouns(row.asked)}."
        place = topics.in_part("emergencies", "troubleshooting/roll-the-update-back")
        return Definition(row.name, "Rule", "Rules for a rollback", place, meaning)
    if isinstance(row.when[0], Trouble):
        group = "A cluster in trouble"
    else:
        group = "Finish that first" if _HALF_DONE.intersection(row.stages) else "One update each"
    ways = "; or ".join(render(way, Terms.INVENTORY) for way in row.ways)
    fix = f"Fix: {ways or 'apply them one after the other; the refusal says which comes first'}."
    meaning = " ".join(_describe_refusal(row, others))
    place = topics.in_part("emergencies", "troubleshooting/refused-edits")
    return Definition(row.name, "Rule", group, place, meaning, (fix,))


def _describe_refusal(row: TableRow, others: str) -> Iterator[str]:
    situation = ", or ".join(
        f"while {row.reason}" if stage in _HALF_DONE else _TOGETHER[stage].format(others)
        for stage in row.stages
    )
    yield f"The rule applies {situation}."
    if row.asked:
        rolling = ROLLING if Operation.RESTART in row.asked else ()
        yield f"It refuses: {nouns([*rolling, *row.asked])}."
    if row.not_advised:
        yield f"These would fail, so no message advises them: {nouns(row.not_advised)}."
    if row.unless:
        yield f"An update is exempt if it includes: {nouns(row.unless)}."
