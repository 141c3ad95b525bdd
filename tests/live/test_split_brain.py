"""The status shows a split brain, and its steps keep whichever side the administrator chooses."""

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.status import read_status, type_in
from tests.support.clusters.split_brain import FORCE_NEW_CLUSTER, restore_by_hand

pytestmark = pytest.mark.slow


def write_at(nodes, client, seq):
    url = f"https://{nodes.address(seq - 1)}:2379"

    def is_written():
        return client.run("put", "side", f"etcd-{seq}", ETCDCTL_ENDPOINTS=url).returncode == 0

    eventually(f"etcd-{seq} takes a write", is_written)


def sides(stack, *flags):
    """The steps for each side, by the names of its members."""
    report = read_status(stack, *flags)
    assert report.cluster["verdict"].startswith("SPLIT BRAIN"), report.cluster
    assert (report.exit, report.cluster["edits"]) == (1, [])
    assert [step["action"] for step in report.cluster["fix"]] == ["decide"]
    return {" ".join(side["members"]): side["steps"] for side in report.cluster["sides"]}


def prepare(nodes, stack, steps, etcdctl):
    """Take the steps before the closing update."""
    assert steps[-1]["line"].startswith("pulumi up")
    for step in steps[:-1]:
        index = int(step["instance"].removeprefix("etcd-") or 0) - 1
        match step["kind"], bool(step["instance"]):
            case "command", True:
                shell(nodes, FIRST + index, step["line"])
            case "command", False:
                type_in(stack, step["line"], etcdctl)
            case "edit", True:
                config = stack.config
                host = config["inventory"]["etcd"]["hosts"][nodes.address(index)]
                host[step["parameter"]] = step["value"]
                stack.write(config)
            case "edit", False:
                stack.edit(**{step["parameter"]: step["value"]})
            case _:
                assert step["action"] == "mend-network"
                nodes.heal(FIRST)


def assert_one_cluster(stack, client, value):
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert client("get", "side", "--print-value-only") == value
    assert (status := stack.status()).status == 0, status.text


@pytest.mark.parametrize("kept", ["etcd-2 etcd-3", "etcd-1"])
def test_either_side_is_kept_after_force_new_cluster(nodes, project, connect, etcdctl, kept):
    stack = project.running(inventory(nodes, 3))
    client = connect(stack)
    nodes.cut(FIRST, peers=True)
    shell(nodes, FIRST, FORCE_NEW_CLUSTER)
    for seq in (1, 2):
        write_at(nodes, client, seq)
    assert [*sides(stack, "--no-ssh")] == ["etcd-1", "etcd-2 etcd-3"]

    nodes.heal(FIRST)
    eventually(
        "the others exit, because etcd-1 says that they were removed",
        lambda: all(
            shell(nodes, FIRST + index, "systemctl is-active etcd", check=False).strip() != "active"
            for index in (1, 2)
        ),
    )
    assert [*sides(stack, "--no-ssh")] == ["etcd-1", "etcd-2 etcd-3"]
    prepare(nodes, stack, sides(stack)[kept], etcdctl)

    assert "THE ONLY COPY" in stack.up().text
    assert_one_cluster(stack, client, kept.split()[0])


def test_a_member_that_was_restored_by_hand_is_kept(nodes, project, connect, etcdctl):
    stack = project.running(inventory(nodes, 3))
    client = connect(stack)
    shell(nodes, FIRST + 2, restore_by_hand())
    for seq in (1, 3):
        write_at(nodes, client, seq)
    print(text := stack.status().text)
    assert "To keep etcd-3:" in text
    assert [*sides(stack, "--no-ssh")] == ["etcd-1 etcd-2", "etcd-3"]
    assert not checks.passes("one-leader", checks.in_project(stack, etcdctl))

    prepare(nodes, stack, sides(stack)["etcd-3"], etcdctl)

    preview = stack.preview().text
    assert "gives up the side of etcd-1 and etcd-2" in preview
    assert "would refuse" not in preview
    stack.up()
    assert checks.passes("one-leader", checks.in_project(stack, etcdctl))
    assert_one_cluster(stack, client, "etcd-3")


def test_a_side_without_a_quorum_is_kept(nodes, backed_up, connect, etcdctl):
    stack, client = backed_up, connect(backed_up)
    write_at(nodes, client, 3)
    for seq in (1, 2):
        shell(nodes, FIRST + seq - 1, restore_by_hand())
        write_at(nodes, client, seq)
    assert "the cluster is split" in stack.attempt("backup").text
    found = sides(stack)
    assert [*found] == names(1, 2, 3)

    prepare(nodes, stack, found["etcd-3"], etcdctl)

    stack.up()
    assert_one_cluster(stack, client, "etcd-3")


def test_a_forced_member_is_kept_when_the_others_are_gone(nodes, backed_up, connect, etcdctl):
    stack, client = backed_up, connect(backed_up)
    config = stack.config
    for index in (1, 2):
        nodes.kill(FIRST + index)
        config["inventory"]["etcd"]["hosts"][nodes.address(index)]["etcd_lost"] = True
    shell(nodes, FIRST, FORCE_NEW_CLUSTER)
    write_at(nodes, client, 1)
    first, *steps = sides(stack)["etcd-1"]
    assert "take a backup now" in str(first)

    stack.action("backup")
    stack.write(config)
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    own = [step for step in steps if step["instance"] == "etcd-1"]
    prepare(nodes, stack, [*own, steps[-1]], etcdctl)
    stack.up()

    assert connect(stack)("get", "side", "--print-value-only") == "etcd-1"
    assert "SPLIT BRAIN" not in stack.status().text
