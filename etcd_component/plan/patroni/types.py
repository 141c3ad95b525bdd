"""The description of a step that takes voters away from Patroni."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Self

from etcd_component.model import Node
from etcd_component.plan.patroni.judge import Harm
from etcd_component.shared.patroni.scope import Scope
from etcd_component.text.words import join_words


class DepartureKind(Enum):
    """The ways to take a member away, in the order of an update. Messages use the values."""

    NEW_ENDPOINT = "change of the endpoint"
    LOSS = "loss"
    REPLACEMENT = "replacement"
    """Pulumi's `--replace`, by which a member leaves and joins again."""
    REJOIN = "rejoin"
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
class VoterHistory:
    """How the voters came to their endpoints, which decides whether Patroni knows them."""

    founders: frozenset[str] = frozenset()
    """The members that have been there from the start, whose first endpoints Patroni knows."""
    is_doubtful: bool = False
    """Whether the cluster was adopted or restored, so that Patroni may not know all founders.

    After an adoption it is sure to know only one of them, because the others may have joined just
    before. After a restore, a member with a founder's name may have replaced a lost one.
    """
    arriving: frozenset[str] = frozenset()
    """The members that begin to serve at a new endpoint in this update."""
    is_reset: bool = False
    """Whether the update creates, adopts or restores the cluster, or replaces all endpoints.

    What Patroni has learned of the members before is then of no use, so no step waits for that.
    """


@dataclass(frozen=True, slots=True)
class Departure:
    """A step during which voters do not serve at their endpoints, so that Patroni needs another."""

    change: DepartureKind
    going: tuple[str, ...]
    others: Mapping[str, Node | None] = field(default_factory=dict, repr=False)
    """The nodes of the voters that serve while those in `going` do not, by name.

    A node is None if its SSH login is not known.
    """
    history: VoterHistory = VoterHistory()
    exempt: frozenset[str] = frozenset()
    """Those of `going` whose step is no ordinary one (`plan.recovery`), and so is never refused."""
    delays_recovery: bool = False
    """The departure is a recovery, whatever the members answer. The update then does not wait.

    Other departures are recoveries if the members that go do not serve, or the database is full.
    """
    unprobed: tuple[str, ...] = ()
    """The voters that by then serve at an endpoint which the database servers have not probed."""
    firewalled: Scope | None = None
    """The scope of a Patroni behind a firewall, if `others` has only the voters that it reaches."""

    def __str__(self) -> str:
        """Name the step for a message, as in "the restart of etcd-1"."""
        return f"the {self.change.value} of {join_words(self.going)}"

    @classmethod
    def among(
        cls,
        voters: Mapping[str, Node | None],
        change: DepartureKind,
        going: Collection[str],
        history: VoterHistory,
    ) -> Self:
        """Return the departure of `going`, during which the rest of `voters` serves."""
        others = {name: node for name, node in voters.items() if name not in going}
        return cls(change, tuple(going), others, history)

    def without(self, names: Collection[str]) -> Self:
        """Return the step for only those of its voters that are not among these."""
        return replace(self, going=tuple(name for name in self.going if name not in names))

    @property
    def known_founders(self) -> frozenset[str]:
        """The members whose first endpoints Patroni can be relied on to know during this step."""
        history = self.history
        is_unsure = history.is_doubtful and not history.founders.isdisjoint(self.going)
        # A brief gap is not worth a wait before each restart of an adopted or restored cluster.
        if is_unsure and (self.firewalled or not self.change.is_brief):
            return frozenset()
        return history.founders - history.arriving

    @property
    def may_need_wait(self) -> bool:
        """Whether a wait may help a Patroni that reaches all voters.

        Only a founder's node knows whether its port has changed, so a founder that stays does not
        rule a wait out.
        """
        if self.history.is_reset or not self.going:
            return False
        if self.change is DepartureKind.LOSS and not self.history.founders.isdisjoint(self.others):
            return False
        # A single other voter has no quorum during a brief gap, so Patroni need not learn of it.
        return len(self.others) > (1 if self.change.is_brief else 0)
