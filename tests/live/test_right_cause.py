"""A failure is blamed on its cause, and the advice for it leads out."""

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.hosts import names, write_hosts
from tests.live.status import read_status

pytestmark = pytest.mark.slow

ETCDUTL = "/opt/etcd/clusters/etcd/bin/etcdutl"
DEPENDENT = (
    "systemd-run -q --unit dependent -p BindsTo=etcd.service -p After=etcd.service sleep infinity"
)


def test_no_target_is_blamed_for_a_fault_of_the_node(nodes, backed_up):
    back_up(nodes)  # So that no scheduled backup is due, whose success would end the finding.
    shell(nodes, FIRST, f"chmod -x {ETCDUTL}; etcd-node backup; etcd-node backup; true")
    text = " ".join(backed_up.patient.status().text.split())
    shell(nodes, FIRST, f"chmod +x {ETCDUTL}")
    assert "backups failed, most recently on etcd-1: etcdutl cannot be run" in text, text
    assert "target local" not in text
    back_up(nodes)
    assert read_status(backed_up.patient).exit == 0


def test_a_removed_member_is_not_said_to_have_newer_data(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    stack.write(inventory(nodes, 2))
    stack.up()
    nodes.kill(FIRST + 1)
    restore = {"from": "etcd-1", "number": 1}
    write_hosts(stack, nodes, {1: {}, 2: {"etcd_lost": True}}, etcd_restore=restore)
    assert "warning: etcd-2 did not answer, and may have newer data" in stack.up().text


def test_the_status_quotes_the_refusal_of_a_removal(nodes, project, connect):
    stack = project.running(inventory(nodes, 2))
    shell(nodes, FIRST + 1, DEPENDENT)
    stack.write(inventory(nodes, 1))
    refused = stack.up(check=False)
    assert "etcd-2 cannot leave" in refused.text, refused.text
    text = " ".join(stack.patient.status().text.split())
    assert "correct what made the update fail on etcd-2" in text, text
    shell(nodes, FIRST + 1, "systemctl stop dependent")
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1))
    assert read_status(stack.patient).exit == 0
