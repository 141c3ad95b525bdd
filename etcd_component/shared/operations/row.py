"""The type of a row in `table_rows`. Each row is a rule on when an operation may run."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from etcd_component.shared.operations.operations import ROLLING, Operation, Trouble

if TYPE_CHECKING:
    from etcd_component.advice.remedy import Remedy


class Outcome(Enum):
    """What happens to a requested operation."""

    GO_ON = "go on"
    TAKE_BACK = "take that back"
    """The requested operation runs, and undoes the half-done operation."""
    FINISH_FIRST = "finish that first"
    """The request is refused until what is under way has finished."""
    REFUSE = "refuse"


class OperationStage(Enum):
    """How far the operations in a row's `when` must have got for the row to apply."""

    PRESENT = "it is half done, or it is a trouble"
    IRREVERSIBLE = "it is half done, and cannot be taken back"
    BEGINNING = "the update begins both"
    SAME_UPDATE = "the update begins or continues both"
    SAME_MEMBER = "both meet at one member, whose node refuses"


@dataclass(frozen=True)
class TableRow:
    """A rule for the operations in `asked`.

    It applies while all of `when` are in one of the `stages`.
    """

    name: str
    """The name that refusals print. Write it out in full, so that a search finds it."""
    when: tuple[Operation | Trouble, ...]
    asked: tuple[Operation, ...]
    """The requested operations that the row decides on.

    RESTART stands for all operations in `ROLLING`, because a node cannot tell them apart.
    """
    outcome: Outcome = Outcome.FINISH_FIRST
    reason: str = ""
    """The situation in words, which a refusal prints after "while".

    A row with the stage BEGINNING needs no reason, because `table` builds one.
    """
    ways: tuple[Remedy, ...] = ()
    """Alternative remedies. A decision names only those that no other row refuses."""
    stages: tuple[OperationStage, ...] = (OperationStage.PRESENT,)
    unless: tuple[Operation, ...] = ()
    """Operations that fix the trouble. The row does not apply to an update that includes one."""
    not_advised: tuple[Operation, ...] = ()
    """Operations that no check refuses because of this row, but that would fail in its situation.

    They are listed only so that no remedy advises them.
    """
    clause: str = ""
    """The words that end a refusal such as "etcd-5 cannot join ...".

    If empty, the refusal ends with "while" and `reason`.
    """
    note: str = ""
    """Words to append to the remedy that `table` builds for the stage BEGINNING."""

    @property
    def operations(self) -> tuple[Operation, ...]:
        """All operations that the row rules on."""
        rolling = ROLLING if Operation.RESTART in self.asked else ()
        return tuple(dict.fromkeys((*rolling, *self.asked, *self.not_advised)))
