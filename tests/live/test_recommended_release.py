"""Patroni and vip-manager work with the release of etcd that new projects name."""

import pytest

from dev.clients.patroni import CERTIFICATES, NUMBERS, VIP_CERTIFICATES, Pair
from etcd_component.model import releases
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

CLIENTS = {
    "pg": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip": {"kind": "vip-manager", "prefix": "/pg/main/"},
}


@pytest.mark.default_election_timeout
def test_the_primary_outlasts_a_rolling_restart_and_the_replica_takes_over_when_it_dies(
    nodes, project, connect, tmp_path, request
):
    version = releases.default()
    stack = project.stack(inventory(nodes, 3, etcd_version=version, etcd_clients=CLIENTS))
    assert "to upgrade" not in stack.up().text
    assert {status["version"] for status in connect(stack).statuses()} == {version}

    request.addfinalizer(lambda: [nodes.remove(number) for number in NUMBERS])
    nodes.up_with_postgres(*NUMBERS)
    pair = Pair(nodes)
    stack.client("pg", tmp_path / "pg", "--at", CERTIFICATES)
    stack.client("vip", tmp_path / "vip", "--at", VIP_CERTIFICATES)
    pair.install_patroni_files(tmp_path / "pg")
    pair.install_vip_manager_files(tmp_path / "vip")
    pair.start()
    first = pair.leader
    (second,) = {member.name for member in pair.members()} - {first}
    pair.wait_for_vip_on(first)
    pair.sql("create table kept as select 'from the beginning' as text")

    with pair.without_failover("a rolling restart of etcd"):
        stack.edit(etcd_snapshot_count=20000)
        stack.up()
    pair.wait_for_vip_on(first)

    pair.assert_replicating(first)
    nodes.kill(first)
    pair.eventually(f"failover to {second}", lambda: pair.leader == second)
    pair.wait_for_vip_on(second)
    nodes.start(first)
    pair.assert_replicating(second)
    assert pair.sql("select text, pg_is_in_recovery() from kept") == "from the beginning|f"
