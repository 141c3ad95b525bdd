"""What the tests with a real Patroni share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from dev.clients.patroni import CERTIFICATES, NUMBERS, SHORT_TIMES, VIP_CERTIFICATES, Member, Pair
from dev.clients.patroni_layouts import DIRECTORY
from dev.clients.rows import writing_rows
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.lab.postgres import PATRONI_5
from tests.live.conftest import inventory

CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
}
KEY = "/pg/main/leader"

with_patroni_5 = pytest.mark.parametrize("pair", [PATRONI_5], indirect=True)
with_patroni_4_and_5 = pytest.mark.parametrize(
    "pair", [pytest.param("", id="locked", marks=pytest.mark.slow), PATRONI_5], indirect=True
)


@pytest.fixture
def pair(nodes: Lab, request: pytest.FixtureRequest) -> Iterator[Pair]:
    """Two more nodes with PostgreSQL, Patroni and vip-manager, not yet configured."""
    try:
        nodes.up_with_postgres(*NUMBERS)
        if release := getattr(request, "param", ""):
            Pair(nodes).install_patroni(release)
        yield Pair(nodes)
    finally:
        for number in NUMBERS:
            nodes.remove(number)


def start_cluster_and_pair(project, pair, directory, variables=None, **config):
    """Start etcd, Patroni with this dynamic configuration, and vip-manager; return the stack."""
    stack = project.running(inventory(pair.lab, 3, etcd_clients=CLIENTS, **(variables or {})))
    install_client_files(stack, pair, "pg-main", directory)
    pair.start(**config)
    pair.wait_for_vip_on(pair.leader)
    pair.sql("create table kept (text text); insert into kept values ('from the beginning')")
    return stack


def client_with_hosts(pair, layout=DIRECTORY):
    """Return Patroni's client with the pair as its `hosts`."""
    config = {} if layout.is_directory else {"config": layout.argument}
    return CLIENTS["pg-main"] | {"hosts": pair.addresses} | config


def start_with_hosts(project, pair, size=3, **config):
    """Start etcd, and a new Patroni on a directory that an update has filled; return the stack."""
    stack = project.running(inventory(pair.lab, size))
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES | config)
    stack.edit(etcd_clients={"pg-main": client_with_hosts(pair)})
    stack.up()
    pair.start_patroni()
    return stack


def start_as_installed(project, pair, layouts, directory, person=None):
    """Start etcd, and a Patroni that its installer has connected to it; return the stack.

    With the environment of a `person`, the stack has `openssh`, and logs in as a user with sudo.
    """
    config = inventory(pair.lab, 3, etcd_clients={"pg-main": CLIENTS["pg-main"]})
    login = {"sshTransport": "openssh", "sshUser": "admin"} if person else {}
    stack = project.stack(login | config)
    stack.environment |= person or {}
    stack.up()
    stack.client("pg-main", directory / "pg-main", "--at", CERTIFICATES)
    pair.configure(layouts, directory / "pg-main", **SHORT_TIMES)
    pair.start_patroni()
    return stack


@contextmanager
def same_primary(pair):
    """Write rows meanwhile. No row may be lost, and no PostgreSQL may restart or change its role.

    Unlike `Pair.without_failover`, this allows Patroni to restart, and to lose etcd in a pause.
    """
    (leader, _), before = leader_and_replica(pair), postgres_processes(pair)
    with writing_rows(pair) as rows:
        yield
        # Patroni demotes in its next cycle, so each member must complete one.
        for _ in range(2):
            pair.wait_for_contact()
        pair.assert_replicating(leader)
        if pair.has_vip_manager:
            pair.wait_for_vip_on(leader)
    assert {*rows.values()} == {leader}
    assert postgres_processes(pair) == before, pair.journals(100)


def switch_over(pair: Pair, leader: str, candidate: str) -> None:
    """Switch over to the candidate, which also takes the virtual IP."""
    pair.assert_replicating(leader)
    pair.patronictl("switchover", "--leader", leader, "--candidate", candidate, "--force")
    pair.eventually(f"switchover to {candidate}", lambda: pair.leader == candidate)
    pair.wait_for_vip_on(candidate)


def install_client_files(stack: Stack, pair: Pair, patroni: str, directory: Path) -> None:
    """Write the client files, copy them to the nodes, and reload running programs."""
    stack.client(patroni, directory / patroni, "--at", CERTIFICATES)
    stack.client("vip-main", directory / "vip-main", "--at", VIP_CERTIFICATES)
    pair.install_patroni_files(directory / patroni)
    pair.install_vip_manager_files(directory / "vip-main")


def leader_and_replica(pair: Pair) -> tuple[str, str]:
    """The names of the leader and the replica."""
    names = {f"node{number}" for number in pair.numbers}
    leader = None

    def answers() -> bool:
        nonlocal leader
        leader = pair.leader
        return leader is not None

    # A Patroni that answers too late is left out of the members.
    pair.eventually("answer of the leader", answers)
    assert leader is not None
    (replica,) = names - {leader}
    return leader, replica


def postgres_processes(pair: Pair) -> list[tuple[str, str, int]]:
    """Role, start and timeline of each PostgreSQL; a demotion or a promotion changes them."""
    members: list[Member] = []

    def all_answer() -> bool:
        members[:] = [member for member in pair.members() if member.started]
        return len(members) == len(pair.numbers)

    # Patroni omits the start and the timeline if PostgreSQL takes two seconds to answer.
    pair.eventually("answer of each PostgreSQL", all_answer)
    return [(member.role, member.started, member.timeline) for member in members]
