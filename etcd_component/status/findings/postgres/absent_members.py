"""Findings on a Patroni that runs on a server in `hosts`, but is no member of its scope."""

from collections.abc import Iterator

from etcd_component.advice import database_servers
from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Urgency
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.protocol.delivery import ClientProgram
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import StatusFinding

NO_MEMBER_KEY = FindingType(
    "patroni-no-key",
    Section.POSTGRES,
    "Patroni runs on a server in `hosts`, but has no member key, so it does not get through to"
    " etcd. It looks like this for a moment after its start.",
    urgency=Urgency.UNEXPLAINED_OUTAGE,
)


def absence_findings(view: PostgresView) -> Iterator[StatusFinding]:
    """Report each running Patroni that has no member key.

    A scope that has lost all its members is left to the finding on its outage.
    """
    reading = view.reading
    if not reading.is_current or view.is_split or not view.etcd.has_quorum:
        return
    for address, patroni in view.running_patronis:
        scope = reading.scope(patroni.prefix)
        if scope is None:
            if not patroni.prefix.startswith(reading.skipped) and not patroni.role:
                yield _describe(address, patroni, printable(patroni.prefix), view)
        elif scope.servers and not _has_key(address, patroni, scope, view):
            yield _describe(address, patroni, scope.name, view)


def _has_key(address: str, patroni: ClientProgram, scope: Scope, view: PostgresView) -> bool:
    # The server has read its key later than the status, so it may know of a newer one.
    if patroni.role or any(each.name == patroni.name for each in scope.servers):
        return True
    # A process keeps the name with which it was started, whatever its file says now. So a key that
    # advertises this server, and that no other Patroni accounts for, is its own.
    names = {each.name for _, each in view.running_patronis if each.prefix == scope.prefix}
    return any(address in each.hosts and each.name not in names for each in scope.servers)


def _describe(
    address: str, patroni: ClientProgram, scope: str, view: PostgresView
) -> StatusFinding:
    problem = (
        f"Patroni runs on {address}, but has no member key ({printable(patroni.name)}), so it takes"
        " no part in a failover"
    )
    remedy = Remedy(
        "{look}; {revive}",
        look=Manual(Action.LOOK, f"on {address}, read {database_servers.LOG}"),
        revive=Manual(Action.LOOK, database_servers.IF_SILENT),
    )
    # Under NOSPACE no Patroni can write its key, and the fix is that of the alarm.
    return StatusFinding(
        NO_MEMBER_KEY, problem, NO_REMEDY if view.is_full else remedy, scope, is_critical=True
    )
