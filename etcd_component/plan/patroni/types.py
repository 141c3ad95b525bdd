"""The members that an update takes away from Patroni, and the wait before it does."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum

from etcd_component.advice.codes import Coded
from etcd_component.model import Node
from etcd_component.plan.patroni.judge import Harm
from etcd_component.shared.patroni.scope import Scope


class DepartureKind(Enum):
    """The ways to take a member away, in the order of an update. Messages use the values."""

    NEW_ENDPOINT = "change of the endpoint"
    LOSS = "loss"
    REPLACEMENT = "replacement"
    """Pulumi's `--replace`, by which a member leaves and joins again."""
    RESTART = "restart"
    REMOVAL = "removal"
    DEFRAGMENTATION = "defragmentation"
    STOP = "stop"
    """A stop by hand, which the status advises. Like a defragmentation, it is no update's step."""

    @property
    def is_brief(self) -> bool:
        """Whether the voter stays a member, and soon answers again at its endpoint."""
        return self in {DepartureKind.RESTART, DepartureKind.DEFRAGMENTATION, DepartureKind.STOP}

    @property
    def harm(self) -> Harm:
        """What it does to a Patroni that can use no other voter."""
        return Harm.BRIEF_GAP if self.is_brief else Harm.LOSS


@dataclass(frozen=True, slots=True)
class Departure:
    """Voters that stop serving at their endpoints, so that Patroni must know another one."""

    change: DepartureKind
    going: tuple[str, ...]
    others: Mapping[str, Node | None] = field(repr=False)
    """The nodes of the voters that serve while those in `going` do not, by name.

    A node is None if its SSH login is not known.
    """
    founders: frozenset[str]
    """The members that have been there from the start, whose first endpoints Patroni knows."""
    arriving: frozenset[str]
    """The members that begin to serve at a new endpoint earlier in the same update."""
    delays_recovery: bool
    """The departure is a recovery, whatever the members answer. The update then does not wait.

    Other departures are recoveries if the members that go do not serve, or the database is full.
    """
    firewalled: Scope | None = None
    """The scope of a Patroni behind a firewall, if `others` has only the voters that it reaches."""


@dataclass(frozen=True, slots=True)
class Wait:
    """The time until Patroni is sure to know a member that stays."""

    seconds: int
    """The length of the wait; 0 if the update goes ahead although Patroni may know no voter."""
    subject: str
    """The step that waits, such as "the removal of etcd-1"."""
    text: Coded
    advice: str
