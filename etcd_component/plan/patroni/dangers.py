"""The one list of what a command's work may do to Patroni, and of the steps that may have to wait.

An update, `defrag` and the status each describe their `Work`, and the `PatroniFacts` that they have
seen. They put the dangers into their own words. `judge` decides which scopes a harm concerns.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from etcd_component.etcd_api.quorum import can_spare_one
from etcd_component.plan.delivery import reachability
from etcd_component.plan.delivery.login_verdicts import Patroni, Verdict
from etcd_component.plan.delivery.reachability_types import Obstacle, Reach, Reachability, Unchecked
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import learners
from etcd_component.shared.patroni.scope import Scope, ScopesReading


@dataclass(frozen=True, slots=True)
class Work:
    """What a command does to a cluster."""

    departures: Sequence[Departure] = ()
    voter_count: int = 0
    """The number of voters while they stop one at a time."""
    majority: Sequence[str] = ()
    """The voters that stop together, if the others have no quorum meanwhile."""
    stops_all: bool = False
    """Whether all members stop for a restore."""
    is_restore_exempt: bool = False
    """Whether that restore is a recovery, or the cluster could store no pause before it."""
    is_ordinary: bool = True
    """Whether any step is no recovery. Without one, what could not be seen is no danger."""
    corrects_logins: bool = False
    """Whether the command first corrects the logins on the servers in `hosts`."""
    stopping_beside: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The voters that stop while a learner is visible, by its name. By default, all that stop."""

    @property
    def ordinary(self) -> list[Departure]:
        """The departures, without the voters whose step is a recovery."""
        steps = (each.without(each.exempt) for each in self.departures)
        return [each for each in steps if each.going]


@dataclass(frozen=True, slots=True)
class PatroniFacts:
    """What a command has seen of the Patronis."""

    reading: ScopesReading
    declared: Sequence[str] = ()
    """The key prefixes of the clients for Patroni."""
    learners: Sequence[ObservedMember] = ()
    logins: Sequence[Patroni] = ()
    """The Patronis that the work may make log in again, each with its verdict."""
    reach: Reachability = field(default_factory=Reachability)

    def reach_at(self, step: Departure) -> Reachability:
        """Return which voters each Patroni is known to reach by the time of a step."""
        return self.reach.after_arrival(step.unprobed)


@dataclass(frozen=True, slots=True)
class UnreadKeys:
    """The keys cannot be read, so no harm is ruled out."""

    scopes: Sequence[Scope]


@dataclass(frozen=True, slots=True)
class FailingLogins:
    """Patronis must log in again, and were not seen to be able to."""

    scopes: Sequence[Scope]
    patronis: list[Patroni]


@dataclass(frozen=True, slots=True)
class SilentServers:
    """Patronis must log in again, and their servers could not be asked."""

    scopes: Sequence[Scope]
    patronis: list[Patroni]


@dataclass(frozen=True, slots=True)
class Outage:
    """etcd has no quorum while `voters` stop. In a restore all do, and `voters` is empty."""

    scopes: Sequence[Scope]
    voters: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class VisibleLearner:
    """Patroni can pick a learner while `voters` stop."""

    scopes: Sequence[Scope]
    learner: ObservedMember
    voters: Sequence[str]


@dataclass(frozen=True, slots=True)
class LastVoter:
    """A step may take away the last voter that these Patronis reach."""

    scopes: Sequence[Scope]
    step: Departure
    patronis: Sequence[Reach | Unchecked]


Danger = UnreadKeys | FailingLogins | SilentServers | Outage | VisibleLearner | LastVoter


def find(work: Work, facts: PatroniFacts) -> Iterator[Danger]:
    """Yield each danger of the work, also for the scopes whose demotion is accepted."""
    if work.is_ordinary and (scopes := judge.unread(facts.reading, facts.declared)):
        yield UnreadKeys(scopes)
    yield from _find_logins(work, facts)
    yield from find_outages(work, facts.reading)
    yield from _find_learners(work, facts)
    yield from _find_last_voters(work, facts)


def find_awaited(work: Work, facts: PatroniFacts, accepted: Collection[str]) -> Iterator[Departure]:
    """Yield the departures before which a Patroni may have to learn of another voter.

    `known_members` computes the waits, once the nodes have told the ages of their members.
    """
    for step in work.departures:
        if step.may_need_wait:
            yield step
        # The servers are probed again for a removal, after the joins.
        if step.change is not DepartureKind.REMOVAL:
            yield from reachability.behind_firewalls(step, facts.reach_at(step).excluding(accepted))


def protected(found: Iterable[Danger], accepted: Collection[str]) -> list[Danger]:
    """Return the dangers, each with only the scopes whose demotion is not accepted."""
    narrowed = (replace(each, scopes=judge.protected(each.scopes, accepted)) for each in found)
    return [each for each in narrowed if each.scopes]


def find_outages(work: Work, reading: ScopesReading) -> Iterator[Outage]:
    """Yield the outage of etcd that the work causes, if a scope suffers from it."""
    if work.stops_all:
        if not work.is_restore_exempt and (scopes := judge.harmed(Harm.LONG_GAP, reading)):
            yield Outage(scopes)
    elif (voters := stops_without_quorum(work)) and (
        scopes := judge.harmed(Harm.BRIEF_GAP, reading)
    ):
        yield Outage(scopes, voters)


def stops_without_quorum(work: Work) -> Sequence[str]:
    """Return the serving voters without which the others have no quorum.

    A voter that leaves its cluster lowers the quorum, and so does not count.
    """
    if work.majority:
        return work.majority
    staying = (
        e for e in work.ordinary if e.change.is_brief or e.change is DepartureKind.NEW_ENDPOINT
    )
    names = sorted({name for each in staying for name in each.going})
    return [] if not names or can_spare_one(work.voter_count) else names


def scopes_with_login_faults(patronis: Iterable[Patroni]) -> set[str]:
    """Return the prefixes of the scopes in which the check of the logins has found a fault.

    A server that is silent or has wrong files fails its probes too. That check names the fault, or
    else the update corrects the files and has the server probe again.
    """
    faults = {Verdict.UNSAFE, Verdict.SILENT, Verdict.TO_CORRECT}
    return {each.scope.prefix for each in patronis if each.verdict in faults}


def _find_logins(work: Work, facts: PatroniFacts) -> Iterator[Danger]:
    faults = {Verdict.UNSAFE}
    if not work.corrects_logins:
        faults |= {Verdict.TO_CORRECT, Verdict.UNKNOWN}
    if failing := [each for each in facts.logins if each.verdict in faults]:
        yield FailingLogins(_scopes_of(failing), failing)
    silent = [each for each in facts.logins if each.verdict is Verdict.SILENT]
    if silent and work.is_ordinary:
        yield SilentServers(_scopes_of(silent), silent)


def _find_learners(work: Work, facts: PatroniFacts) -> Iterator[Danger]:
    scopes = judge.harmed(Harm.OPEN_GAP, facts.reading)
    stopping = [name for each in work.ordinary for name in each.going]
    for learner in filter(learners.can_be_picked, facts.learners):
        if scopes and (voters := work.stopping_beside.get(learner.name, stopping)):
            yield VisibleLearner(scopes, learner, voters)


def _find_last_voters(work: Work, facts: PatroniFacts) -> Iterator[Danger]:
    """Yield each step that could take the last voter away. A Patroni counts only for its first."""
    skipped = scopes_with_login_faults(facts.logins)
    named: set[tuple[str, str]] = set()
    for step in work.ordinary:
        endangered = [
            each
            for each in facts.reach_at(step).endangered_by(step)
            if (each.scope.prefix, each.address) not in named
            and not reachability.is_decided_later(step, each)
            and not (each.scope.prefix in skipped and _has_no_connection(each))
        ]
        named |= {(each.scope.prefix, each.address) for each in endangered}
        # Keep the scopes apart, because the demotion of some may be accepted.
        for scope in _scopes_of(endangered):
            yield LastVoter([scope], step, [each for each in endangered if each.scope == scope])


def _has_no_connection(patroni: Reach | Unchecked) -> bool:
    if isinstance(patroni, Reach):
        return not patroni.reached
    return patroni.obstacle in {Obstacle.SERVER_FAILS, Obstacle.UNLISTED_PRIMARY}


def _scopes_of(patronis: Iterable[Patroni | Reach | Unchecked]) -> list[Scope]:
    return [*dict.fromkeys(each.scope for each in patronis)]
