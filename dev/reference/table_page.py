"""The tables of docs/reference/half-done.md, from the rows that the program and the agent ask."""

from collections.abc import Iterable, Iterator, Sequence

from dev.reference.markdown import table
from etcd_component.shared.operations.operations import ROLLING, Operation
from etcd_component.shared.operations.row import OperationStage, Outcome, TableRow
from etcd_component.shared.operations.table_rows import ROWS

_HALF_DONE = {OperationStage.PRESENT, OperationStage.IRREVERSIBLE}
_TERMS = {Operation.MOVE: "change of address", Operation.REVERT: "revert"}
"""The manual's terms for nouns that are ambiguous outside a message."""
_ROLLOUT = "any rollout"
_WHEN = {
    OperationStage.BEGINNING: "",
    OperationStage.SAME_UPDATE: ", also a half-done one",
    OperationStage.SAME_MEMBER: " of the same member",
}


def tables() -> dict[str, str]:
    """Return the tables by the names of their markers."""
    troubles = [row for row in ROWS if not isinstance(row.when[0], Operation)]
    taken_back = [row for row in ROWS if row.outcome is Outcome.TAKE_BACK]
    others = [row for row in ROWS if row not in (*troubles, *taken_back)]
    waiting = [row for row in others if _HALF_DONE.intersection(row.stages)]
    unless = "unless the update also has"
    refusal = ("rule", "while", "these are refused", unless)
    terms = {
        _ROLLOUT: ", ".join(each.noun for each in ROLLING),
        "upgrade, downgrade": "a change of etcd's minor version, as from 3.6 to 3.7",
        "move": "a change of a member's address",
        Operation.CLAIM.noun: "the first step of a new instance, which includes the preflight",
    }
    return {
        "terms": table(("term", "meaning"), terms.items()),
        "troubles": table(refusal, map(_refusal, troubles)),
        "waiting": table(refusal, map(_refusal, waiting)),
        "taken back": table(("rule", "a half-done", "is rolled back by"), map(_pair, taken_back)),
        "apart": table(("rule", "together with", "these are refused", unless), _apart(others)),
    }


def _refusal(row: TableRow) -> tuple[str, ...]:
    return f"`{row.name}`", row.reason, _nouns(row.operations), _nouns(row.unless)


def _pair(row: TableRow, when: str = "") -> tuple[str, ...]:
    (other,) = row.when
    assert isinstance(other, Operation)
    return f"`{row.name}`", _nouns([other]) + when, _nouns(row.operations)


def _apart(rows: Iterable[TableRow]) -> Iterator[tuple[str, ...]]:
    for row in rows:
        for stage in row.stages:
            if stage not in _HALF_DONE:
                yield *_pair(row, _when(row, stage)), _nouns(row.unless)


def _when(row: TableRow, stage: OperationStage) -> str:
    """The plan sees a new peer port only in the update that begins it."""
    if stage is OperationStage.SAME_UPDATE and row.when == (Operation.PORT_CHANGE,):
        return ""
    return _WHEN[stage]


def _nouns(operations: Sequence[Operation]) -> str:
    terms = _TERMS | dict.fromkeys(ROLLING, _ROLLOUT) if {*ROLLING} <= {*operations} else _TERMS
    return ", ".join(dict.fromkeys(terms.get(each, each.noun) for each in operations))
