"""The check that each running Patroni can use etcd while `defrag` pauses or restarts a voter.

It takes the dangers and the waits from `plan.patroni.dangers`, as an update does. Unlike an update,
it corrects nothing on the database servers.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import BEFORE_RESTART
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.cli.stack import Stack
from etcd_component.etcd_api.versions import defragments_unsafely
from etcd_component.observe.clients.known_members import ask_agents
from etcd_component.plan.delivery import reachability, reachability_problems
from etcd_component.plan.delivery.login_verdicts import (
    Patroni,
    Verdict,
    judge_patronis,
    listed_addresses,
    members_below,
    silent_servers,
    unlisted_address,
    unmatched_hosts,
)
from etcd_component.plan.delivery.reachability_types import Obstacle, Reachability
from etcd_component.plan.observations import LoginsView, PatroniView
from etcd_component.plan.patroni import dangers, judge, known_members
from etcd_component.plan.patroni.departures import recorded_history
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.remote_agent.calls import Agent
from etcd_component.render.defrag import needs_restarts
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import learners
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.patroni.search import KUBERNETES
from etcd_component.ssh import Login
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect import leaders, scopes, servers, stored_scopes
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.collect.servers import HostedClient, ServerReports
from etcd_component.status.output.recovery import describe_primaries
from etcd_component.text.words import join_words

_FOLLOW_STATUS = by_hand(Action.LOOK, Text("follow {etcd-cluster:status}"))


@dataclass(frozen=True)
class RefusalReason:
    """A danger of the defragmentation of a voter, in words."""

    cause: str
    """The clause that follows "because"."""
    fix: Remedy
    scopes: Sequence[Scope]
    """The scopes whose demotion the user may accept instead."""
    harm: Harm


@dataclass(frozen=True)
class Assessment:
    """What the defragmentation of one voter means for Patroni."""

    reasons: Sequence[RefusalReason] = ()
    unseen: Sequence[str] = ()
    """The Patronis whose login no check can try, as on a server outside `hosts`."""
    write_obstacle: str = ""
    """Why Patroni cannot be paused; empty if it can."""
    departures: Sequence[Departure] = ()
    """The defragmentation as seen by the Patronis that may know no other voter yet."""
    exposed: Sequence[Scope] = ()
    """The scopes for which these departures wait."""


class PatroniCheck:
    """The checks for one cluster. Keys are read for each voter, but a server is asked only once.

    A silent server therefore delays the recovery from NOSPACE only once.
    """

    def __init__(self, stack: Stack, cluster: DesiredCluster, record: ClusterRecord) -> None:
        """Prepare the checks. `record` is what the last update has stored of the cluster."""
        self._stack, self._cluster, self.accepted = stack, cluster, record.accept_demotion
        self._history = recorded_history(record)
        self._is_unused = False
        self._declared = [*cluster.patroni_clients.values()]
        self._scopes: tuple[Scope, ...] = ()
        """The scopes that were last seen."""
        self._reports: dict[object, ServerReports] = {}

    def assess(self, voter: DesiredMember, members: Sequence[ObservedMember]) -> Assessment:
        """Return what the defragmentation of a voter means now. `members` are all of etcd's."""
        if self._is_unused:
            return Assessment()
        keys = self._read_keys(has_learner=not all(each.is_voter for each in members))
        self._scopes = keys.reading.scopes or self._scopes
        self._is_unused = not (self._declared or self._scopes or keys.is_unread)
        voters = self._serving_voters(members)
        step = Departure.among(
            dict.fromkeys(voters), DepartureKind.DEFRAGMENTATION, [voter.name], self._history
        )
        work = dangers.Work([step], sum(each.is_voter for each in members))
        if keys.is_unread:
            view = LoginsView(self._with_former_scopes(keys.reading))
            facts = dangers.PatroniFacts(view.reading, self._declared)
            return Assessment(self._find_reasons(work, facts, view), (), keys.write_obstacle)
        protected = judge.protected(keys.reading.scopes, self.accepted)
        reading = replace(keys.reading, scopes=tuple(protected))
        restarts = self._may_restart(voter, reading)
        view = self._ask_servers(reading, voters, tries_logins=restarts)
        seen = reachability.from_probes(view, voters)
        patronis = judge_patronis(view, "/") if restarts else []
        unseen = [each for each in patronis if _is_out_of_sight(each, seen)]
        in_sight = [each for each in patronis if each not in unseen]
        facts = dangers.PatroniFacts(reading, self._declared, keys.learners, in_sight, seen)
        exposed = known_members.exposed_scopes(
            keys.reading, self._declared, self.accepted, serves_pigsty=self._cluster.serves_pigsty
        )
        awaited = dangers.find_awaited(work, facts, self.accepted)
        return Assessment(
            self._find_reasons(work, facts, view),
            [*map(_name, unseen)],
            keys.write_obstacle,
            [each for each in awaited if known_members.concerned_scopes(each, exposed)],
            exposed,
        )

    def find_wait(
        self, found: Assessment, agent_of: Callable[[DesiredMember], Agent]
    ) -> Wait | None:
        """Ask the other voters' nodes how long Patroni needs to learn of one; None for no wait."""
        others = {name for each in found.departures for name in each.others}
        agents = {
            each.name: agent_of(each)
            for each in self._cluster.members
            if each.files and each.name in others
        }
        wait = known_members.longest_wait(found.departures, found.exposed, ask_agents(agents))
        return wait if wait and wait.seconds else None

    def describe_recovery(self) -> tuple[str, bool]:
        """Say whether each scope has a primary now, and whether that is a warning.

        The text is empty if no Patroni uses the cluster.
        """
        if self._is_unused:
            return "", False
        cluster = self._cluster
        # The keys were last read during the alarm, so they do not show the former primaries.
        before = ScopesReading(self._scopes, is_stale=True)
        expected = scopes.role_prefixes(cluster)
        after, stopped = leaders.read_again(before, cluster, self._logins(), expected, waits=True)
        return describe_primaries(
            cluster.name, before, after, stopped or (), expects_patroni=bool(self._declared)
        )

    def _logins(self) -> dict[str, Login]:
        return {e.name: self._stack.login(e.login) for e in self._cluster.members if e.login}

    def _read_keys(self, *, has_learner: bool) -> PatroniView:
        cluster = self._cluster
        with scopes.ScopeReader(cluster, self._logins()) as reader:
            keys = PatroniView(reader.read(scopes.role_prefixes(cluster), leases=False))
            if not keys.reading.scopes:
                return keys
            visible = reader.query_visible_learners() if has_learner else ()
            return replace(keys, alarms=reader.alarms(), learners=visible)

    def _with_former_scopes(self, reading: ScopesReading) -> ScopesReading:
        """Return a failed reading with the scopes that were last seen, or else are on the disks."""
        stored = not self._scopes and stored_scopes.read_from(self._cluster, self._cluster.members)
        return replace(reading, scopes=stored.scopes if stored else self._scopes)

    def _find_reasons(
        self, work: dangers.Work, facts: dangers.PatroniFacts, view: LoginsView
    ) -> list[RefusalReason]:
        found = dangers.protected(dangers.find(work, facts), self.accepted)
        return [reason for each in found for reason in _describe(each, view)]

    def _may_restart(self, member: DesiredMember, reading: ScopesReading) -> bool:
        """Return whether the node may restart the member, which ends Patroni's auth token.

        A restart is needed for releases that defragment unsafely, and for Kubernetes as a client. A
        member whose last update has not finished counts too, because it may still run an older
        release than the state says.
        """
        return (
            defragments_unsafely(member.version)
            or not (member.files and member.files.rolled_out)
            or needs_restarts(self._cluster.client_kinds)
            or KUBERNETES in reading.skipped
        )

    def _serving_voters(self, members: Sequence[ObservedMember]) -> dict[str, str]:
        """Return the endpoint of each declared voter that is not known to be down, by name."""
        down = {each.name for each in members if each.error}
        return {
            each.name: each.client_url.partition("://")[2]
            for each in self._cluster.members
            if not (each.learner or each.name in down)
        }

    def _ask_servers(
        self, reading: ScopesReading, voters: Mapping[str, str], *, tries_logins: bool
    ) -> LoginsView:
        """Have the servers in `hosts` probe the voters, and try the logins in Patroni's files."""
        declared = self._cluster.patroni_clients
        clients = {
            e.client.name: e.client for e in self._cluster.hosted if e.client.name in declared
        }
        view = LoginsView(
            reading,
            prefixes={name: declared[name] for name in clients},
            copied_prefixes=[keys for name, keys in declared.items() if name not in clients],
            listed=listed_addresses(clients.values()),
        )
        members, endpoints = members_below(reading, "/"), tuple(voters.values())
        question = frozenset(members), unmatched_hosts(view, "/"), endpoints, tries_logins
        if question not in self._reports:
            requests = self._requests(view, tries_logins=tries_logins)
            self._reports[question] = servers.observe(requests, tries_login=False, voters=endpoints)
        return replace(view, reports=self._reports[question])

    def _requests(self, view: LoginsView, *, tries_logins: bool) -> Iterator[HostedClient]:
        """Yield each client of Patroni once for each of its servers."""
        cluster, members = self._cluster, members_below(view.reading, "/")
        node_users = {each.login.user for each in cluster.members if each.login}
        for hosted in cluster.hosted:
            client, request = hosted.client, hosted.request
            keys = tuple(key for key in members if key.startswith(request.keys))
            if not (keys and client.delivery and client.name in cluster.patroni_clients):
                continue
            tried = keys if tries_logins else ()
            request = replace(request, unmatched_hosts=unmatched_hosts(view, request.keys))
            for server in client.delivery.servers:
                # If a database server has the same SSH user as etcd's nodes, apply `--ssh-user` and
                # `--ssh-key` to its login too.
                is_shared = server.login.user in node_users
                login = self._stack.login(server.login) if is_shared else server.login
                delivery = replace(client.delivery, servers=(replace(server, login=login),))
                local = tuple(key for key in tried if server.address in members[key][1].hosts)
                yield HostedClient(
                    replace(client, delivery=delivery),
                    replace(request, members=tried, local_members=local),
                )


def _is_out_of_sight(patroni: Patroni, seen: Reachability) -> bool:
    """Return whether a login can never be tried: in a container, outside `hosts`, or by a proxy."""
    if patroni.verdict is not Verdict.UNKNOWN:
        return False
    proxied = [(e.scope, e.member) for e in seen.unchecked if e.obstacle is Obstacle.REAL_PROXY]
    if trial := patroni.trial:
        return bool(trial.login.error) and (patroni.scope, patroni.member.name) in proxied
    return True


def _describe(danger: dangers.Danger, view: LoginsView) -> list[RefusalReason]:
    match danger:
        case dangers.UnreadKeys(exposed):
            doubt = view.reading.doubt
            cause = Coded(
                "defrag-keys-unread", "Patroni's keys cannot be read ({doubt})", doubt=doubt
            )
            return [RefusalReason(cause, _FOLLOW_STATUS, exposed, Harm.LOSS)]
        case dangers.FailingLogins() | dangers.SilentServers():
            return [_describe_login(each, view) for each in danger.patronis]
        case dangers.Outage(exposed):
            cause = Coded(
                "defrag-without-spare-voter",
                "etcd has no voter to spare, so Patroni in {scopes} would be cut off meanwhile",
                scopes=join_words(each.name for each in exposed),
            )
            fix = by_hand(Action.OTHER, "grow the cluster to three voters")
            return [RefusalReason(cause, fix, exposed, Harm.BRIEF_GAP)]
        case dangers.VisibleLearner(exposed, learner):
            cause = Coded(
                "defrag-beside-visible-learner",
                "Patroni may then pick the learner {name}. {consequence}",
                name=learner.name,
                consequence=learners.CONSEQUENCE,
            )
            return [RefusalReason(cause, _FOLLOW_STATUS, exposed, Harm.OPEN_GAP)]
        case dangers.LastVoter(exposed, step, patronis):
            causes = reachability_problems.describe_all(patronis)
            cause = Coded("defrag-of-only-reached-voter", "{causes}", causes=causes)
            fix = reachability_problems.advise_all(patronis)
            return [RefusalReason(cause, fix, exposed, step.change.harm)]


def _describe_login(patroni: Patroni, view: LoginsView) -> RefusalReason:
    """Return why a Patroni in `hosts` may be unable to log in again."""
    who, trial = _name(patroni), patroni.trial
    silent = silent_servers(patroni.scope, patroni.member, view)
    if trial and trial.login.is_rejected:
        cause = f"etcd rejects the login of {who} ({trial.login.error})"
        fix = Remedy(
            "run {up}, which delivers the login and reloads Patroni, or says why it cannot", up=UP
        )
    elif trial and not trial.login.error:
        cause = f"{who} was not seen to load its current files, so it may have another login"
        restart = f"restart Patroni on {trial.address} in a pause ({BEFORE_RESTART})"
        fix = by_hand(Action.OTHER, restart)
    elif not (trial or silent):
        cause = f"no server in `hosts` runs {who}"
        address = unlisted_address(patroni.scope, patroni.member, view)
        fix = reachability_problems.advise_on_unlisted_primary(address)
    else:
        errors = [trial.login.error] if trial else [f"{at}: " + error for at, error in silent]
        cause = Text(
            "the login of {who} could not be tried ({errors})", who=who, errors=join("; ", errors)
        )
        fix = _FOLLOW_STATUS
    text = Coded("defrag-login-unsafe", "it may restart for that, and {cause}", cause=cause)
    return RefusalReason(text, fix, [patroni.scope], Harm.LOSS)


def _name(patroni: Patroni) -> str:
    role = "primary" if patroni.member.name == patroni.scope.leader else "replica"
    return f"the {role} {patroni.member.name} of {patroni.scope.name}"
