"""The leader stays in its zone through the life of a cluster, and the status knows the zones."""

from __future__ import annotations

import json

import pytest

from dev.nodes import foreign
from dev.nodes.inspection import FIRST, processes
from tests.live.adoptions import described
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow

FILE = "/etc/etcd/etcd/preferred-leaders"


def hosts(**zones):
    return {seq: {"etcd_zone": zone} for zone, seqs in zones.items() for seq in seqs}


def term(etcd):
    return max(each["raftTerm"] for each in etcd.statuses())


def report(stack):
    return json.loads(stack.status("--json", "--no-ssh").text)["clusters"][0]


def test_zones_for_a_running_cluster(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    etcd, before, spread = connect(stack), processes(nodes, 3), hosts(a=[1], b=[2], c=[3])

    write_hosts(stack, nodes, spread)
    assert "etcd-2 is now in zone b" in stack.preview().text
    assert stack.up().changed == {}
    assert [each["may_fail"] for each in report(stack)["zones"]] == [True] * 3

    stack.edit(etcd_leader_zone="c")
    stack.save_plan()
    stack.up()
    assert etcd.leader() == "etcd-3"
    nodes.exec(FIRST, "test", "-e", FILE)
    settled = term(etcd)
    assert stack.up().changed == {}
    assert term(etcd) == settled

    etcd("move-leader", f"{etcd.members()['etcd-1']['ID']:x}")
    (note,) = report(stack)["findings"]
    assert (note["key"], note["steps"][0]["line"]) == ("leader-zone", "pulumi up")
    assert "the update hands over to a voter in zone c" in stack.preview().text
    stack.pulumi("refresh", "--yes", "--skip-preview", "--run-program")
    stack.pulumi("up", "--yes", "--skip-preview", "--target", "**etcd-1-leader-zone")
    assert etcd.leader() == "etcd-1"
    assert "etcd-3 in zone c took over as leader" in stack.up().text
    assert processes(nodes, 3) == before

    etcd("move-leader", f"{etcd.members()['etcd-1']['ID']:x}")
    stack.edit(etcd_snapshot_count=20000)
    assert "etcd-1: restarted after etcd-3 took over" in stack.up().text
    assert etcd.leader() == "etcd-3"

    assert "etcd-3 took over as leader from" in stack.action("defrag")
    assert etcd.leader() == "etcd-3"

    lose_the_leaders_zone(nodes, stack, spread)


def lose_the_leaders_zone(nodes, stack, spread):
    nodes.kill(FIRST + 2)
    assert "the leadership was not handed to zone c" in stack.up().text
    stack.edit(etcd_leader_zone="a")
    assert "etcd-3 will not learn which voters to prefer" in stack.up().text
    assert report(stack)["leader"] == "etcd-1"
    assert "zone a (etcd-1): MUST NOT FAIL" in stack.status().text

    spread[3]["etcd_lost"] = True
    write_hosts(stack, nodes, spread, etcd_snapshot_count=20000, etcd_leader_zone="c")
    assert "no voter is in zone c" in stack.up().text
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_snapshot_count=20000)
    stack.up()
    assert "zones" not in report(stack)
    nodes.exec(FIRST, "test", "!", "-e", FILE)


def test_a_create_a_growth_a_restore_and_a_removal_end_in_the_zone(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2))

    def update(layout, leader, **more):
        write_hosts(stack, nodes, layout, etcd_leader_zone=leader, etcd_backup=True, **more)
        return stack.up().text

    assert "the loss of zone a (etcd-1) would cost the quorum" in update(hosts(a=[1], b=[2]), "b")
    assert connect(stack).leader() == "etcd-2"
    assert stack.preview().changed == {}

    grown = hosts(a=[1], b=[2], c=[3, 4])
    update(grown, "c")
    assert connect(stack).leader() == "etcd-3"

    # A replacement leaves before the last leader transfer, so its own choice shows.
    stack.pulumi("up", "--yes", "--skip-preview", "--replace", "**etcd-3-member")
    assert connect(stack).leader() == "etcd-4"

    assert "would cost the quorum" not in update(hosts(a=[1], b=[2], c=[3]), "c")
    assert connect(stack).leader() == "etcd-3"
    nodes.exec(FIRST + 3, "test", "!", "-e", FILE)

    nodes.exec(FIRST, "/usr/local/sbin/etcd-node", "backup")
    update(hosts(a=[1], b=[2], c=[3]), "c", etcd_restore={"from": "latest", "number": 1})
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert connect(stack).leader() == "etcd-3"
    assert stack.preview().changed == {}
    stack.destroy()


def test_an_adoption_ends_in_the_zone(nodes, project):
    former = foreign.autobase(nodes)
    config = described(former, etcd_adopt=former.cluster_id, etcd_leader_zone="c")
    for host, zone in zip(config["inventory"]["etcd"]["hosts"].values(), "abc", strict=True):
        host["etcd_zone"] = zone
    stack = project.stack(config)
    stack.up()
    assert report(stack)["leader"] == "etcd-3"
