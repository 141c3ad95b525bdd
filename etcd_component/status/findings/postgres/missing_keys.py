"""Findings on Patroni keys that are missing, unreadable or were not searched for."""

from collections.abc import Iterator

from etcd_component.advice import database_servers
from etcd_component.advice.clients import FIXED_PATRONI
from etcd_component.advice.remedy import NO_REMEDY, Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.shared.io.printable import printable
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

UNREADABLE = FindingType(
    "scopes-unreadable", Section.POSTGRES, "Patroni's current keys could not be read."
)
NOT_SEARCHED = FindingType(
    "scopes-not-searched",
    Section.POSTGRES,
    "A prefix has too many other keys to search it for undeclared scopes.",
    severity=Severity.NOTE,
)
NO_KEYS = FindingType(
    "scope-no-keys",
    Section.POSTGRES,
    "No scope has keys below the prefix of a client of the kind `patroni`.",
    severity=Severity.NOTE,
)


def reading_findings(view: PostgresView) -> Iterator[StatusFinding]:
    """Report keys that could not be read, or were not searched."""
    reading = view.reading
    if view.etcd.has_quorum and not reading.is_current:
        problem: str = Text(
            "Patroni's keys cannot be read: {reason}",
            reason=reading.error or "no quorum has confirmed them",
        )
        look = by_hand(
            Action.LOOK,
            f"run `patronictl list` on a database server; {database_servers.WITH_CONFIGURATION}",
        )
        yield StatusFinding(UNREADABLE, problem, NO_REMEDY if view.etcd.exit else look)
    elif reading.error or (reading.is_stale and not reading.scopes):
        yield StatusFinding(
            UNREADABLE,
            "Patroni's keys cannot be read. Without a quorum, Patroni demotes each primary, unless"
            " its scope is paused, or is in failsafe mode and all its members answer",
        )
    if reading.skipped:
        problem = f"{some_of(reading.skipped)}: too many keys to search for undeclared scopes"
        yield StatusFinding(NOT_SEARCHED, problem, note=True)


def unused_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Note a declared prefix that has no keys."""
    scope, view = servers.scope, servers.view
    check = f"if Patroni runs, check its `scope` and `namespace`, and that it is {FIXED_PATRONI}"
    problem = "a client is declared for it, but Patroni has written no keys yet"
    needed = {view.needed_prefix(each) for each in view.reading.scopes}
    if orphans := sorted(printable(each) for each in needed if not view.clients(each)):
        problem += f". It has keys below {some_of(orphans)}, for which no client is declared"
        check = f"correct the client's `prefix` if {scope.prefix} is a typo. Otherwise, {check}"
    yield StatusFinding(NO_KEYS, problem, by_hand(Action.LOOK, check), scope.name, note=True)
