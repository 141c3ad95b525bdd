"""The members that an update takes away from Patroni, and the wait before it does."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum

from etcd_component.advice.codes import Coded
from etcd_component.model import Node


class DepartureKind(Enum):
    """The ways to take a member away, in the order of an update. Messages use the values."""

    NEW_ENDPOINT = "change of the endpoint"
    LOSS = "loss"
    RESTART = "restart"
    REMOVAL = "removal"


@dataclass(frozen=True, slots=True)
class Departure:
    """Voters that stop serving at their endpoints, so that Patroni must know another one."""

    change: DepartureKind
    going: tuple[str, ...]
    others: Mapping[str, Node | None] = field(repr=False)
    """The nodes of the voters that serve while those in `going` do not, by name.

    A node is None if its SSH login cannot be decrypted.
    """
    founders: frozenset[str]
    """The members that have been there from the start, whose first endpoints Patroni knows."""
    arriving: frozenset[str]
    """The members that begin to serve at a new endpoint earlier in the same update."""
    delays_recovery: bool
    """The departure is a recovery, whatever the members answer. The update then does not wait.

    Other departures are recoveries if the members that go do not serve, or the database is full.
    """


@dataclass(frozen=True, slots=True)
class Wait:
    """The time until Patroni is sure to know a member that stays."""

    seconds: int
    """The length of the wait; 0 if the update goes ahead although Patroni may know no voter."""
    subject: str
    """The step that waits, such as "the removal of etcd-1"."""
    text: Coded
    advice: str
