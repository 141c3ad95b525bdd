"""The way out for a scope whose members are all empty, and may not create a database.

It is never the Fix: if the scope has a database after all, an empty server would take it over, and
the true primary would shut down.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import NO_REMEDY, Action, Remedy, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import is_plain
from etcd_component.status.results import StatusFinding

MAY_BE_NEW = FindingType(
    "scope-may-be-new",
    Section.POSTGRES,
    "A restore keeps empty servers from creating a database, and no key shows that the scope has"
    " one. A scope whose servers with data are all down or cut off looks the same.",
    severity=Severity.NOTE,
)


def new_scope_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Note how to let a blocked scope create its database, unless a key shows that it has one."""
    scope = servers.scope
    had_leader = scope.system_id or scope.roster or scope.is_paused is not None
    if servers.is_blocked and not had_leader and _are_empty(servers):
        problem = "if it is a new scope, the restore keeps Patroni from creating its database"
        yield StatusFinding(MAY_BE_NEW, problem, _forget_database(servers), scope.name, note=True)


def advise_on_starting_over(servers: ScopeServers) -> Remedy:
    """Return the alternative for empty members that wait for a database which etcd remembers."""
    scope = servers.scope
    is_waiting = scope.system_id and scope.servers and _are_empty(servers)
    return _forget_database(servers) if is_waiting else NO_REMEDY


def _are_empty(servers: ScopeServers) -> bool:
    # An empty server has another state while it runs `initdb`.
    members = servers.scope.servers
    are_idle = all(not each.has_data and each.state == "stopped" for each in members)
    return are_idle and not any(each.timeline for each in servers.with_data)


def _forget_database(servers: ScopeServers) -> Remedy:
    prefix = servers.scope.prefix
    condition = "only if no server has its data, not even one that is down"
    if not is_plain(prefix):
        return by_hand(Action.DECIDE, f"{condition}, delete its key `initialize`")
    delete = servers.view.command(f"etcdctl del {prefix}initialize")
    then = ", and resume Patroni" if servers.scope.has_pause else ""
    return Remedy("{condition}, run {delete}{then}", condition=condition, delete=delete, then=then)
