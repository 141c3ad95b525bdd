"""Pulumi's options `--target` and `--replace` work, or are rejected with the reason."""

from __future__ import annotations

import pytest

from dev.driver.run import Outcome
from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, processes
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names
from tests.live.runs import up
from tests.support.instructions import documented

pytestmark = pytest.mark.slow


def test_target_and_replace_are_rejected_where_they_would_break_members(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before = processes(nodes, 3)

    patterns = ["**etcd-1-node", "**etcd-owner", "**etcd-bootstrap", "**PrivateKey::etcd-ca"]
    argv = [f"--replace={pattern}" for pattern in patterns]
    for refused in (stack.preview(*argv, check=False), up(stack, *argv)):
        assert refused.status != 0
        assert "4 configuration errors" in refused.text
        assert "this would uninstall etcd-1 with its data" in refused.text
    assert processes(nodes, 3) == before

    # A rollout without its files would count as done, and etcd-1 would never restart.
    stack.edit(etcd_snapshot_count=20000)
    refused = up(stack, "--target", "**etcd-1-rollout")
    assert refused.status != 0
    assert "etcd-1-config or etcd-1-tls was left out" in refused.text
    assert up(stack, "--target", "**etcd-1-config").status == 0
    assert processes(nodes, 3) == before
    stack.up()
    assert not set(processes(nodes, 3)) & set(before)
    assert stack.up().changed == {}

    replaced = up(stack, "--replace", "**etcd-2-member")
    assert replaced.status == 0, replaced.text
    assert "etcd-2: joined the cluster" in replaced.text
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert stack.up().changed == {}


def test_targeted_destroy_is_rejected_when_the_rest_would_lose_quorum(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    second = process(nodes, FIRST + 1)

    def destroy(*argv: str) -> Outcome:
        target = ("--target", "**etcd-2-member")
        return stack.pulumi("destroy", "--yes", "--skip-preview", *target, *argv, check=False)

    refused = destroy()
    assert refused.status != 0
    assert "--target-dependents" in refused.text
    nodes.kill(FIRST)
    refused = destroy("--target-dependents")
    assert refused.status != 0
    assert "etcd-2 cannot leave: 2 of the 2 remaining voters must be healthy" in refused.text
    assert process(nodes, FIRST + 1) == second

    nodes.start(FIRST)
    assert destroy("--target-dependents").status == 0
    assert set(connect(stack).members()) == {"etcd-1", "etcd-3"}
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert stack.up().changed == {}


def test_replacing_the_only_member_is_rejected_and_refresh_changes_nothing(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 1))
    connect(stack)("put", "kept", "for ever")
    before = processes(nodes, 1)
    refused = up(stack, "--replace", "**etcd-1-member")
    assert refused.status != 0
    assert "it is the only member, and removing it would end the cluster" in refused.text

    program, *argv = documented.after_a_refused_replacement()
    assert program == "pulumi"
    assert not stack.pulumi(*argv).changed

    assert stack.up().changed == {}
    assert processes(nodes, 1) == before
    assert connect(stack)("get", "kept", "--print-value-only") == "for ever"
