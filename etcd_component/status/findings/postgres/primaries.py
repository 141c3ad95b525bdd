"""Findings on a primary whose commits are in danger, or cannot return."""

from collections.abc import Iterator

from etcd_component.advice.database_servers import LOG
from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Urgency
from etcd_component.shared.patroni.scope import slot_name
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import steps
from etcd_component.status.findings.postgres.cures import advise_on_stale_primary
from etcd_component.status.findings.postgres.gate import find_contradictions
from etcd_component.status.findings.postgres.leaders import find_working_leader
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words, some_of

TWO_PRIMARIES = FindingType(
    "scope-two-primaries",
    Section.POSTGRES,
    "PostgreSQL runs as a primary on several servers, with or without Patroni.",
    urgency=Urgency.SPLIT_BRAIN,
)
STALE_LEADER = FindingType(
    "scope-leader-stale",
    Section.POSTGRES,
    "Another server, or the key `history`, shows later commits than the leader has.",
    urgency=Urgency.SPLIT_BRAIN,
)
NO_POSITION = FindingType(
    "scope-leader-no-position",
    Section.POSTGRES,
    "The leader's Patroni cannot query its PostgreSQL, as when the disk is full.",
    urgency=Urgency.OUTAGE,
)
NO_STANDBY = FindingType(
    "scope-no-standby",
    Section.POSTGRES,
    "Commits wait for a synchronous standby, and too few of those stream.",
    # The finding on the missing standby has the steps, so it comes first.
    urgency=Urgency.OTHER,
)


def primary_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report a second primary, and a leader that is stale or whose commits cannot return."""
    scope, leader = servers.scope, find_working_leader(servers)
    primaries = [
        each
        for each in servers.all
        if each.runs_as_primary or (scope.is_standby and each == leader)
    ]
    if primaries[1:]:
        problem = f"{join_words(each.label for each in primaries)} each run as the primary"
        remedy = _advise_on_primaries(servers, leader, primaries)
        yield StatusFinding(TWO_PRIMARIES, problem, remedy, scope.name, is_critical=True)
    elif leader and leader.runs_as_primary and (signs := find_contradictions(servers, leader)):
        remedy = advise_on_stale_primary(servers, leader)
        yield StatusFinding(STALE_LEADER, some_of(signs), remedy, scope.name, is_critical=True)
    if leader and scope.leading and not scope.leading.position:
        problem = f"its leader {leader.name} reports no position, so commits may not return"
        words = f"on {leader.name}, check the free space of PostgreSQL's disks, and read {LOG}"
        remedy = steps.take([Manual(Action.LOOK, words, server=leader.address)])
        yield StatusFinding(NO_POSITION, problem, remedy, scope.name, is_critical=True)
    if leader and _lacks_standby(servers):
        problem = "no commit returns, because too few synchronous standbys stream"
        remedy = _advise_on_standbys(servers, leader)
        yield StatusFinding(NO_STANDBY, problem, remedy, scope.name, is_critical=True)


def _advise_on_primaries(
    servers: ScopeServers, leader: DatabaseServer | None, primaries: list[DatabaseServer]
) -> Remedy:
    others = [each for each in primaries if each != leader]
    stops = [*map(steps.stop_postgresql, others)]
    is_latest = leader is not None and not find_contradictions(servers, leader)
    if (
        leader
        and is_latest
        and all(stops)
        and all(0 < e.timeline < leader.timeline for e in others)
    ):
        names = join_words(each.label for each in others)
        copy = f"keep a copy of the data on {names}: Patroni will discard its latest commits"
        return steps.take([*stops, Manual(Action.DECIDE, copy)])
    choose = f"choose the primary of {servers.scope.name}, and stop PostgreSQL on the other at once"
    return by_hand(Action.DECIDE, choose)


def _advise_on_standbys(servers: ScopeServers, leader: DatabaseServer) -> Remedy:
    if not servers.scope.has_pause:
        return by_hand(Action.LOOK, f"get a standby to stream; on its server, read {LOG}")
    # Without these steps, the resume in the note on the pause starts and rewinds the standbys.
    is_stale = find_contradictions(servers, leader)
    stopped = (e for e in servers.present if e.is_standby and servers.is_left_stopped(e))
    return NO_REMEDY if is_stale else steps.take(steps.restart(servers, each) for each in stopped)


def _lacks_standby(servers: ScopeServers) -> bool:
    """Return whether commits need more standbys than may stream."""
    scope = servers.scope
    named = set(scope.commit_standbys)
    names = {slot_name(each.name) for each in servers.all}
    if "" not in names and not named <= names | scope.known:
        return False  # The name may be that of another program, which the keys do not show.
    streaming = {slot_name(each.name) for each in servers.all if _may_stream(each)}
    return len(streaming & named if named else streaming) < scope.standbys_per_commit


def _may_stream(server: DatabaseServer) -> bool:
    """Return whether it streams, or is a standby that runs on while its Patroni is stopped."""
    has_postmaster = bool(server.program and server.program.has_postmaster)
    return server.streams or (server.is_stopped and has_postmaster and bool(server.is_standby))
