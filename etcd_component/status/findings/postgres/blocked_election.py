"""The findings on a scope whose election a restore blocks."""

from collections.abc import Iterator

from etcd_component.advice.database_servers import FIND_CONFIGURATION
from etcd_component.advice.remedy import NO_REMEDY, Action, Remedy, by_hand
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.patroni.election_block import HOW_TO_END
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.findings.postgres import cures
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import PostgresView, is_plain
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words, some_of

ELECTION_BLOCKED = FindingType(
    "scope-election-held",
    Section.POSTGRES,
    "A restore lacked the scope's current keys, so no replica promotes itself. It is a note if the"
    " scope has no other key, not even `initialize`.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
    severity=Severity.EITHER,
)
MAY_BE_NEW = FindingType(
    "scope-may-be-new",
    Section.POSTGRES,
    "A restore keeps empty servers from creating a database, and no key shows that the scope has"
    " one. A scope whose servers with data are all down or cut off looks the same.",
    severity=Severity.NOTE,
)


def block_findings(scope: Scope, view: PostgresView) -> Iterator[StatusFinding]:
    """Report a blocked election, with the position of each member and the way to end it."""
    if scope.prefix not in view.reading.blocked:
        return
    servers = ScopeServers(scope, view)
    cure = cures.Cure(NO_REMEDY) if view.etcd.raised else cures.cure_block(servers)
    cure = cure or _explain_choice(servers)
    sentences = (
        "its election is blocked since a restore, so that no lagging replica becomes the primary",
        "Meanwhile `/replica?lag=` answers 503, so a load balancer may drop all replicas",
        join_words(map(cures.describe_position, servers.members)),
        cure.cause and f"No leader is named yet: {cure.cause}",
    )
    yield StatusFinding(
        ELECTION_BLOCKED,
        ". ".join(filter(None, sentences)),
        cure.remedy,
        scope.name,
        note=scope.prefix in view.unused_prefixes,
        alternative=cure.alternative,
    )


def _explain_choice(servers: ScopeServers) -> cures.Cure:
    """Leave the choice to the reader, who alone knows all servers."""
    scope, view = servers.scope, servers.view
    cause = some_of(each.reason for each in servers.absent)
    cause = cause or "without a look at `hosts`, whether a server is missing is unknown"
    is_group = view.needed_prefix(scope) != scope.prefix
    steps = HOW_TO_END.format(group=f" --group {scope.prefix.split('/')[-2]}" if is_group else "")
    prepare = f"on a database server, begin as root with `{FIND_CONFIGURATION}`"
    return cures.Cure(by_hand(Action.DECIDE, f"{prepare}; then {steps}"), cause)


def new_scope_findings(scope: Scope, view: PostgresView) -> Iterator[StatusFinding]:
    """Note how to let a blocked scope create its database, unless a key shows that it has one.

    This is never the fix of the block: if the scope has a database after all, an empty server would
    take it over, and the true primary would shut down.
    """
    # An empty server has another state while it runs `initdb`.
    are_empty = all(
        each.role == "uninitialized" and each.state == "stopped" for each in scope.servers
    )
    had_leader = scope.system_id or scope.roster or scope.is_paused is not None
    if scope.prefix not in view.reading.blocked or had_leader or not are_empty:
        return
    condition = "only if no server has its data, not even one that is down"
    remedy = by_hand(Action.DECIDE, f"{condition}, delete its key `initialize`")
    if is_plain(scope.prefix):
        delete = view.command(f"etcdctl del {scope.prefix}initialize")
        remedy = Remedy("{condition}, run {delete}", condition=condition, delete=delete)
    problem = "if it is a new scope, the restore keeps Patroni from creating its database"
    yield StatusFinding(MAY_BE_NEW, problem, remedy, scope.name, note=True)
