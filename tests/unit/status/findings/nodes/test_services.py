"""The status sees a service that has outlived its declaration."""

import pytest

from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.status.collect import desired
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported, healthy, plain_certificates, three, with_facts
from tests.unit.status.reports import REPAIR, edits, findings

__all__ = ["plain_certificates"]

UNMANAGED = [("unmanaged-service", "etcd-2", "repair")]


@pytest.mark.parametrize("name", [each.name for each in SERVICES])
def test_service_without_a_step_needs_a_repair(name):
    seen = with_facts(three(), 2, services=(name,))
    assert (findings(seen), edits(seen)) == (UNMANAGED, REPAIR)


def test_declared_service_is_no_drift():
    (declared,) = desired.read(exported(cluster(3, pigsty_paths=True)), "test")
    assert findings(with_facts(healthy(declared), 2, services=("pigsty-paths",))) == []


def test_nobody_is_asked_to_mend_the_backups_of_an_unmanaged_timer():
    failing = BackupFacts("local", 60, 0, 1, 1, 0, "authentication failed", 2, 9)
    assert findings(with_facts(three(), 2, services=("backup",), backups=(failing,))) == UNMANAGED


def test_services_of_another_stack_are_not_judged():
    seen = with_facts(three(), 2, services=("backup",), owner="another")
    assert [key for key, *_ in findings(seen)] == ["owner"]
