"""The findings on a scope whose election a restore blocks."""

from collections.abc import Iterator

from etcd_component.advice.database_servers import FIND_CONFIGURATION
from etcd_component.advice.remedy import NO_REMEDY, Action, by_hand
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.patroni.election_block import HOW_TO_END
from etcd_component.status.findings.postgres import cures
from etcd_component.status.findings.postgres.gate import NO_HOSTS
from etcd_component.status.findings.postgres.measures import Cure
from etcd_component.status.findings.postgres.servers import ScopeServers, describe_absence
from etcd_component.status.findings.postgres.starting_over import advise_on_starting_over
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

ELECTION_BLOCKED = FindingType(
    "scope-election-held",
    Section.POSTGRES,
    "A restore lacked the scope's current keys, so no replica promotes itself. It is a note if the"
    " scope has no other key, not even `initialize`.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
    severity=Severity.EITHER,
)


def block_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report a blocked election, with the way to end it."""
    scope, view = servers.scope, servers.view
    if not servers.is_blocked:
        return
    cure = Cure(NO_REMEDY) if view.etcd.raised else cures.find_cure(servers)
    cure = cure or _explain_choice(servers)
    sentences = (
        "its election is blocked since a restore, so that no lagging replica becomes the primary",
        "Meanwhile `/replica?lag=` answers 503, so a load balancer may drop all replicas",
        cure.cause and f"No leader is named yet: {cure.cause}",
    )
    yield StatusFinding(
        ELECTION_BLOCKED,
        ". ".join(filter(None, sentences)),
        cure.remedy,
        scope.name,
        note=scope.prefix in view.unused_prefixes,
        alternative=cure.alternative or advise_on_starting_over(servers),
    )


def _explain_choice(servers: ScopeServers) -> Cure:
    """Leave the choice to the reader, who alone knows all servers."""
    scope, view = servers.scope, servers.view
    cause = some_of(map(describe_absence, servers.absent))
    cause = cause or NO_HOSTS
    is_group = view.needed_prefix(scope) != scope.prefix
    steps = HOW_TO_END.format(group=f" --group {scope.prefix.split('/')[-2]}" if is_group else "")
    prepare = f"on a database server, begin as root with `{FIND_CONFIGURATION}`"
    return Cure(by_hand(Action.DECIDE, f"{prepare}; then {steps}"), cause)
