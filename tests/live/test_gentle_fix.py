"""In a disaster, the closing Fix works as printed, and keeps the cluster."""

import re
import subprocess

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names
from tests.live.patroni_pair import leader_and_replica, pair, same_primary, start_with_hosts
from tests.live.runs import assert_refused, up, words
from tests.live.status import assert_status_is_healthy, read_status

__all__ = ["pair"]

pytestmark = pytest.mark.slow

THIRD = FIRST + 2


def number_of(step):
    return FIRST + int(step["instance"].rpartition("-")[2]) - 1


def set_on_host(stack, address, **variables):
    config = stack.config
    config["inventory"]["etcd"]["hosts"][address] |= variables
    stack.write(config)


def copy_final_snapshot(stack):
    lab = stack.project.lab
    command = lab.exec_command(FIRST, ["sh", "-c", f"cat {FINAL_SNAPSHOTS}/*.db"])
    content = subprocess.run(command, capture_output=True, check=True).stdout
    (stack.project.program / "final.db").write_bytes(content)


def report(stack):
    print(stack.patient.status().text)
    return read_status(stack.patient).cluster


def follow(stack, steps):
    lab = stack.project.lab
    for step in steps:
        if step["kind"] == "edit" and step["instance"]:
            address = lab.naming.address(number_of(step))
            set_on_host(stack, address, **{step["parameter"]: step["value"]})
        elif step["kind"] == "edit":
            stack.edit(**{step["parameter"]: step["value"]})
        elif step["kind"] == "command" and step["instance"]:
            shell(lab, number_of(step), step["line"])
        elif step["kind"] == "command":
            assert step["line"].startswith("pulumi up"), step
            stack.up()
        elif step["action"] == "start-machine":
            lab.start(number_of(step))
        elif step["action"] not in {"decide", "wait"}:
            assert "final snapshot" in step["words"], step
            copy_final_snapshot(stack)


def with_a_key(stack, connect):
    connect(stack)("put", "kept", "yes")
    return stack


def assert_is_whole(stack, connect, *seqs):
    connect(stack).assert_one_healthy_cluster(*names(*seqs))
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert_status_is_healthy(stack)


def test_a_stopped_member_brings_the_quorum_back_beside_a_dead_machine(nodes, project):
    stack = project.running(inventory(nodes, 3))
    nodes.kill(THIRD)
    for stopped in ([FIRST + 1], [FIRST, FIRST + 1]):
        for number in stopped:
            shell(nodes, number, "systemctl stop etcd")
        found = report(stack)
        assert found["verdict"].startswith("NO QUORUM")
        assert [*map(number_of, found["fix"])] == stopped
        follow(stack, found["fix"])
        eventually("a quorum", lambda: read_status(stack).cluster["has_quorum"])


@pytest.mark.parametrize("returns", [True, False], ids=["returns", "gone"])
@pytest.mark.parametrize("target", ["Instance::etcd-3", "::etcd-3-node"])
def test_a_machine_that_was_deleted_from_the_state(nodes, project, connect, target, returns):
    stack = with_a_key(project.running(inventory(nodes, 3)), connect)
    nodes.kill(THIRD)
    (urn,) = set(re.findall(rf'"(urn:[^"]*{target})"', stack.pulumi("stack", "export").text))
    stack.pulumi("state", "delete", urn, "--target-dependents", "--force", "--yes")
    eventually("a quorum", lambda: read_status(stack).cluster["has_quorum"])
    found = report(stack)
    assert "uninstalled" not in str(found["findings"])
    assert "destroy" not in str(found["fix"])
    if returns:
        follow(stack, found["fix"])
        follow(stack, report(stack)["fix"])
        assert_is_whole(stack, connect, 1, 2, 3)
        return
    assert f"{nodes.address(2)}: {{ etcd_seq: 3, etcd_lost: true }}" in stack.patient.status().text
    set_on_host(stack, nodes.address(2), etcd_lost=True)
    stack.up()
    assert_is_whole(stack, connect, 1, 2)


def erase_behind_the_state(stack, number, options="--remove-data"):
    """Leave what a destroy leaves if it uninstalls a node, and then cannot save the state."""
    lab = stack.project.lab
    shell(lab, FIRST, "echo safeguard=true >/etc/etcd/etcd/guard")
    assert stack.destroy(check=False).status
    shell(lab, FIRST, "rm /etc/etcd/etcd/guard")
    name = f"etcd-{number - FIRST + 1}"
    shell(lab, number, f"etcd-node uninstall --cluster etcd --name {name} {options} --yes")


def test_the_only_member_comes_back_from_its_final_snapshot(nodes, project, connect):
    stack = with_a_key(project.running(inventory(nodes, 1)), connect)
    erase_behind_the_state(stack, FIRST)
    preview = stack.preview(check=False)
    assert "keeps its data" not in words(preview)
    assert "etcd_rejoin" not in words(preview)
    assert "final snapshot with the highest revision" in words(preview)
    found = report(stack)
    assert found["verdict"].startswith("ALL DATA LOST")
    follow(stack, found["fix"])
    assert_is_whole(stack, connect, 1)


@pytest.mark.parametrize("options", ["--remove-data", ""], ids=["erased", "data-kept"])
def test_an_uninstalled_member_returns_while_the_others_serve(nodes, project, connect, options):
    stack = with_a_key(project.running(inventory(nodes, 3)), connect)
    erase_behind_the_state(stack, THIRD, options)
    assert "keep their data" not in words(stack.preview(check=False))
    follow(stack, report(stack)["fix"])
    assert_is_whole(stack, connect, 1, 2, 3)


@pytest.mark.parametrize("count", [2, 3])
def test_lost_data_is_restored_with_the_printed_edit(nodes, backed_up, connect, count):
    stack = with_a_key(backed_up, connect)
    back_up(nodes)
    for number in range(FIRST, FIRST + count):
        shell(nodes, number, "systemctl stop etcd; rm -r /data/etcd/member")
    found = report(stack)
    assert found["verdict"].startswith("ALL DATA LOST" if count == 3 else "NO QUORUM")
    follow(stack, found["fix"])
    assert_is_whole(stack, connect, 1, 2, 3)


def test_an_interrupted_restore_says_that_etcd_is_down(nodes, backed_up, connect):
    stack = with_a_key(backed_up, connect)
    stack.edit(etcd_restore={"from": back_up(nodes), "number": 1})
    stack.kill_up_when("restore-stop created")
    eventually("no quorum", lambda: not read_status(stack).cluster["has_quorum"])
    found = report(stack)
    assert found["verdict"] == "RESTORE UNFINISHED. etcd is down until the restore is finished"
    follow(stack, found["fix"])
    assert_is_whole(stack, connect, 1, 2, 3)


def test_a_silent_primary_comes_before_the_update_and_a_stop_frees_its_client(
    pair, project, connect
):
    stack = start_with_hosts(project, pair)
    leader, replica = leader_and_replica(pair)
    with same_primary(pair):
        stack.edit(etcd_snapshot_count=20000)
        stack.kill_up_when(" etcd-1-rollout updated ")
        eventually("all serve", lambda: read_status(stack).cluster["healthy_voters"] == 3)
        pair.run_on(leader, "systemctl stop ssh")
        server, *others = report(stack)["fix"]
        assert server["action"] == "start-machine"
        assert_refused(up(stack), f"the login of {leader} could not be tried")
        pair.run_on(leader, "systemctl start ssh")
        follow(stack, others)
    assert_status_is_healthy(stack)

    stack.edit(etcd_clients={})
    (line,) = re.findall(r"to be retired, run `(.*?)` on its servers", words(up(stack)))
    for name in (replica, leader):
        pair.run_on(name, line)
    eventually("no member keys", lambda: "/members/" not in "".join(keys(connect(stack))))
    stack.up()
