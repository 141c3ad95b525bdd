"""A member founds a cluster, joins one, or starts again."""

import pytest

from etcd_component.agent.member.installation import config_file
from etcd_component.agent.member.units import user_namespaces
from etcd_component.shared.io import files
from tests.unit.agent.fake_cluster import FOUNDERS, UNIT, listed
from tests.unit.sweep.agent.member.permitted import (
    EARLY_START,
    HIDDEN_VOTER,
    OWNER_FILE,
)
from tests.unit.sweep.harness import Permitted


@pytest.mark.sweeps("etcd-node join")
def test_a_cluster_is_bootstrapped(node, installed, sweep):
    node.etcd.is_formed, node.stops_left = False, 0
    end = sweep(
        node, installed.join(f"--founders {FOUNDERS} --token first"), OWNER_FILE, EARLY_START
    )
    assert end["etcd member 1"] == listed(1)
    assert b"state: existing" in end["etc/etcd/etcd/etcd.yaml"].content


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_new_member_joins_and_is_promoted(node, installed, sweep):
    node.stops_left = 0
    end = sweep(node, installed.join("--new"), OWNER_FILE, HIDDEN_VOTER)
    assert end["etcd member 1"] == listed(1)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_corrupt_member_rejoins(node, member, sweep):
    node.etcd.alarms.append((1, "CORRUPT"))
    node.stops_left = 1
    marker = Permitted(
        "etc/etcd/etcd/rejoin-begun",
        "Its reader ignores the marker of a rejoin that is recorded as done.",
        at="^delete .*rejoin-begun",
    )
    end = sweep(node, member.join("--rejoin 1"), HIDDEN_VOTER, marker)
    assert "data/member.before-rejoin-TIME1/snap/db" in end
    assert (end["etcd member 1"], end["etcd alarms"]) == (listed(1), [])


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_member_that_has_left_joins_again(node, member, sweep):
    node.stops_left = 1
    member("leave").run()
    assert "data/member.left-TIME1/snap/db" in sweep(
        node, member.join("--rejoin 1"), OWNER_FILE, HIDDEN_VOTER
    )


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_reinstalled_machine_starts_with_its_data(node, member, sweep):
    own, node.stops_left = node.paths, 1
    node.systemd("systemctl", "disable", "--now", UNIT)
    files.remove(own.membership, own.identity, own.known_peers, own.current, own.started)
    config_file.compose(own)
    assert "etcd.service runs with unit" in sweep(node, member.join("--repair 1"))


@pytest.mark.sweeps("etcd-node stamp")
def test_a_start_is_recorded(node, sweep):
    node.system.write(user_namespaces._LIMIT, "0\n")
    node.system.write(node.etcd.data / "member/snap/db.tmp.1", "half a database")
    node.add_foreign("data/member/snap/db.tmp.mine")
    assert "data/member/snap/db.tmp.1" not in sweep(node, node.command("stamp"))


@pytest.mark.sweeps("etcd-node stamp")
def test_a_start_without_the_join_step_withdraws_the_bootstrap(node, sweep):
    node.systemd.stop(UNIT)
    node.etcd.make_new()
    config_file.write_joining(node.paths, "new", FOUNDERS, "first")
    end = sweep(node, node.command("stamp"))
    assert b"state: existing" in end["etc/etcd/etcd/etcd.yaml"].content
