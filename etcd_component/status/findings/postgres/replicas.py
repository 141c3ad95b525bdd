"""Findings on the other servers of a scope that has a working leader."""

from collections.abc import Iterator

from etcd_component.advice.database_servers import LOG
from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Step, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Urgency
from etcd_component.shared.patroni.scope import Scope, Server
from etcd_component.shared.values.sizes import format_size
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import steps
from etcd_component.status.findings.postgres.gate import find_contradictions, find_proof
from etcd_component.status.findings.postgres.leaders import find_working_leader
from etcd_component.status.findings.postgres.pauses import resume_without_absent
from etcd_component.status.findings.postgres.servers import ScopeServers, describe_absence
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

ABSENT = FindingType(
    "scope-server-absent",
    Section.POSTGRES,
    "A server of the scope is silent, or its Patroni is stopped. A reboot looks like this for a"
    " moment.",
    urgency=Urgency.UNEXPLAINED_OUTAGE,
)
NOT_STREAMING = FindingType(
    "scope-not-streaming",
    Section.POSTGRES,
    "A member's PostgreSQL does not stream. A start or a switchover looks like this for a moment.",
    urgency=Urgency.UNEXPLAINED_OUTAGE,
)
NO_FAILOVER = FindingType(
    "scope-no-failover",
    Section.POSTGRES,
    "By their last reports, no streaming replica could take over from the primary.",
    severity=Severity.NOTE,
)


def replica_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report the servers that are missing or do not stream, and note that none could take over."""
    scope, leader = servers.scope, find_working_leader(servers)
    if not leader:
        return
    others = [each for each in servers.all if not (each.led_last or each.runs_as_primary)]
    missing = [each for each in others if _is_missing(each, servers)]
    # A start of etcd renews the key of a leader whose machine is off.
    if leader.answers is False and not servers.view.has_served_for(scope.ttl):
        missing.insert(0, leader)
    if missing:
        yield _report_missing(missing, leader, servers)
    if idle := [each for each in others if _is_idle(each)]:
        yield _report_idle(idle, scope)
    keys = (each.live_key for each in others if each.streams)
    obstacles = [_find_takeover_obstacle(each, scope) for each in keys if each]
    if obstacles and all(obstacles) and not scope.has_pause:
        problem = f"no replica could take over without a loss: {some_of(obstacles)}"
        look = by_hand(Action.LOOK, "if this note stays, read the logs of PostgreSQL there")
        yield StatusFinding(NO_FAILOVER, problem, look, scope.name, note=True)


def _is_idle(server: DatabaseServer) -> bool:
    """Return whether a member neither streams, nor runs on the archive as it is meant to."""
    key = server.live_key
    return key is not None and not (server.streams or (key.uses_archive and key.is_running))


def _is_missing(server: DatabaseServer, servers: ScopeServers) -> bool:
    """Return whether a server lacks a live key that it should have."""
    if server.live_key:
        return False
    if any(each.name == server.name for each in servers.scope.servers):
        return True  # Its key is about to expire.
    if server.answers is None:
        return not servers.has_hosts  # A former member that `hosts` lacks was retired.
    if server.program:
        return server.is_stopped  # `absence_findings` reports a Patroni that runs.
    # The server may belong to another scope of its client.
    scopes = servers.view.reading.scopes
    keys = (each for scope in scopes for each in scope.servers if not scope.is_silent(each))
    return not (servers.is_shared and any(server.address in each.hosts for each in keys))


def _report_missing(
    missing: list[DatabaseServer], leader: DatabaseServer, servers: ScopeServers
) -> StatusFinding:
    scope = servers.scope
    names = some_of(each.label for each in missing)
    look = Manual(Action.LOOK, f"bring back Patroni on {names}; read {LOG}")
    starts = steps.bring_back(missing)
    remedy = steps.take((_confirm_leader(servers, leader) or starts) if starts else [look])
    # Patroni would rewind the server to a stale leader, and under an alarm it cannot write its key.
    is_stale = find_contradictions(servers, leader)
    return StatusFinding(
        ABSENT,
        some_of(map(describe_absence, missing)),
        NO_REMEDY if is_stale or servers.view.etcd.raised else remedy,
        scope.name,
        alternative=resume_without_absent(servers, leader),
    )


def _confirm_leader(servers: ScopeServers, leader: DatabaseServer) -> list[Step]:
    """Return what must precede the start of another server; empty if the leader is certain.

    The leader's key outlives its machine, and the started server could then win the election.
    """
    if servers.scope.has_pause:
        return []
    if step := steps.boot(leader) or steps.make_inspectable(leader):
        return [step]
    return [steps.wait(servers.scope.ttl)] if find_proof(servers, leader).is_early else []


def _report_idle(idle: list[DatabaseServer], scope: Scope) -> StatusFinding:
    names = some_of(each.label for each in idle)
    problem = f"PostgreSQL does not stream on {names}"
    if scope.has_pause:
        problem += ", and a paused Patroni neither starts nor rewinds it"
    words = "if {name} still does not stream after {ttl} s, read {log}"
    looks = (
        Manual(Action.LOOK, words.format(name=e.label, ttl=scope.ttl, log=LOG), server=e.address)
        for e in idle
    )
    remedy = NO_REMEDY if scope.has_pause else steps.take(looks)  # The pause's note has the resume.
    return StatusFinding(NOT_STREAMING, problem, remedy, scope.name)


def _find_takeover_obstacle(member: Server, scope: Scope) -> str:
    """Return the setting that keeps Patroni from promoting a replica; empty if none does."""
    if member.is_barred:
        return f"{member.name} has the tag `nofailover`"
    if member.position and (lag := scope.position - member.position) > scope.maximum_lag:
        return f"{member.name} lags by {format_size(lag)}, beyond `maximum_lag_on_failover`"
    return "" if scope.is_in_sync(member) else f"{member.name} is no synchronous standby"
