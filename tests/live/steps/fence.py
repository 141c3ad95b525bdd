"""Members that have missed a restore come back with the old data."""

from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.hosts import names, write_hosts
from tests.live.status import read_status
from tests.support.instructions.dependents import start_dependent

LOST = {"etcd_lost": True}
ONE, TWO, THREE, FOUR = range(FIRST, FIRST + 4)


def unit(nodes, number, name="ActiveState"):
    return shell(nodes, number, f"systemctl show --value -p {name} etcd")


def members_that_missed_a_restore_are_fenced_and_rejoin(stack, nodes, connect):
    """Three members without keys, and the same three in the end. The fourth node is used."""
    connect(stack)("put", "/before", "1")
    spared = [start_dependent(nodes, THREE)]
    notes = [(name, "dependent-unit") for name in names(3, 4)]
    # Two members keep their quorum behind a partition.
    for restored in (THREE, FOUR):
        nodes.cut(restored, ONE)
        nodes.cut(restored, TWO)
    restore = {"from": "etcd-3", "number": 1}
    write_hosts(stack, nodes, {1: LOST, 2: LOST, 3: {}, 4: {}}, etcd_restore=restore)
    assert f"YOU MUST FENCE etcd-1 ({nodes.address(0)})" in stack.preview().text
    stack.kill_up_when("restore-switch created")
    interrupted = read_status(stack)
    assert ("", "restore-unfinished") in interrupted.findings, interrupted.cluster
    assert interrupted.cluster["edits"] == []
    stack.up()
    connect(stack)("put", "/restored", "1")
    restored_id = connect(stack).assert_one_healthy_cluster(*names(3, 4))

    # A peer that does not answer keeps no member from starting.
    shell(nodes, ONE, "timeout 60 systemctl restart etcd")
    split = read_status(stack)
    assert (split.exit, split.findings) == (1, {("", "two-clusters"), notes[0]})
    assert split.cluster["verdict"].startswith("TWO CLUSTERS")

    spared += [start_dependent(nodes, number) for number in (ONE, FOUR)]
    nodes.kill(TWO)
    nodes.heal(THREE)
    nodes.heal(FOUR)
    eventually("the running member stops", lambda: unit(nodes, ONE) in {"inactive", "failed"})
    nodes.start(TWO)
    eventually("it is fenced", lambda: "fenced " in shell(nodes, TWO, "etcd-node status || :"))
    assert unit(nodes, TWO, "ExecMainStartTimestampMonotonic") == "0"
    assert read_status(stack).findings == {*notes}

    stack.write(inventory(nodes, 3))
    refused = stack.up(check=False)
    assert refused.status != 0
    for seq in (1, 2):
        assert f"{nodes.address(seq - 1)}: {{ etcd_seq: {seq}, etcd_rejoin: 1 }}" in refused.text
    write_hosts(stack, nodes, {1: {"etcd_rejoin": 1}, 2: {"etcd_rejoin": 1}, 3: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == restored_id
    assert keys(connect(stack)) == ["/before", "/restored"]
    assert [kept_running() for kept_running in spared] == [True] * 3
    assert shell(nodes, ONE, "ls /data/etcd/member.before-rejoin-*/snap/db")
    assert read_status(stack).findings == set()
