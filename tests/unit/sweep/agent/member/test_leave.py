"""A member leaves, is removed, or is uninstalled."""

import pytest

from etcd_component.agent.member.process import relay
from tests.unit.sweep.agent.member.permitted import (
    FAILURE,
    OWNER_FILE,
    SECOND_FINAL_SNAPSHOT,
    empty_directory,
)
from tests.unit.sweep.harness import Permitted


@pytest.mark.sweeps("etcd-node remove-member")
def test_a_lost_member_is_removed(node, sweep):
    node.etcd.down.add(3)
    line = "remove-member --owner ours --name etcd-1 --lost etcd-3=https://10.0.0.3:2380"
    assert "etcd member 3" not in sweep(node, node.command(line))


@pytest.mark.sweeps("etcd-node leave")
def test_the_leader_leaves(node, member, sweep):
    node.etcd.leader, node.stops_left = 1, 1
    end = sweep(node, member("leave"), OWNER_FILE)
    assert not {"etcd member 1", "etcd.service enabled"} & {*end}


@pytest.mark.sweeps("etcd-node uninstall")
def test_a_member_is_destroyed_with_its_data(node, member, sweep):
    node.stops_left = 1
    end = sweep(node, member("uninstall --remove-data --remove-software"), SECOND_FINAL_SNAPSHOT)
    assert "backups/final/etcd-1-TIME1Z-r7.db" in end
    assert not {"data/member", "etc/etcd/etcd/claim", "usr/local/sbin/etcd-node"} & {*end}


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node uninstall")
def test_a_member_that_has_left_is_uninstalled_without_its_data(node, member, sweep):
    node.stops_left = 1
    member("leave").run()
    assert "data/member/snap/db" in sweep(node, member("uninstall"))


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node uninstall")
def test_package_user_and_mask_are_as_before_the_installation(node, steps, packages, sweep):
    node.paths.unit_file.symlink_to("/dev/null")
    for step in (steps.claim(), steps.binary("package"), steps.config()):
        step.run()
    kept = (
        Permitted("(held )?packages", "The run warns of it, and goes on.", FAILURE, at="^apt-"),
        Permitted("user etcd", "userdel refuses a user that others need.", FAILURE, at="^userdel"),
        empty_directory("data"),
    )
    end = sweep(node, steps("uninstall --remove-data --remove-software"), *kept)
    assert end["units/etcd.service"].content == b"/dev/null"
    assert (end["packages"], end["held packages"]) == (set(), set())


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node uninstall")
def test_a_member_is_uninstalled_during_its_move(node, sweep):
    relay.install(node.paths, "etcd-1=https://10.0.0.5:2380")
    node.stops_left = 1
    assert not any("relay" in name for name in sweep(node, node.command("uninstall --owner ours")))
