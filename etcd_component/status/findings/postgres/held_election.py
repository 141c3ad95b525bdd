"""The finding on a scope whose election a restore holds."""

from collections.abc import Iterator

from etcd_component.advice.database_servers import FIND_CONFIGURATION
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.patroni.election_hold import HOW_TO_END
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import StatusFinding

ELECTION_HELD = FindingType(
    "scope-election-held",
    Section.POSTGRES,
    "A restore lacked the scope's current keys, so no replica promotes itself. It is a note if only"
    " a client's declaration suggests that the scope exists.",
    traits=Trait.OUTAGE,
    urgency=Urgency.OUTAGE,
    severity=Severity.EITHER,
)


def hold_findings(scope: Scope, view: PostgresView) -> Iterator[StatusFinding]:
    """Report a held election, with the commands that end it."""
    if scope.prefix not in view.reading.held:
        return
    is_group = view.needed_prefix(scope) != scope.prefix
    steps = HOW_TO_END.format(group=f" --group {scope.prefix.split('/')[-2]}" if is_group else "")
    prepare = f"on a database server, begin as root with `{FIND_CONFIGURATION}`"
    yield StatusFinding(
        ELECTION_HELD,
        "its election is held since a restore, so that no lagging replica becomes the primary",
        by_hand(Action.DECIDE, f"{prepare}; then {steps}"),
        scope.name,
        note=scope.prefix in view.unused_prefixes,
    )
