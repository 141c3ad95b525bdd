"""Patroni never meets a learner: not a declared one, and none of a restore or an adoption."""

import subprocess

import pytest

from dev.clients.etcdctl import unpack_etcdctl
from dev.clients.patroni import NUMBERS
from dev.lab.releases import RECOMMENDED, VERSIONS
from dev.nodes import foreign
from dev.nodes.inspection import FIRST, journal, process, processes, shell
from dev.waiting import eventually
from tests.live.adoptions import described, inspected
from tests.live.data import keys
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import (
    CLIENTS,
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_with_hosts,
)
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = [pytest.mark.feature("members", "patroni"), pytest.mark.slow]

PATRONI = {"pg-main": CLIENTS["pg-main"]}
LEARNER = {"etcd_learner": True}
WITH_LEARNER = {1: {}, 2: {}, 3: {}, 4: LEARNER}
VOTER, HIDDEN = (False, "https"), (True, "unixs")


def roles(client):
    """For each member in the order of the names: whether it is a learner, and its scheme."""
    return [
        (each.get("isLearner", False), each["clientURLs"][0].partition(":")[0])
        for _, each in sorted(client.members().items())
    ]


def restart_order(nodes, count):
    """The numbers of the members in the order of their last starts."""
    script = "systemctl show --value -p ExecMainStartTimestampMonotonic etcd"
    return sorted(range(1, count + 1), key=lambda seq: int(shell(nodes, FIRST + seq - 1, script)))


def ask_the_learner_as_documented(stack, nodes, directory):
    etcdctl = unpack_etcdctl(nodes, directory, [RECOMMENDED])
    script = documented.status_of_a_learner(nodes.naming.subnet)
    login, _, commands = script.partition("\n")
    assert login == 'eval "$(etcd-cluster etcdctl)"'
    environment = stack.login() | {"PATH": f"{etcdctl.parent}:/usr/bin:/bin"}
    done = subprocess.run(
        ["sh", "-ec", commands], env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_patroni_keeps_its_primary_beside_a_declared_learner(project, pair, connect, tmp_path):
    nodes, stack = pair.lab, start_with_hosts(project, pair)
    client, variables = connect(stack), {"etcd_clients": {"pg-main": client_with_hosts(pair)}}
    leader, replica = leader_and_replica(pair)

    with same_primary(pair):
        write_hosts(stack, nodes, WITH_LEARNER, **variables)
        stack.up()
        assert roles(client) == [VOTER, VOTER, VOTER, HIDDEN]
        assert "unixs" not in str(stack.state().outputs)
        assert_status_is_healthy(stack)
        assert f"https://{nodes.address(3)}:2379" in ask_the_learner_as_documented(
            stack, nodes, tmp_path
        )
        assert client.run("endpoint", "status", "--cluster").returncode

        # Each run picks a member at random, and one in four would meet a visible learner.
        for _ in range(12):
            assert leader in pair.patronictl("list")
        # A start makes Patroni read the member list at once.
        pair.patronictl("pause", "--wait")
        for name in (leader, replica):
            pair.restart_patroni(name)
        pair.patronictl("resume", "--wait")

        stack.edit(etcd_snapshot_count=20000)
        assert "learner" not in words(stack.up()).replace("learner, in sync", "")
        assert restart_order(nodes, 4) == [4, 1, 2, 3]

        voters, learner = processes(nodes, 3), process(nodes, FIRST + 3)
        variables["etcd_snapshot_count"] = 20000
        write_hosts(stack, nodes, WITH_LEARNER | {4: {}}, **variables)
        assert "etcd-4 restarts with its real client URL and is promoted" in words(stack.preview())
        assert "etcd-4: restarted" not in words(stack.up())
        assert roles(client) == [VOTER] * 4
        assert processes(nodes, 3) == voters
        assert process(nodes, FIRST + 3) != learner

    for number in NUMBERS:
        assert "not supported for learner" not in journal(nodes, number, "patroni")
    assert stack.preview().changed == {}


@pytest.mark.parametrize("version", VERSIONS)
def test_a_restore_and_a_lost_state_keep_only_the_learner_hidden(
    nodes, project, connect, tmp_path, version
):
    hosts, variables = {1: {}, 2: {}, 3: LEARNER}, {"etcd_version": version}
    stack = project.stack({"inventory": {}})
    write_hosts(stack, nodes, hosts, etcd_clients=PATRONI, **variables)
    stack.up()
    connect(stack)("put", "/kept", "1")
    snapshot = tmp_path / "saved.db"
    saved = connect(stack).run(
        "snapshot", "save", str(snapshot), ETCDCTL_ENDPOINTS=connect(stack).endpoints[0]
    )
    assert saved.returncode == 0, saved.stderr
    connect(stack)("put", "/later", "1")

    stack.edit(etcd_restore={"from": str(snapshot), "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/kept"]
    assert roles(connect(stack)) == [VOTER, VOTER, HIDDEN]
    assert '"advertise-client-urls":["unixs://' in journal(nodes, FIRST + 1)
    assert stack.preview().changed == {}

    if version == RECOMMENDED:
        config, printed = inspected(project, 3)
        assert "unixs" not in printed
        assert config["inventory"]["etcd"]["hosts"][nodes.address(2)]["etcd_learner"]


@pytest.mark.parametrize("version", VERSIONS)
def test_an_adoption_hides_the_learner_before_it_stops_a_voter(nodes, project, connect, version):
    former = foreign.pigsty(nodes, 4, version=version)
    url = f"https://{former.address(4)}:2380"
    former.shell(4, f"systemctl stop etcd; rm -r {former.data_dir}/member")
    former.insist("cluster/member/remove", {"ID": former.member_ids()[url]})
    former.insist("cluster/member/add", {"peerURLs": [url], "isLearner": True})
    former.options["initial-cluster-state"] = "existing"
    former.run_playbook(4)
    eventually(
        "the learner runs",
        lambda: former.shell(4, "systemctl is-active etcd", check=False).strip() == "active",
    )

    config = described(
        former, 4, etcd_version=version, etcd_adopt=former.cluster_id, etcd_clients=PATRONI
    )
    config["inventory"]["etcd"]["hosts"][former.address(4)] |= LEARNER
    stack = project.stack(config)
    stack.set_secret("etcd_root_password", foreign.PASSWORD)
    stack.set_secret("etcd_ca_key", former.ca_key)
    update = words(stack.up())
    assert update.index("etcd-4: adopted") < update.index("etcd-1: adopted")
    assert "Patroni can pick" not in update
    assert roles(connect(stack)) == [VOTER, VOTER, VOTER, HIDDEN]
    assert stack.preview().changed == {}
