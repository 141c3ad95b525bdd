"""Removals are announced beforehand, and edits that would remove other members are rejected."""

from __future__ import annotations

from typing import Any

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow

NAMES = ("etcd-1", "etcd-2", "etcd-3")


def renumbered(lab: Lab, *seqs: int, **variables: object) -> dict[str, object]:
    hosts = {lab.address(position): {"etcd_seq": seq} for position, seq in enumerate(seqs)}
    return {"inventory": {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd"} | variables}}}


def assert_rejected(stack: Stack, *parts: str, preview: bool = True) -> None:
    """Both `preview` and `up` reject the edit with these texts, and without a traceback."""
    for outcome in (*([stack.preview(check=False)] if preview else []), stack.up(check=False)):
        assert outcome.status != 0
        assert "Traceback" not in outcome.text
        assert outcome.changed == {}, outcome.text
        for part in parts:
            assert part in outcome.text, outcome.text


def test_renumbering_and_renaming_are_rejected_and_removals_are_announced(  # noqa: PLR0915 - one cluster
    nodes: Lab, project: Project, connect: Connect
) -> None:
    three = inventory(nodes, 3)
    stack = project.running(three)
    cluster_id = connect(stack).assert_one_healthy_cluster(*NAMES)
    connect(stack)("put", "precious", "kept")
    before = processes(nodes, 3)

    def assert_unchanged() -> None:
        assert processes(nodes, 3) == before
        assert connect(stack).assert_one_healthy_cluster(*NAMES) == cluster_id
        assert connect(stack)("get", "precious", "--print-value-only") == "kept"

    # One member renumbered, two swapped, all renumbered.
    conflict = "this machine is etcd-3, a member of cluster etcd"
    for seqs in ((1, 2, 4), (1, 3, 2), (4, 5, 6)):
        stack.write(renumbered(nodes, *seqs))
        assert_rejected(stack, conflict, preview=seqs == (1, 2, 4))

    # A renamed cluster. Undoing these edits changes nothing.
    stack.write(inventory(nodes, 3, etcd_cluster="prod"))
    assert_rejected(stack, "a new cluster prod on its", "a cluster cannot be renamed")
    stack.write(inventory(nodes, 3, etcd_cluster="prod", etcd_port=3379, etcd_peer_port=3380))
    assert_rejected(stack, "a cluster cannot be renamed", preview=False)
    stack.write(three)
    assert stack.up().changed == {}
    assert_unchanged()

    # Members that are protected by etcd_safeguard.
    stack.edit(etcd_safeguard=True)
    assert "etcd_safeguard is on" in stack.preview().text
    stack.up()
    assert "etcd_safeguard is on" not in stack.preview().text
    stack.write(inventory(nodes, 2))
    protected = "etcd-3 is missing from the inventory, but protected by etcd_safeguard"
    assert_rejected(stack, protected)
    stack.write(inventory(nodes, 2, etcd_safeguard=True))
    assert_rejected(stack, protected, preview=False)
    stack.write(renumbered(nodes, 4, 5, 6, etcd_safeguard=True))
    assert_rejected(stack, conflict, preview=False)
    stack.write(inventory(nodes, 3, etcd_safeguard=True))
    assert stack.up().changed == {}
    assert_unchanged()
    stack.edit(etcd_safeguard=False)
    stack.up()
    assert processes(nodes, 3) == before

    # A member that was removed from the inventory leaves, as preview and update announce.
    stack.write(inventory(nodes, 2))
    announcement = (
        f"etcd-3 ({nodes.address(2)}) leaves cluster etcd; its data in /data/etcd is deleted"
        " (etcd_rm_data)"
    )
    marker = f"etcd-3: /data/etcd on {nodes.address(2)}, deleted with it"
    preview = stack.save_plan()
    assert announcement in preview.text
    assert marker in preview.text
    shrunk = stack.up()
    assert announcement in shrunk.text
    assert (
        "etcd-3 was removed from this machine. Its data in /data/etcd was deleted." in shrunk.text
    )
    assert connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2") == cluster_id
    assert [trace for trace in traces(nodes, FIRST + 2) if trace != "/opt/etcd"] == []

    # etcd_rm_data changes the command of a deletion, and the name of the marker resource.
    stack.edit(etcd_rm_data=False)
    outcome = stack.up()
    assert outcome.changed == {"updated": 4}, outcome.text
    assert processes(nodes, 2) == before[:2]
    (sentence,) = removal(stack)
    assert sentence == (
        f"cluster etcd is destroyed: etcd-1 ({nodes.address(0)}) and etcd-2 ({nodes.address(1)})"
        " stop; their data in /data/etcd is kept (etcd_rm_data: false)"
    )
    destroyed = stack.destroy()
    assert f"etcd-1: /data/etcd on {nodes.address(0)}, kept" in destroyed.text
    assert "etcd-2 was removed from this machine. Its data remains in /data/etcd." in destroyed.text
    for number in (FIRST, FIRST + 1):
        assert shell(nodes, number, "ls /data/etcd") == "member"


def removal(stack: Stack) -> list[str]:
    """The lines that `etcd-cluster destroy` prints first."""
    result: Any = stack._python("removal", "-m", "etcd_component", "removal", stack.name)
    assert result.returncode == 0, result.stderr
    lines: list[str] = result.stdout.splitlines()
    return lines


def test_etcd_data_can_be_corrected_after_a_failed_first_up(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    shell(nodes, FIRST, "mkdir -p /data/etcd && echo precious >/data/etcd/file")
    stack = project.stack(inventory(nodes, 1))
    assert "set etcd_data to another directory" in stack.up(check=False).text
    stack.edit(etcd_data="/data/mine")
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert shell(nodes, FIRST, "cat /data/etcd/file") == "precious"
    # Once the member exists, its data directory cannot change.
    stack.edit(etcd_data="/data/elsewhere")
    assert "etcd-1 has its data in /data/mine, and etcd_data" in stack.preview(check=False).text


def test_a_dead_machine_whose_line_was_just_deleted_is_removed_once_it_is_marked_lost(
    nodes, project, connect
):
    stack = project.running(inventory(nodes, 3))
    nodes.kill(FIRST + 2)
    write_hosts(stack, nodes, {1: {}, 2: {}})
    failed = stack.up(check=False, seconds=200)
    assert failed.status != 0
    assert f"dial tcp {nodes.address(2)}" in failed.text

    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {"etcd_lost": True}})
    assert "etcd-3: the lost member was removed from the cluster" in stack.up().text
    write_hosts(stack, nodes, {1: {}, 2: {}})
    assert "dial" not in stack.up().text.lower()
    connect(stack).assert_one_healthy_cluster(*names(1, 2))
