"""A cluster with one member far from the others: the preflight, its advice, a rolling restart."""

from __future__ import annotations

import re

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.writer import LIGHT, Writer
from dev.driver.run import Outcome
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, journal, processes
from tests.live.conftest import Connect, inventory
from tests.live.releases import pinned, with_and_without_peer_timeouts

pytestmark = pytest.mark.slow

NAMES = ("etcd-1", "etcd-2", "etcd-3")
DELAY = 150
FAR_PAIRS = {("etcd-1", "etcd-3"), ("etcd-2", "etcd-3"), ("etcd-3", "etcd-1"), ("etcd-3", "etcd-2")}


def slow_pairs(outcome: Outcome) -> set[tuple[str, str]]:
    """The pairs of members that a successful command has warned of."""
    assert outcome.status == 0, outcome.text
    return {
        (name, peer)
        for name, trips in re.findall(r"warning: (etcd-\d): a round trip takes (.*)", outcome.text)
        for peer in re.findall(r"\d ms to (etcd-\d)", trips)
    }


def follow_advice(stack: Stack, outcome: Outcome) -> None:
    """Set the highest values that a member asks for."""
    for name in ("etcd_heartbeat_interval", "etcd_election_timeout"):
        stack.edit(**{name: max(map(int, re.findall(rf"{name}: (\d+)", outcome.text)))})


def term(client: EtcdctlClient) -> int:
    return max(status["raftTerm"] for status in client.statuses())


def rejections(lab: Lab) -> list[int]:
    return [journal(lab, FIRST + each).count("rejected connection") for each in range(3)]


@with_and_without_peer_timeouts
@pytest.mark.default_election_timeout
def test_far_member_is_reported_and_restarted_without_a_lost_write_or_an_election(
    nodes: Lab, project: Project, connect: Connect, version: str
) -> None:
    nodes.delay(FIRST + 2, DELAY)
    stack = project.stack(inventory(nodes, 3, **pinned(nodes, version)))
    assert slow_pairs(stack.preflight()) == FAR_PAIRS
    assert slow_pairs(stack.up()) == FAR_PAIRS
    client = connect(stack)

    logged, running = rejections(nodes), stack.preflight()
    print(running.text)
    assert slow_pairs(running) == FAR_PAIRS
    assert rejections(nodes) == logged
    follow_advice(stack, running)
    assert not slow_pairs(stack.preflight())

    # The far member leads while the others restart, and then hands over across the slow link.
    client("move-leader", f"{client.members()['etcd-3']['ID']:x}")
    before, first_term = processes(nodes, 3), term(client)
    with Writer(client.access(), LIGHT) as writer:
        rollout = stack.up()
    print(f"{len(writer.acknowledged)} writes, longest gap {writer.longest_gap():.2f} s")
    assert not writer.lost()
    assert not set(processes(nodes, 3)) & set(before)
    transfers = set(re.findall(r"(etcd-\d): restarted after etcd-\d took over", rollout.text))
    assert "etcd-3" in transfers
    assert term(client) == first_term + len(transfers)
    client.assert_one_healthy_cluster(*NAMES)


@with_and_without_peer_timeouts
def test_new_far_host_is_measured_beside_running_members_and_joins(
    nodes: Lab, project: Project, connect: Connect, version: str
) -> None:
    stack = project.running(inventory(nodes, 3, **pinned(nodes, version)))
    nodes.delay(FIRST + 3, DELAY)
    stack.write(inventory(nodes, 4, **pinned(nodes, version)))
    nodes.cut(FIRST + 1, FIRST + 3)
    checked = stack.preflight()
    answering = {("etcd-4", "etcd-1"), ("etcd-4", "etcd-3")}
    assert slow_pairs(checked) == answering | {pair[::-1] for pair in answering}
    assert "etcd-4: this machine cannot reach etcd-2" in checked.text

    nodes.heal(FIRST + 1)
    follow_advice(stack, checked)
    assert not slow_pairs(stack.up())
    connect(stack).assert_one_healthy_cluster(*NAMES, "etcd-4")
