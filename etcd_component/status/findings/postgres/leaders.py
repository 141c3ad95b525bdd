"""Findings on scopes whose keys show no working primary."""

from collections.abc import Iterator

from etcd_component.advice import database_servers
from etcd_component.advice.clients import FIXED_PATRONI
from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import lists_members_without_login
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Trait,
    Urgency,
)
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import cures
from etcd_component.status.findings.postgres.gate import find_proof
from etcd_component.status.findings.postgres.measures import Cure
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.starting_over import advise_on_starting_over
from etcd_component.status.findings.postgres.view import PostgresView, is_plain
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

SILENT = FindingType(
    "scope-silent",
    Section.POSTGRES,
    "All members have missed the renewal of their keys, which have not expired yet.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
)
NO_MEMBERS = FindingType(
    "scope-no-members",
    Section.POSTGRES,
    "The keys of all members have expired. A retired scope looks the same.",
    traits=Trait.OUTAGE,
    urgency=Urgency.UNEXPLAINED_OUTAGE,
)
NO_LEADER = FindingType(
    "scope-no-leader",
    Section.POSTGRES,
    "Members renew their keys, but none is the leader. A failover looks like this for a moment.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
)
LEADER_SILENT = FindingType(
    "scope-leader-silent",
    Section.POSTGRES,
    "The leader's Patroni is stopped, or has missed its renewal while another member has not.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
)
LEADER_DOWN = FindingType(
    "scope-leader-down",
    Section.POSTGRES,
    "The leader's PostgreSQL does not run, or runs as a replica outside a standby cluster.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
)

CUT_OFF = frozenset({SILENT, NO_MEMBERS, LEADER_SILENT})
"""The findings that mean that Patroni does not reach etcd, so its keys may be outdated."""


def outage_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report why a scope has no working primary."""
    if outage := _find_outage(servers):
        yield _report_outage(*outage, servers)


def find_working_leader(servers: ScopeServers) -> DatabaseServer | None:
    """Return the leader if it renews its key, and runs as the primary or as a standby leader."""
    return servers.last if servers.scope.leader and not _find_outage(servers) else None


def may_have_primary(servers: ScopeServers) -> bool:
    """Return whether a primary may run, although the scope has no working leader."""
    scope = servers.scope
    if any(each.runs_as_primary for each in servers.all if each.is_stopped):
        return True
    if scope.has_pause and not _is_down_in_pause(servers):
        return True
    # The keys of a blocked scope may lack the configuration, and so do not show the failsafe mode.
    return is_cut_off(servers) and (scope.is_failsafe or servers.is_blocked)


def _is_down_in_pause(servers: ScopeServers) -> bool:
    """Return whether the members show that no primary runs, although the pause would keep one."""
    if not servers.present or any(each.runs_as_primary for each in servers.all):
        return False
    former = [each for each in servers.present if each.is_standby is False]
    if any(each.led_last for each in former):
        return True
    return not servers.absent and (servers.has_hosts or bool(former))


def is_cut_off(servers: ScopeServers) -> bool:
    """Return whether Patroni does not reach etcd. A scope without keys counts as cut off."""
    outage = _find_outage(servers)
    return outage is not None and outage[0] in CUT_OFF


def has_no_client(scope: Scope, view: PostgresView) -> bool:
    """Return whether the roles let no client write the scope's keys.

    The roles are checked because etcd does not log a denied read.
    """
    return bool(view.observation.status.rbac) and not view.access.writers(scope.prefix)


def _report_outage(kind: FindingType, problem: str, servers: ScopeServers) -> StatusFinding:
    scope, view = servers.scope, servers.view
    cure = _find_cure(kind, servers) or Cure(NO_REMEDY)
    remedy = cure.remedy or _advise_without_cure(kind, servers)
    alternative = cure.alternative or advise_on_starting_over(servers)
    running = [at for at, each in view.running_patronis if each.prefix == scope.prefix]
    if kind is NO_MEMBERS and running:
        problem += f", although Patroni runs on {some_of(running)}"
    elif kind is NO_MEMBERS and not any(each.runs_as_primary for each in servers.all):
        alternative = alternative or _advise_on_retirement(scope, view)
    if cure.cause:
        problem += f"; {cure.cause}"
    return StatusFinding(kind, problem, remedy, scope.name, alternative=alternative)


def _advise_without_cure(kind: FindingType, servers: ScopeServers) -> Remedy:
    scope, view = servers.scope, servers.view
    look = by_hand(Action.LOOK, _where_to_look(kind, servers))
    if kind not in CUT_OFF:
        return look
    if has_no_client(scope, view):
        return _advise_on_prefix(scope, view)
    revive = Manual(Action.LOOK, database_servers.IF_SILENT)
    return Remedy("{look}; {revive}", look=look, revive=revive)


def _find_cure(kind: FindingType, servers: ScopeServers) -> Cure | None:
    """Return the cure that the keys and the servers show, unless etcd would not store its keys."""
    scope, view = servers.scope, servers.view
    if view.etcd.raised or (kind in CUT_OFF and has_no_client(scope, view)):
        return None
    return cures.find_cure(servers) if scope.system_id or kind in CUT_OFF else None


def _advise_on_prefix(scope: Scope, view: PostgresView) -> Remedy:
    """Advise correcting the client's prefix.

    Starting Patroni is not advised, because the keys may be left over from a scope that was
    renamed.
    """
    words = Text(
        "if {prefix} is still in use, correct the `prefix` of its client and run {pulumi:up}; if it"
        " was renamed, leave it stopped",
        prefix=printable(view.needed_prefix(scope)),
    )
    return by_hand(Action.DECIDE, words)


def _find_outage(servers: ScopeServers) -> tuple[FindingType, str] | None:
    scope, view = servers.scope, servers.view
    is_locked = has_no_client(scope, view)
    rights = ", and no client has the right to its keys" if is_locked else ""
    if is_locked and view.unused_prefixes:
        needed, unused = printable(view.needed_prefix(scope)), some_of(view.unused_prefixes)
        rights += f" (it needs the prefix {needed}, but a client has {unused})"
    if not scope.servers:
        return NO_MEMBERS, f"it has no leader, as all members have gone silent{rights}"
    if not scope.is_live:
        seconds = min(each.lease_age or 0 for each in scope.servers)
        return SILENT, f"all members have been silent for {seconds} s{rights}"
    if servers.is_blocked:
        return None  # `block_findings` explains why there is no leader.
    if not scope.leader:
        return NO_LEADER, "it has no leader" + ("" if scope.system_id else " and no database yet")
    return _find_leaders_outage(scope, servers.last)


def _find_leaders_outage(
    scope: Scope, server: DatabaseServer | None
) -> tuple[FindingType, str] | None:
    if not (server and (leader := server.member)):
        return LEADER_SILENT, f"its leader {scope.leader} is silent"
    if server.is_stopped:
        return LEADER_SILENT, f"Patroni is stopped on its leader {leader.name}"
    if server.has_just_stopped:
        return LEADER_DOWN, f"no PostgreSQL runs on its leader {leader.name}"
    if leader.is_running and (leader.is_primary or scope.is_standby):
        return None
    state = "not the primary" if leader.is_running else f"not running ({leader.state or 'unknown'})"
    return LEADER_DOWN, f"PostgreSQL on its leader {leader.name} is {state}"


def _advise_start(servers: ScopeServers) -> str:
    """Return how to start Patroni on uninspected servers so that no lagging replica wins."""
    scope, last = servers.scope, servers.last
    if scope.has_pause or servers.is_blocked:
        return "start it"
    if last and find_proof(servers, last).holds:
        return f"start it on {last.name}, and on the others only once that leads"
    if scope.is_paused is None:
        return "start it on the last primary, and on the others only once that leads"
    pause = servers.view.advise_patronictl(scope, "patronictl edit-config --force -s pause=true")
    return f"first {pause}, so that no lagging replica wins, then start it, and ask again"


def _where_to_look(kind: FindingType, servers: ScopeServers) -> str:
    scope, view = servers.scope, servers.view
    look = f"on the servers of {scope.name}, read {database_servers.LOG}"
    if kind in CUT_OFF:
        is_used = " and the scope was not renamed or retired" if kind is NO_MEMBERS else ""
        look += f". If Patroni is stopped{is_used}, {_advise_start(servers)}"
    # Mention that Patroni may be too old, because nothing else would show it: its version is
    # unknown once the member keys have expired, and etcd does not log this cause.
    versions = filter(None, (row.observed.version for row in view.etcd.rows))
    is_strict = view.observation.status.rbac and not all(map(lists_members_without_login, versions))
    if kind is NO_MEMBERS and is_strict:
        return f"{look}. An old Patroni fails with this etcd: use {FIXED_PATRONI}"
    return look


def _advise_on_retirement(scope: Scope, view: PostgresView) -> Remedy:
    """Return the advice for deleting the keys of a retired scope.

    It prefers etcdctl, because `patronictl remove` needs a server and a login that may be gone.
    """
    if not is_plain(scope.prefix):
        advice = "only if the scope is retired for good, delete it with `patronictl remove`"
        return by_hand(Action.DECIDE, advice)
    # If other scopes are below the prefix, delete only the `initialize` key, so that their keys
    # stay. That key holds the system ID, without which the status does not list this scope.
    is_shared = sum(each.prefix.startswith(scope.prefix) for each in view.reading.scopes) > 1
    keys = f"{scope.prefix}initialize" if is_shared else f"--prefix {scope.prefix}"
    delete = view.command(f"etcdctl del {keys}")
    return Remedy("only if the scope is retired for good, run {delete}", delete=delete)
