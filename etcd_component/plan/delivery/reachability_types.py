"""Which voters each Patroni can use, as the probes of the database servers show it."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.types import Departure
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.protocol.delivery import ProbeFailure
from etcd_component.shared.protocol.endpoint import Endpoint


@dataclass(frozen=True, slots=True)
class Reach:
    """The voters that one Patroni can use from its server, and those that it cannot."""

    scope: Scope
    is_primary: bool
    address: str
    reached: tuple[str, ...]
    failures: Mapping[str, ProbeFailure]
    """Why Patroni cannot connect to a voter, by the name of each voter whose probe failed."""
    unlisted: tuple[str, ...] = ()
    """The voters that a Patroni with `use_proxies` was not started with, and never learns of."""
    uses_proxies: bool = False

    def depends_on(self, voters: Collection[str]) -> bool:
        """Return whether Patroni reaches no voter outside `voters`, although there is one.

        That includes a Patroni that reaches no voter at all. It may still use a connection from
        before a firewall was closed, and nothing shows to which voter.
        """
        misses_others = any(name not in voters for name in (*self.failures, *self.unlisted))
        return {*self.reached} <= {*voters} and misses_others

    def is_cut_off_by(self, step: Departure) -> bool:
        """Return whether a step takes away the last voter that Patroni reaches.

        The voters of a recovery go at the same time, and so cannot stand in. A Patroni that reaches
        only those loses etcd whatever the step's other voters do.
        """
        if self.depends_on(step.going):
            return True
        needs_step = not {*self.reached}.isdisjoint(step.going)
        return needs_step and self.depends_on({*step.going, *step.exempt})

    def fallbacks(self, voters: Collection[str]) -> tuple[str, ...]:
        """Return the voters of which a Patroni behind a firewall must know one when `voters` go.

        The result is empty if it reaches every voter or none of `voters`, or never learns of any.
        """
        if not self.failures or self.uses_proxies or {*voters}.isdisjoint(self.reached):
            return ()
        return tuple(name for name in self.reached if name not in voters)

    def without(self, names: Collection[str]) -> "Reach":
        """Return a copy in which these voters are neither reached nor missed."""
        return replace(
            self,
            reached=tuple(name for name in self.reached if name not in names),
            failures={name: why for name, why in self.failures.items() if name not in names},
            unlisted=tuple(name for name in self.unlisted if name not in names),
        )

    def after_arrival(self, names: Collection[str]) -> "Reach":
        """Return what is known once these voters serve at endpoints that were not probed."""
        rest = self.without(names)
        return replace(rest, unlisted=(*rest.unlisted, *names)) if self.uses_proxies else rest


class Obstacle(Enum):
    """Why it is unknown which voters a Patroni reaches."""

    SERVER_FAILS = auto()
    """Its server is in `hosts`, but does not answer or could not probe."""
    START_UNKNOWN = auto()
    """It has `use_proxies` without a real proxy, and its files have changed since its start."""
    UNLISTED_PRIMARY = auto()
    """It is the primary of a scope whose client has `hosts`, and those lack its machine."""
    NOT_IN_HOSTS = auto()
    """It is another Patroni outside `hosts`, or runs in a container."""
    REAL_PROXY = auto()

    @property
    def is_lasting(self) -> bool:
        """Whether no check can ever see past it, so that it causes a warning and no refusal."""
        return self in {Obstacle.NOT_IN_HOSTS, Obstacle.REAL_PROXY}


@dataclass(frozen=True, slots=True)
class Unchecked:
    """A Patroni that has a member key, and of which it is unknown which voters it reaches."""

    scope: Scope
    member: str
    obstacle: Obstacle
    address: str = ""
    error: str = ""

    @property
    def is_primary(self) -> bool:
        """Whether it leads its scope."""
        return self.member == self.scope.leader


@dataclass(frozen=True, slots=True)
class Reachability:
    """Which voters the Patronis can reach from the servers in their clients' `hosts`."""

    reaches: Sequence[Reach] = ()
    unchecked: Sequence[Unchecked] = ()

    def endangered_by(self, step: Departure) -> list[Reach | Unchecked]:
        """Return the Patronis for which a step is refused, because they may lose etcd by it."""
        exposed: list[Reach | Unchecked] = [
            *(each for each in self.reaches if each.is_cut_off_by(step)),
            *(each for each in self.unchecked if not each.obstacle.is_lasting),
        ]
        return [
            each
            for each in exposed
            if step.going
            and judge.harms_member(step.change.harm, each.scope, is_primary=each.is_primary)
        ]

    def excluding(self, accepted: Collection[str]) -> "Reachability":
        """Return a copy without the scopes of `etcd_accept_demotion`."""
        return Reachability(
            [each for each in self.reaches if not judge.may_harm(each.scope.prefix, accepted)],
            [each for each in self.unchecked if not judge.may_harm(each.scope.prefix, accepted)],
        )

    def without(self, down: Collection[str]) -> "Reachability":
        """Return a copy without the voters that are down.

        Such a voter is of no use to Patroni, and its failed probe is no sign of a firewall.
        """
        return replace(self, reaches=[each.without(down) for each in self.reaches])

    def after_arrival(self, names: Collection[str]) -> "Reachability":
        """Return what is known once these voters serve at endpoints that were not probed."""
        return replace(self, reaches=[each.after_arrival(names) for each in self.reaches])


@dataclass(frozen=True, slots=True)
class RemovalCheck:
    """The observations that are made just before voters are removed."""

    step: Departure
    """The removal of those leaving voters that still serve."""
    seen: Reachability
    endpoints: Mapping[str, Endpoint]
    """The status that each member's node reports of its etcd, by name.

    The nodes are asked only if a Patroni is at risk.
    """
    unread: Sequence[Scope] = ()
    """The scopes that may be in use, and whose keys could not be read."""
    doubt: str = ""
    """Why the keys of `unread` could not be read."""
