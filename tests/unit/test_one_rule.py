"""Where a layer cannot import a rule, its copy must agree."""

import re

import pytest

from etcd_component import render
from etcd_component.agent.member.process import start
from etcd_component.agent.system import exposition
from etcd_component.model import Cluster
from etcd_component.monitoring import bundle
from etcd_component.shared.backups import backup
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members import gate
from etcd_component.status.findings.members import health as members
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]


@pytest.mark.parametrize("name", ["etcd", "events", "a.b"])
def test_names_on_a_node_agree_with_the_agent(name):
    assert Cluster(name, (), None).unit == Paths(name).unit
    assert exposition.saved_file(name) == str(Paths(name).metrics)


def test_program_and_node_compute_the_same_fingerprint(machine):
    paths = machine.paths
    files = (paths.settings, paths.unit_file, paths.pki / "ca.crt", paths.pki / "token.pub")
    for file in files:
        machine.write(file, file.name)
    assert start.fingerprint(paths) == render.fingerprint(*(file.name for file in files))


def test_alerts_have_the_limits_of_the_status():
    rules = bundle.rules("alerting")
    assert f"raft_lag > {gate.LAG})" in rules
    assert f"certificate_days_left < {members.EXPIRY_DAYS} " in rules
    for metric, is_late in (("interval", backup.is_overdue), ("verify", backup.is_unverified)):
        factor, grace = re.search(rf"(\d+) \* .*backup_{metric}.* \+ (\d+)", rules).groups()
        limit = int(factor) * 600 + int(grace)
        assert not is_late(0, limit, 600)
        assert is_late(0, limit + 1, 600)
