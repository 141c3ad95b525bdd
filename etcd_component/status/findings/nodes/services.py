"""The finding about a service that is still installed, although the stack does not declare it."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import Condition, FindingType, Section
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.status.results import Row, StatusFinding

UNMANAGED_SERVICE = FindingType(
    "unmanaged-service",
    Section.REPAIR,
    "The node has a service that the stack lacks, such as a timer, the exporter or Pigsty's files."
    " A repair removes it; to keep it, declare it instead.",
    hidden_by=Condition.UPDATE | Condition.PENDING_RESTART,
)


def find_unmanaged_services(row: Row) -> list[str]:
    """Return the optional services, such as timers, that a node has and the state lacks.

    The result is empty for a node that does not belong to this stack.
    """
    files = row.declared.files if row.declared else None
    if not (files and row.facts and row.facts.owner == files.owner):
        return []
    return [name for name in row.facts.services if name not in files.services]


def service_findings(row: Row) -> Iterator[StatusFinding]:
    """Report each unmanaged service."""
    for service in (each for each in SERVICES if each.name in find_unmanaged_services(row)):
        message = Text(
            "its node has {service}, which the stack lacks and a repair removes",
            service=service.words,
        )
        yield row.repair_finding(UNMANAGED_SERVICE, message)
