"""The adoption of our own cluster ends NOSPACE, because every other cure needs root's password."""

from dataclasses import replace

import pytest

from etcd_component.agent.adopt import api
from etcd_component.plan.adoption.wanted_member import from_instance
from etcd_component.preview.changes.adoption import describe_takeover
from etcd_component.shared.adoption.adoption import mismatches, obstacles
from etcd_component.shared.adoption.found import OURS, Access, InspectionRequest, Installed
from etcd_component.shared.values.sizes import MIB
from tests.unit.agent.adopt.foreign_member import etcd
from tests.unit.cli.inspections import adopting
from tests.unit.helpers.etcd.running import declared, found

__all__ = ["etcd"]


def full(seq=1, mib=100):
    return found(
        seq,
        origin=OURS,
        installed=Installed("etcd", f"etcd-{seq}", "x"),
        access=Access(True),
        alarms=("NOSPACE",),
        database_size=mib * MIB,
        settings={"quota-backend-bytes": str(100 * MIB)},
    )


@pytest.mark.parametrize(("largest", "quota"), [(90, 100), (91, 115), (200, 252)])
def test_the_printed_quota_has_room_for_the_largest_database(largest, quota):
    text, cluster = adopting(lambda seq: full(seq, largest if seq == 2 else 50))
    assert cluster.settings.quota_bytes == quota * MIB
    assert "the adoption brings writes back" in text
    assert "NOSPACE is disarmed" in " ".join(describe_takeover(cluster, {"etcd-1": full()}))


def test_a_quota_that_would_keep_the_alarm_is_refused():
    cluster = declared(etcd_quota="105MiB")
    wish = from_instance(cluster, cluster.instances[0])
    assert [each.fix for each in mismatches(full(), wish)] == ["set etcd_quota: 127MiB or more"]
    assert mismatches(replace(full(), alarms=()), wish) == []


@pytest.mark.parametrize("fault", ["", "RAFT NO LEADER", "ALARM CORRUPT"])
def test_the_alarm_hides_no_other_fault(etcd, fault):
    etcd.health, usual = {"reason": "ALARM NOSPACE"}, etcd.get_json
    rest = {"health": "false" if fault else "true", "reason": fault}
    etcd.get_json = lambda path, seconds: rest if "exclude=" in path else usual(path, seconds)
    problems = [each.problem for each in obstacles(api.query(full(), InspectionRequest()))]
    unhealthy = [each for each in problems if "unhealthy" in each]
    assert [fault in each for each in unhealthy] == ([True] if fault else [])
