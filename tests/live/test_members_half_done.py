"""A half-done join and a half-done removal leave the same steps in the state.

Only the order in which the engine has written the resources tells them apart.
"""

import pytest

from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts
from tests.live.space import fill
from tests.live.steps.members_half_done import assert_up_fails, fail_at, stop_failing, under_way

pytestmark = pytest.mark.slow


def test_a_dead_machine_is_replaced_in_half_an_upgrade_as_advised(nodes, project, connect):
    stack = project.running(inventory(nodes, 3, etcd_version=PREVIOUS))
    connect(stack)("put", "kept", "yes")
    stack.edit(etcd_version=DEFAULT)
    fail_at(nodes, 2, "rollout")
    assert_up_fails(stack, "no rollout now")
    assert under_way(stack) == {"upgrade"}
    stop_failing(nodes, 2)
    nodes.kill(FIRST + 2)

    hosts = {1: {}, 2: {}, 3: {"etcd_lost": True}}
    write_hosts(stack, nodes, {**hosts, 4: {}}, etcd_version=DEFAULT)
    assert_up_fails(stack, "adds etcd-4 (delete its line; keep etcd_lost: true on etcd-3), run")
    write_hosts(stack, nodes, hosts, etcd_version=DEFAULT)
    assert f"all members run etcd {DEFAULT}" in stack.up().text
    write_hosts(stack, nodes, {**hosts, 4: {}}, etcd_version=DEFAULT)
    stack.up()

    client = connect(stack)
    client.assert_one_healthy_cluster(*names(1, 2, 4))
    assert {status["version"] for status in client.statuses()} == {DEFAULT}
    assert client("get", "kept", "--print-value-only").strip() == "yes"


def test_a_higher_quota_stays_while_another_edit_waits_as_advised(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3, etcd_quota="16MiB", etcd_version=PREVIOUS))
    stack.up()
    client = connect(stack)
    stack.edit(etcd_version=DEFAULT)
    fail_at(nodes, 2, "rollout")
    assert_up_fails(stack, "no rollout now")
    stop_failing(nodes, 2)
    fill(client)

    edits = {"etcd_version": DEFAULT, "etcd_quota": "64MiB"}
    stack.write(inventory(nodes, 4, **edits))
    assert_up_fails(stack, "adds etcd-4 (delete its line; keep the higher etcd_quota), run")
    stack.write(inventory(nodes, 3, **edits))
    assert f"run etcd {DEFAULT}; the alarm NOSPACE has ended" in stack.up().text
    client("put", "again", "yes")
    stack.write(inventory(nodes, 4, **edits))
    assert "NOSPACE" not in stack.up().text
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4))


def test_a_removal_is_taken_back_after_an_unrecorded_uninstall(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    stack.write(inventory(nodes, 2))
    fail_at(nodes, 3, "uninstall", after_its_work=True)
    assert_up_fails(stack, "no uninstall now")
    assert under_way(stack) == {"shrink"}

    stack.write(inventory(nodes, 3))
    fail_at(nodes, 3, "claim")
    assert_up_fails(stack, "no claim now")
    assert under_way(stack) == {"grow"}

    stop_failing(nodes, 3)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.up().changed == {}
