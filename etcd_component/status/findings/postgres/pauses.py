"""The note on a paused scope, with the way to end the pause once it has a working leader."""

from collections.abc import Iterator

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Remedy, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import steps
from etcd_component.status.findings.postgres.gate import (
    find_contradictions,
    find_proof,
    find_rivals,
)
from etcd_component.status.findings.postgres.leaders import find_working_leader
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

PAUSED = FindingType(
    "scope-paused",
    Section.POSTGRES,
    "Patroni does no failover.",
    severity=Severity.NOTE,
)


def pause_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Note a pause. Without a working leader, the finding on the outage says how to go on."""
    if servers.scope.has_pause:
        leader = find_working_leader(servers)
        problem = "it is paused, so Patroni neither demotes nor promotes a server"
        remedy = _advise_resume(servers, leader) if leader else NO_REMEDY
        yield StatusFinding(PAUSED, problem, remedy, servers.scope.name, note=True)


def resume_without_absent(servers: ScopeServers, leader: DatabaseServer) -> Remedy:
    """Return the resume that is left if the absent servers cannot return."""
    command = _find_resume(servers, leader) if servers.may_all_absent_be_gone else None
    if not command:
        return NO_REMEDY
    return Remedy("if that is impossible, {resume}", resume=steps.take([command]))


def _advise_resume(servers: ScopeServers, leader: DatabaseServer) -> Remedy:
    scope = servers.scope
    if command := _find_resume(servers, leader):
        if steps.bring_back(each for each in servers.absent if not each.live_key):
            return NO_REMEDY  # Those come back first, because one may have later commits.
        return Remedy("once the pause is no longer needed, {steps}", steps=steps.take([command]))
    if find_contradictions(servers, leader) or any(
        e.runs_as_primary for e in servers.all if e != leader
    ):
        return NO_REMEDY  # The finding on the stale leader or the second primary comes first.
    if rivals := [*find_rivals(servers, leader)]:
        return by_hand(
            Action.DECIDE,
            f"do not resume yet: {leader.name} may be a stale primary ({some_of(rivals)}). To find"
            f" out, {steps.LIST_TIMELINES}. Resume only if no server has a later one, and"
            f" PostgreSQL runs on {leader.name} alone as a primary",
        )
    # Advise a check before the resume. If Patroni resumes while the primary is cut off, a replica
    # promotes itself to a second primary. The key of a dead leader stays listed for one `ttl`.
    resume = "once `patronictl list` shows every member and the Leader, and still does"
    resume += f" {scope.ttl} s later, "
    return by_hand(
        Action.DECIDE, resume + servers.view.advise_patronictl(scope, "patronictl resume")
    )


def _find_resume(servers: ScopeServers, leader: DatabaseServer) -> Command | None:
    """Return the resume if the leader has proof, works, and can count on etcd."""
    if servers.view.etcd.exit or not (leader.place and find_proof(servers, leader).holds):
        return None
    return steps.resume(servers, leader)
