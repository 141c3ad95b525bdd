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
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.findings.postgres import cures
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import PostgresView, is_plain
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words, some_of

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
TWO_PRIMARIES = FindingType(
    "scope-two-primaries",
    Section.POSTGRES,
    "Several members report that they run as the primary.",
    urgency=Urgency.SPLIT_BRAIN,
)
PAUSED = FindingType(
    "scope-paused",
    Section.POSTGRES,
    "Patroni does no failover.",
    severity=Severity.NOTE,
)
NO_FAILOVER = FindingType(
    "scope-no-failover",
    Section.POSTGRES,
    "By their last reports, no replica streams and could take over from the primary.",
    severity=Severity.NOTE,
)

CUT_OFF = frozenset({SILENT, NO_MEMBERS, LEADER_SILENT})
"""The findings that mean that Patroni does not reach etcd, so its keys may be outdated."""


def leader_findings(scope: Scope, view: PostgresView) -> Iterator[StatusFinding]:
    """Report why a scope has no working primary, or more than one, and note a pause."""
    primaries = [
        each.name
        for each in scope.servers
        if each.is_primary and each.is_running and not scope.is_silent(each)
    ]
    if primaries[1:]:
        choose = f"choose the primary of {scope.name}, and stop PostgreSQL on the other at once"
        problem = f"{join_words(primaries)} each run as the primary"
        known = [each for each in scope.servers if each.name in primaries and each.position]
        problem += f" ({join_words(map(cures.describe_position, known))})" if known else ""
        remedy = by_hand(Action.DECIDE, choose)
        yield StatusFinding(TWO_PRIMARIES, problem, remedy, scope.name, is_critical=True)
    if outage := _find_outage(scope, view):
        yield _report_outage(*outage, scope, view)
    has_leader = bool(scope.leader) and not outage
    if scope.has_pause:
        problem = "it is paused, so Patroni neither demotes nor promotes a server"
        # Without a leader, the finding on the outage says how to go on.
        remedy = _advise_resume(scope, view) if has_leader else NO_REMEDY
        yield StatusFinding(PAUSED, problem, remedy, scope.name, note=True)
    elif has_leader and (obstacles := _failover_obstacles(scope)):
        problem = f"no replica could take over without a loss: {some_of(obstacles)}"
        look = by_hand(Action.LOOK, "if this note stays, read the logs of PostgreSQL there")
        yield StatusFinding(NO_FAILOVER, problem, look, scope.name, note=True)


def _advise_resume(scope: Scope, view: PostgresView) -> Remedy:
    servers = ScopeServers(scope, view)
    on_disk = {name: program.timeline for name, (_, program) in servers.patronis.items()}
    if scope.may_have_stale_leader(on_disk):
        return by_hand(
            Action.DECIDE,
            f"do not resume yet: {scope.leader} may be a stale primary, and a resume would discard"
            " the commits of its successor. Run `pg_controldata DATA_DIR` on every server; if one"
            f" has a higher timeline in any line, stop PostgreSQL on {scope.leader}, keep a copy of"
            " its data for its own latest commits, and start PostgreSQL on that other server."
            " Resume only if none has",
        )
    if steps := cures.end_pause(servers):
        return Remedy("once the pause is no longer needed, {steps}", steps=steps)
    # Advise a check before the resume. If Patroni resumes while the primary is cut off, a replica
    # promotes itself to a second primary. The key of a dead leader stays listed for one `ttl`.
    resume = "once `patronictl list` shows every member and the Leader, and still does"
    resume += f" {scope.ttl} s later, "
    return by_hand(Action.DECIDE, resume + view.advise_patronictl(scope, "patronictl resume"))


def _failover_obstacles(scope: Scope) -> list[str]:
    """Return why each replica could not take over; empty if one could, or if there is none."""
    obstacles = [
        f"{each.name} does not stream"
        if each.is_streaming is False or not each.is_running
        else cures.takeover_obstacle(each, scope)
        for each in scope.servers
        if each.name != scope.leader and not each.is_primary
    ]
    return obstacles if all(obstacles) else []


def is_cut_off(scope: Scope, view: PostgresView) -> bool:
    """Return whether Patroni does not reach etcd. A scope without keys counts as cut off."""
    outage = _find_outage(scope, view)
    return outage is not None and outage[0] in CUT_OFF


def has_no_client(scope: Scope, view: PostgresView) -> bool:
    """Return whether the roles let no client write the scope's keys.

    The roles are checked because etcd does not log a denied read.
    """
    return bool(view.observation.status.rbac) and not view.access.writers(scope.prefix)


def _report_outage(
    kind: FindingType, problem: str, scope: Scope, view: PostgresView
) -> StatusFinding:
    cure = _find_cure(kind, scope, view) or cures.Cure(_advise_without_cure(kind, scope, view))
    alternative = cure.alternative
    running = [at for at, each in view.running_patronis if each.prefix == scope.prefix]
    if kind is NO_MEMBERS and running:
        problem += f", although Patroni runs on {some_of(running)}"
    elif kind is NO_MEMBERS:
        alternative = alternative or _advise_on_retirement(scope, view)
    if cure.cause:
        problem += f"; {cure.cause}"
    return StatusFinding(kind, problem, cure.remedy, scope.name, alternative=alternative)


def _advise_without_cure(kind: FindingType, scope: Scope, view: PostgresView) -> Remedy:
    look = by_hand(Action.LOOK, _where_to_look(kind, scope, view))
    if kind not in CUT_OFF:
        return look
    if has_no_client(scope, view):
        return _advise_on_prefix(scope, view)
    revive = Manual(Action.LOOK, database_servers.IF_SILENT)
    return Remedy("{look}; {revive}", look=look, revive=revive)


def _find_cure(kind: FindingType, scope: Scope, view: PostgresView) -> cures.Cure | None:
    """Return the cure that the keys and the servers show, unless etcd would not store its keys."""
    if view.etcd.raised or (kind in CUT_OFF and has_no_client(scope, view)):
        return None
    if kind in {SILENT, NO_MEMBERS}:
        return cures.cure_silence(ScopeServers(scope, view))
    has_database = kind is NO_LEADER and scope.system_id
    return cures.cure_no_leader(ScopeServers(scope, view)) if has_database else None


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


def _find_outage(scope: Scope, view: PostgresView) -> tuple[FindingType, str] | None:
    leader = scope.leading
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
    if scope.prefix in view.reading.blocked:
        return None  # `block_findings` explains why there is no leader.
    if not scope.leader:
        return NO_LEADER, "it has no leader" + ("" if scope.system_id else " and no database yet")
    if leader is None or scope.is_silent(leader):
        return LEADER_SILENT, f"its leader {scope.leader} is silent"
    if ScopeServers(scope, view).is_stopped(leader):
        return LEADER_SILENT, f"Patroni is stopped on its leader {leader.name}"
    if leader.is_running and (leader.is_primary or scope.is_standby):
        return None
    state = "not the primary" if leader.is_running else f"not running ({leader.state or 'unknown'})"
    return LEADER_DOWN, f"PostgreSQL on its leader {leader.name} is {state}"


def _where_to_look(kind: FindingType, scope: Scope, view: PostgresView) -> str:
    verb = "start Patroni if it is stopped, and read" if kind in CUT_OFF else "read"
    if kind is NO_MEMBERS:
        verb = "start Patroni if it is stopped and the scope was not renamed or retired, and read"
    look = f"on the servers of {scope.name}, {verb} {database_servers.LOG}"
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
