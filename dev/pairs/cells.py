"""The cells: a half-done operation, perhaps a trouble on top, and the next step. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from fnmatch import fnmatchcase
from itertools import zip_longest
from random import Random

from dev.pairs.points import LAST_UPDATE_OF_LOGINS, POINTS, Point
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    DETAILS,
    INTERRUPTIBLE,
    Operation,
    Trouble,
)


class Origin(StrEnum):
    """Where a cluster comes from."""

    CREATED = "created"
    ADOPTED = "adopted"
    PREPARED = "prepared"
    """Created with a CA for logins by certificate, which it does not allow yet."""
    LOGINS = "logins"
    """Created with logins by certificate."""


class Fault(StrEnum):
    """A trouble of one machine, which only a step that names its cause can cure."""

    PEER_PORT_CLOSED = "peer-port-closed"
    SMALL_MTU = "small-mtu"
    CUT_OFF = "cut-off"
    SLOW_DISK = "slow-disk"
    NO_INODES = "no-inodes"
    NO_FORWARDING = "no-forwarding"
    PRINTING_BASHRC = "printing-bashrc"
    CLOSED_HOME = "closed-home"
    POWER_CUT = "power-cut"


@dataclass(frozen=True)
class Cell:
    """One situation, and what is done next."""

    origin: Origin
    half_done: Operation
    point: Point
    trouble: Trouble | Fault | None
    then: Operation

    def __str__(self) -> str:
        """Its name, like `created:upgrade@before-etcd-2-rollout+voter-away:revert`."""
        trouble = f"+{self.trouble.value}" if self.trouble else ""
        return f"{self.origin}:{self.half_done.value}@{self.point}{trouble}:{self.then.value}"


_NextSteps = dict[Trouble | Fault, tuple[Operation, ...]]
_AFTER_TROUBLE: _NextSteps = {
    Trouble.VOTER_AWAY: (Operation.CONTINUE, Operation.REVERT, Operation.DESTROY),
    Trouble.NOSPACE_LIVE: (Operation.RAISE_QUOTA, Operation.CONTINUE, Operation.DEFRAG),
    Trouble.NO_QUORUM: (Operation.CONTINUE, Operation.REVERT),
    Trouble.NOSPACE_HISTORY: (Operation.DEFRAG, Operation.CONTINUE, Operation.REVERT),
    Trouble.DISK_FULL: (Operation.CONTINUE, Operation.REVERT, Operation.DESTROY),
    Trouble.LOST_STATE: (Operation.ADOPTION,),
    Trouble.WRONG_CLOCK: (Operation.CONTINUE,),
}
"""The troubles, and the next steps that the default set takes in turn.

With three members, a voter that is away leaves no spare one, so that is no trouble of its own.
"""
_AFTER_FAULT: _NextSteps = {
    **dict.fromkeys(Fault, (Operation.CONTINUE, Operation.REVERT)),
    # A repair uploads the agent to the faulty machine, and runs its rollout.
    **dict.fromkeys(
        (Fault.PRINTING_BASHRC, Fault.CLOSED_HOME, Fault.POWER_CUT), (Operation.REPAIR,)
    ),
}
_OF_LOGINS = (Operation.CERT_LOGINS, Operation.END_CERT_LOGINS)
HALF_DONE = (*INTERRUPTIBLE, *_OF_LOGINS)
_NEED_A_QUORUM = (Trouble.NOSPACE_LIVE, Trouble.NOSPACE_HISTORY, Trouble.LOST_STATE, *Fault)
"""To be caused at all, or to be more than the loss of the cluster."""
_NEXT_STEPS: Sequence[Operation] = tuple(
    each
    for each in Operation
    if each not in {*DETAILS, Operation.PATCH_RELEASE, Operation.CERT_LOGINS}
)
"""Those besides `_OF_LOGINS`. The lab has only one release of each minor version."""
_SHARE_OF_ADOPTED = 0.25
SAMPLE_SIZE = 100


def is_possible(cell: Cell) -> bool:
    """Whether the situation can be made, and the next step has a meaning in it."""
    both = {cell.half_done, cell.then}
    if cell.origin not in _origins(cell):
        return False
    if cell.origin is not Origin.ADOPTED:
        fits = Operation.HAND_BACK not in both and cell.half_done is not Operation.ADOPTION
    else:
        # The last update of a rotation from another tool's CA needs one more edit.
        fits = cell.half_done is not Operation.CREATE and cell.point.update < 3  # noqa: PLR2004
    repeats = cell.then is cell.half_done and cell.trouble is None
    return (
        fits
        and not repeats
        and cell.then is not Operation.CREATE
        and (cell.then is Operation.ADOPTION) == (cell.trouble is Trouble.LOST_STATE)
        and (cell.point.serves or cell.trouble not in _NEED_A_QUORUM)
    )


def _origins(cell: Cell) -> tuple[Origin, ...]:
    """Those that have the CA and the setting with which its operations begin."""
    if cell.half_done is Operation.CERT_LOGINS and cell.point.update < LAST_UPDATE_OF_LOGINS:
        # Another rotation, or the last step, would only be a wrong edit within this one.
        is_within = cell.then in {Operation.CA_ROTATION, Operation.CERT_LOGINS}
        return () if is_within else (Origin.CREATED,)
    for operation in (cell.half_done, cell.then):
        if operation in _OF_LOGINS:
            return (Origin.PREPARED if operation is Operation.CERT_LOGINS else Origin.LOGINS,)
    return Origin.CREATED, Origin.ADOPTED


def is_refused_at_once(half_done: Operation, then: Operation) -> bool:
    """Whether the table refuses the pair, which the unit tests then cover without nodes."""
    return table.decide_during(half_done, then).is_refused


def every_cell() -> Iterator[Cell]:
    """All that are possible."""
    for half_done in HALF_DONE:
        for trouble in (None, *_AFTER_TROUBLE, *_AFTER_FAULT):
            for then in (*_NEXT_STEPS, *_OF_LOGINS):
                yield from _variants(half_done, trouble, then)


def _variants(half_done: Operation, trouble: Trouble | Fault | None, then: Operation) -> list[Cell]:
    cells = (
        Cell(origin, half_done, point, trouble, then)
        for origin in Origin
        for point in POINTS[half_done]
    )
    return [*filter(is_possible, cells)]


def default_set() -> list[Cell]:
    """Each half-done operation with each next step that is not refused at once, and each trouble.

    The points take turns. The order covers all operations, next steps and troubles early.
    """
    groups = _meet(_NEXT_STEPS, _AFTER_TROUBLE), _meet(_OF_LOGINS, _AFTER_FAULT)
    return [cell for turn in zip_longest(*groups) for cell in turn if cell]


def _meet(next_steps: Sequence[Operation], after: _NextSteps) -> list[Cell]:
    """Each group has its own turns, so that an addition to one renames no cell of another."""
    meetings: list[tuple[Trouble | Fault | None, Operation | None]]
    meetings = [*((None, each) for each in next_steps), *((each, None) for each in after)]
    Random(0).shuffle(meetings)  # noqa: S311 - no secret
    cells = []
    for turn in range(len(meetings)):
        for number, half_done in enumerate(HALF_DONE):
            trouble, then = meetings[(turn + 2 * number) % len(meetings)]
            if trouble:
                then = after[trouble][number % len(after[trouble])]
            assert then
            if trouble or not is_refused_at_once(half_done, then):
                cells += _one_of(_variants(half_done, trouble, then), turn)
    return cells


def _one_of(variants: Sequence[Cell], turn: int) -> list[Cell]:
    """The variant whose turn it is; none if there is none."""
    if not variants:
        return []
    is_adopted = Random(str(variants[0])).random() < _SHARE_OF_ADOPTED  # noqa: S311 - no secret
    preferred = [
        cell for cell in variants if (cell.origin is Origin.ADOPTED) == is_adopted
    ] or variants
    return [preferred[turn % len(preferred)]]


def matching(cells: Iterable[Cell], patterns: Sequence[str]) -> list[Cell]:
    """The cells whose names match one of these shell patterns."""
    return [cell for cell in cells if any(fnmatchcase(str(cell), each) for each in patterns)]


def sample(cells: Iterable[Cell], seed: int) -> list[Cell]:
    """Draw cells at random, first those with a new half-done operation, trouble or next step."""
    drawn = [*cells]
    Random(seed).shuffle(drawn)  # noqa: S311 - no secret
    first: dict[object, Cell] = {}
    for cell in drawn:
        for trait in enumerate((cell.half_done, cell.trouble, cell.then)):
            first.setdefault(trait, cell)
    return [*dict.fromkeys([*first.values(), *drawn])][:SAMPLE_SIZE]
