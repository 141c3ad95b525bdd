"""Patroni never meets a learner: not a declared one, and none of a restore or an adoption."""

import itertools
import subprocess

import pytest

from dev.clients.etcdctl import unpack_etcdctl
from dev.clients.patroni import NUMBERS, SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.driver.release import with_release
from dev.driver.stack import CHECKOUT
from dev.lab.releases import ASCENDING, DEFAULT, LEARNER_PREFIXES, VERSIONS
from dev.nodes import foreign
from dev.nodes.inspection import FIRST, journal, process, processes, shell
from dev.waiting import eventually
from etcd_component.advice.database_servers import FIND_CONFIGURATION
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

__all__ = ["pair"]

pytestmark = pytest.mark.slow

PATRONI = {"pg-main": CLIENTS["pg-main"]}
LEARNER = {"etcd_learner": True}
WITH_LEARNER = {1: {}, 2: {}, 3: {}, 4: LEARNER}
VOTER, HIDDEN = (False, "https://"), (True, "unixs://")


def learner_of(version):
    return True, LEARNER_PREFIXES[version]


def roles(client):
    """For each member by name: whether it is a learner, and what precedes its client address."""
    return [
        (each.get("isLearner", False), each["clientURLs"][0].rpartition("/")[0] + "/")
        for _, each in sorted(client.members().items())
    ]


def restart_order(nodes, count):
    """The numbers of the members in the order of their last starts."""
    script = "systemctl show --value -p ExecMainStartTimestampMonotonic etcd"
    return sorted(range(1, count + 1), key=lambda seq: int(shell(nodes, FIRST + seq - 1, script)))


def ask_the_learner_as_documented(stack, nodes, directory, url):
    etcdctl = unpack_etcdctl(nodes, directory, [DEFAULT])
    command = ["sh", CHECKOUT / "examples/clients/learner-status.sh", url]
    environment = stack.login() | {"PATH": f"{etcdctl.parent}:/usr/bin:/bin"}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_patroni_keeps_its_primary_beside_a_declared_learner(project, pair, connect, tmp_path):
    nodes, stack = pair.lab, start_with_hosts(project, pair)
    client, variables = connect(stack), {"etcd_clients": {"pg-main": client_with_hosts(pair)}}
    leader, replica = leader_and_replica(pair)

    with same_primary(pair):
        write_hosts(stack, nodes, WITH_LEARNER, **variables)
        stack.up()
        assert roles(client) == [VOTER, VOTER, VOTER, learner_of(DEFAULT)]
        assert "unixs" not in str(stack.state().outputs)
        assert_status_is_healthy(stack)
        url = f"https://{nodes.address(3)}:2379"
        assert url in ask_the_learner_as_documented(stack, nodes, tmp_path, url)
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


def start_beside_a_learner(project, pair, version):
    """Start etcd with a declared learner, and Patroni; return the stack."""
    stack = project.stack({"inventory": {}})
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    clients = {"pg-main": client_with_hosts(pair)}
    write_hosts(stack, pair.lab, WITH_LEARNER, etcd_version=version, etcd_clients=clients)
    stack.up()
    pair.start_patroni()
    return stack


@pytest.mark.parametrize(("older", "newer"), [*itertools.pairwise(ASCENDING)])
def test_a_declared_learner_is_upgraded_and_downgraded(project, pair, connect, older, newer):
    stack = start_beside_a_learner(project, pair, older)
    client = connect(stack)
    assert roles(client) == [VOTER, VOTER, VOTER, learner_of(older)]
    with same_primary(pair):
        for version in (newer, older):
            stack.edit(etcd_version=version)
            update = words(stack.up())
            assert f"all members run {version}" in update
            assert "can pick" not in update
            assert roles(client) == [VOTER, VOTER, VOTER, learner_of(version)]
            # Patroni may still try the real URL of a learner that has just been hidden.
            is_last = "3.5.35" in (older, newer)
            assert restart_order(pair.lab, 4) == ([1, 2, 3, 4] if is_last else [4, 1, 2, 3])
            assert_status_is_healthy(stack)
    assert stack.preview().changed == {}


def test_patroni_with_an_old_urllib3_tries_the_url_of_3_7_and_goes_on(project, pair):
    pair.install_older_urllib3()
    stack = start_beside_a_learner(project, pair, DEFAULT)
    leader, _ = leader_and_replica(pair)

    def picks_the_learner():
        listed = shell(pair.lab, NUMBERS[0], f"{FIND_CONFIGURATION}; patronictl list 2>&1")
        assert leader in listed
        return f"unixs:///{pair.lab.address(3)}:2379" in listed and "No host specified" in listed

    with same_primary(pair):
        eventually("patronictl picks the learner at random", picks_the_learner)
        stack.edit(etcd_snapshot_count=20000)
        stack.up()
    for number in NUMBERS:
        assert "KeyError" not in journal(pair.lab, number, "patroni")


@pytest.mark.parametrize(
    ("version", "clients", "before"),
    [("3.5.35", PATRONI, HIDDEN), ("3.6.16", {}, (True, "https://")), ("3.7.5", PATRONI, HIDDEN)],
    ids=["hidden on 3.5", "visible on 3.6", "former URL on 3.7"],
)
def test_the_first_update_restarts_only_the_learner(
    nodes, project, connect, version, clients, before
):
    stack = project.stack({"inventory": {}})
    write_hosts(stack, nodes, {1: {}, 2: LEARNER}, etcd_version=version, etcd_clients=clients)
    with_release(stack, "0.10").up()
    assert roles(connect(stack)) == [VOTER, before]
    voter, learner = processes(nodes, 2)
    assert_status_is_healthy(stack)

    assert "etcd-2: restarted" in words(stack.up())
    assert roles(connect(stack)) == [VOTER, learner_of(version)]
    assert process(nodes, FIRST) == voter
    assert process(nodes, FIRST + 1) != learner
    assert_status_is_healthy(stack)
    assert stack.preview().changed == {}


@pytest.mark.parametrize("version", VERSIONS)
def test_a_restore_and_a_lost_state_keep_only_the_learner_hidden(
    nodes, project, connect, tmp_path, version
):
    hosts, variables = {1: {}, 2: {}, 3: LEARNER}, {"etcd_version": version}
    stack = project.stack({"inventory": {}})
    write_hosts(stack, nodes, hosts, **variables)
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
    assert roles(connect(stack)) == [VOTER, VOTER, learner_of(version)]
    joined_as = f'"advertise-client-urls":["{LEARNER_PREFIXES[version]}{nodes.address(1)}'
    assert joined_as in journal(nodes, FIRST + 1)
    assert stack.preview().changed == {}

    if version == DEFAULT:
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
    is_first = update.index("etcd-4: adopted") < update.index("etcd-1: adopted")
    assert is_first == (version != "3.5.35")
    assert "Patroni can pick" not in update
    assert roles(connect(stack)) == [VOTER, VOTER, VOTER, learner_of(version)]
    assert stack.preview().changed == {}
