"""What the tests with a real Patroni share."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from dev.clients.patroni import CERTIFICATES, NUMBERS, VIP_CERTIFICATES, Pair
from dev.driver.stack import Stack
from dev.lab import Lab

CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
}
KEY = "/pg/main/leader"


@pytest.fixture
def pair(nodes: Lab) -> Iterator[Pair]:
    """Two more nodes with PostgreSQL, Patroni and vip-manager, not yet configured."""
    try:
        nodes.up_with_postgres(*NUMBERS)
        yield Pair(nodes)
    finally:
        for number in NUMBERS:
            nodes.remove(number)


def switch_over(pair: Pair, leader: str, candidate: str) -> None:
    """Switch over to the candidate, which also takes the virtual IP."""
    pair.assert_replicating(leader)
    pair.patronictl("switchover", "--leader", leader, "--candidate", candidate, "--force")
    pair.wait_until(lambda: pair.leader == candidate, f"switchover to {candidate}")
    pair.wait_for_vip_on(candidate)


def install_client_files(stack: Stack, pair: Pair, patroni: str, directory: Path) -> None:
    """Write the client files, copy them to the nodes, and reload running programs."""
    stack.client(patroni, directory / patroni, "--at", CERTIFICATES)
    stack.client("vip-main", directory / "vip-main", "--at", VIP_CERTIFICATES)
    pair.install_patroni_files(directory / patroni)
    pair.install_vip_manager_files(directory / "vip-main")


def leader_and_replica(pair: Pair) -> tuple[str, str]:
    """The names of the leader and the replica."""
    names = {f"node{number}" for number in NUMBERS}
    leader = pair.leader
    assert leader is not None
    (replica,) = names - {leader}
    return leader, replica


def postgres_processes(pair: Pair) -> list[tuple[str, str, int]]:
    """Role, start and timeline of each PostgreSQL; a demotion or a promotion changes them."""
    return [(member.role, member.started, member.timeline) for member in pair.members()]
