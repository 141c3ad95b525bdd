"""A restore without Patroni's current keys, under a Patroni whose replica lags or is empty."""

from __future__ import annotations

import base64
import json
import re

import pytest

from dev.clients.candidates import choose_candidate
from dev.clients.patroni import CERTIFICATES, SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import FIRST, shell
from tests.live.data import keys
from tests.live.hosts import names, write_hosts
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    leader_and_replica,
    pair,
    same_primary,
    with_patroni_4_and_5,
)
from tests.live.status import read_status, type_in

__all__ = ["pair"]

VARIABLES = {"etcd_clients": {"pg-main": CLIENTS["pg-main"]}, "etcd_safeguard": False}
ROWS = "50000"
"""Their WAL is several times Patroni's default `maximum_lag_on_failover`."""
DATA = "/var/lib/postgresql/pair"
INITIALIZE = "/pg/main/initialize"
LOST = {"etcd_lost": True}
LEARNER = {"etcd_learner": True}
FAILOVER = "patronictl failover --candidate NAME --force"


@pytest.fixture(autouse=True)
def _heal(pair):
    """The cut of a test that fails would outlast the removal of the servers."""
    yield
    pair.lab.heal(pair.numbers[0])


@pytest.fixture
def start_etcd(project, nodes):
    def start(hosts):
        addressed = {nodes.address(seq - 1): {"etcd_seq": seq, **hosts[seq]} for seq in hosts}
        group = {"hosts": addressed, "vars": {"etcd_cluster": "etcd", **VARIABLES}}
        return project.running({"inventory": {"etcd": group}})

    return start


def copy_files(stack, pair, directory):
    stack.client("pg-main", directory, "--at", CERTIFICATES)
    pair.copy_patroni_files(directory)


def start_patroni(stack, pair, directory, **config):
    """Return the names of the primary and the replica."""
    copy_files(stack, pair, directory / "files")
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES | config)
    pair.start_patroni()
    return leader_and_replica(pair)


def sql(pair, name, statement):
    return pair.sql_on(pair.lab.naming.number(name), statement)


def write_rows_that_the_replica_misses(pair, primary):
    """The replica must be unable to connect again."""
    sql(pair, primary, "select pg_terminate_backend(pid, 20000) from pg_stat_replication")
    sql(pair, primary, f"create table missed as select generate_series(1, {ROWS})")
    assert sql(pair, primary, "select count(*) from missed") == ROWS


def replace_machine(nodes):
    nodes.kill(FIRST)
    nodes.wipe(FIRST)
    nodes.start(FIRST)


def restore(stack):
    """Apply the edit, whose preview must name the block."""
    assert "THE ELECTION IS BLOCKED in /pg/main/" in " ".join(stack.save_plan().text.split())
    return update(stack)


def update(stack):
    """Run an update, and return its last paragraph."""
    return " ".join(stack.up().text.split()).rpartition("Cluster etcd: PostgreSQL cluster")[2]


def assert_named(outcome):
    assert "has NO PRIMARY, unless one still runs without etcd: its election is blocked" in outcome
    assert "`etcd-cluster status`, and follow its fix." in outcome
    assert "warning:" not in outcome


def assert_all_wait(pair, client):
    """Each running Patroni has had the chance to take the lock, and none has."""
    for _ in range(3):
        pair.wait_for_contact()
    assert (pair.leader, client("get", KEY)) == (None, ""), pair.journals()


def assert_status_names_the_block(stack):
    status = read_status(stack.patient)
    assert status.cluster["postgres"]["findings"][0]["key"] == "scope-election-held"
    for command in ("patronictl list", FAILOVER):
        assert command in json.dumps(status.document)


def name_the_leader(pair, replica):
    """Take the printed steps, on the server that must not win."""

    def choose():
        return choose_candidate(pair.run_on(replica, "patronictl list -f json"), len(pair.numbers))

    pair.eventually("the position of each server", choose)
    print(pair.run_on(replica, "patronictl list"))
    print(pair.run_on(replica, FAILOVER.replace("NAME", choose())))


def assert_no_row_is_lost(pair, client, primary, replica):
    pair.assert_replicating(primary)
    for name in (primary, replica):
        pair.eventually(
            f"all rows on {name}",
            lambda name=name: sql(pair, name, "select count(*) from missed") == ROWS,
        )
    assert "promoted self" not in pair.run_on(replica, "journalctl -q -o cat -u patroni")
    pair.eventually(
        "the end of the block",
        lambda: (
            json.loads(client("get", "/pg/main/status", "--print-value-only"))["optime"] < 2**40
        ),
    )


@with_patroni_4_and_5
def test_no_replica_wins_over_a_demoted_primary_on_a_new_machine(
    pair, nodes, start_etcd, connect, tmp_path
):
    stack = start_etcd({1: {}})
    primary, replica = start_patroni(stack, pair, tmp_path)
    connect(stack)("snapshot", "save", str(tmp_path / "old.db"))
    nodes.cut(replica, primary)
    write_rows_that_the_replica_misses(pair, primary)
    replace_machine(nodes)
    pair.eventually("the demotion", lambda: pair.leader is None)

    stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
    printed = restore(stack)
    assert_all_wait(pair, connect(stack))
    assert_named(printed)  # The snapshot has the leader's key.
    assert_status_names_the_block(stack)

    nodes.heal(replica)
    name_the_leader(pair, replica)
    assert_no_row_is_lost(pair, connect(stack), primary, replica)


@pytest.mark.slow
def test_no_replica_wins_over_a_stopped_primary_after_a_destroy(
    pair, nodes, start_etcd, connect, tmp_path
):
    """The source is the final snapshot, and the replica's Patroni starts first."""
    stack = start_etcd({1: {}})
    primary, replica = start_patroni(stack, pair, tmp_path)
    pair.run_on(replica, "systemctl stop patroni")
    write_rows_that_the_replica_misses(pair, primary)
    pair.run_on(primary, "systemctl stop patroni")
    stack.destroy()
    final = shell(nodes, FIRST, "base64 -w0 /var/backups/etcd/final/*.db")
    (tmp_path / "final.db").write_bytes(base64.b64decode(final))

    stack.edit(etcd_restore={"from": str(tmp_path / "final.db"), "number": 1})
    assert_named(restore(stack))
    assert_status_names_the_block(stack)
    copy_files(stack, pair, tmp_path / "new")
    pair.run_on(replica, "systemctl start patroni")
    waits = "journalctl -q -o cat -u patroni | grep -c 'exceeds maximum replication lag' || :"
    pair.eventually("two elections", lambda: int(pair.run_on(replica, waits)) > 1)
    pair.run_on(primary, "systemctl start patroni")
    assert_all_wait(pair, connect(stack))

    name_the_leader(pair, replica)
    assert_no_row_is_lost(pair, connect(stack), primary, replica)


@pytest.mark.slow
def test_a_failsafe_primary_ends_the_block_of_a_scope_that_the_backup_lacks(
    pair, nodes, start_etcd, connect, tmp_path
):
    """Afterwards Patroni fails over by itself again."""
    stack = start_etcd({1: {}})
    client = connect(stack)
    client("snapshot", "save", str(tmp_path / "old.db"))
    primary, replica = start_patroni(stack, pair, tmp_path, failsafe_mode=True)
    pair.eventually("the failsafe key", lambda: replica in client("get", "/pg/main/failsafe"))
    # The failsafe mode needs the replica's REST API, so only the replication is cut.
    rules = "/var/lib/postgresql/pair/pg_hba.conf"
    pair.run_on(primary, f"sed -i '1i host replication all all reject' {rules}")
    sql(pair, primary, "select pg_reload_conf(), pg_sleep(1)")
    write_rows_that_the_replica_misses(pair, primary)

    with same_primary(pair):
        replace_machine(nodes)
        stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
        restore(stack)
        pair.eventually("the lock", lambda: primary in client("get", KEY))
        locked = client.json("get", KEY)["kvs"][0]["create_revision"]
        assert str(2**63 - 1) in client("get", "/pg/main/status", f"--rev={locked}")
        pair.run_on(primary, f"sed -i '/all all reject/d' {rules}")
        sql(pair, primary, "select pg_reload_conf()")
    assert_no_row_is_lost(pair, client, primary, replica)
    assert "scope-election-held" not in json.dumps(read_status(stack.patient).document)

    pair.run_on(primary, "systemctl stop patroni")
    pair.eventually("a failover", lambda: pair.leader == replica)
    assert sql(pair, replica, "select count(*) from missed") == ROWS


def wait_until_it_asks_for_a_leader(pair, name):
    """Wait for three cycles of a Patroni without data. It must not have created a database."""
    journal = (
        "journalctl -q -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID patroni)"
    )

    def has_decided():
        log = pair.run_on(name, journal)
        assert "bootstrap a new cluster" not in log, log
        return log.count("waiting for leader to bootstrap") > 2

    pair.eventually(f"three cycles on {name}", has_decided)
    assert pair.run_on(name, f"ls -A {DATA} 2>/dev/null || :") == ""


def postgres_findings(stack):
    postgres = read_status(stack.patient).cluster["postgres"]
    return {each["key"]: each for each in postgres["findings"]}


@pytest.mark.slow
def test_no_empty_server_leads_a_scope_that_the_backup_lacks(
    pair, nodes, start_etcd, connect, tmp_path
):
    """The empty server is the first to reach etcd, and is still there after a second restore."""
    stack = start_etcd({1: {}})
    connect(stack)("snapshot", "save", str(tmp_path / "old.db"))
    primary, empty = start_patroni(stack, pair, tmp_path)
    system = connect(stack)("get", INITIALIZE)
    pair.run_on(empty, f"systemctl stop patroni && rm -r {DATA}")
    write_rows_that_the_replica_misses(pair, primary)
    pair.run_on(primary, "systemctl stop patroni")
    replace_machine(nodes)

    for number in (1, 2):
        stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": number})
        assert_named(update(stack))
        pair.run_on(empty, "systemctl start patroni")
        wait_until_it_asks_for_a_leader(pair, empty)
        assert_status_names_the_block(stack)
        pair.run_on(empty, "systemctl stop patroni")

    pair.run_on_both("systemctl start patroni")
    client = connect(stack)
    assert_all_wait(pair, client)
    assert [*postgres_findings(stack)] == ["scope-election-held"]
    listing = "patronictl list -f json"
    pair.eventually("a position", lambda: choose_candidate(pair.run_on(empty, listing), 1))
    pair.run_on(empty, FAILOVER.replace("NAME", choose_candidate(pair.run_on(empty, listing), 1)))
    assert_no_row_is_lost(pair, client, primary, empty)
    assert client("get", INITIALIZE) == system


@pytest.mark.slow
def test_a_new_scope_starts_after_the_command_in_the_note(
    pair, nodes, start_etcd, connect, etcdctl, tmp_path
):
    stack = start_etcd({1: {}})
    connect(stack)("snapshot", "save", str(tmp_path / "old.db"))
    replace_machine(nodes)
    stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
    stack.up()
    copy_files(stack, pair, tmp_path / "files")
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    pair.run_on_both("systemctl start patroni")
    for number in pair.numbers:
        wait_until_it_asks_for_a_leader(pair, f"node{number}")

    printed = stack.patient.status().text
    print(printed)
    (command,) = re.findall(r"`([^`]*etcdctl del[^`]*)`", " ".join(printed.split()))
    assert postgres_findings(stack)["scope-may-be-new"]["note"]
    type_in(stack, command, etcdctl)

    pair.eventually("a leader and a replica", lambda: pair.is_replicating)
    leader, replica = leader_and_replica(pair)
    pair.assert_replicating(leader)
    assert not {"scope-election-held", "scope-may-be-new"} & {*postgres_findings(stack)}
    pair.run_on(leader, "systemctl stop patroni")
    pair.eventually("a failover", lambda: pair.leader == replica)


@pytest.mark.slow
def test_an_outdated_survivor_beside_a_learner_lets_no_replica_win(
    pair, nodes, start_etcd, connect, tmp_path
):
    """The survivor's keys call the replica synchronous, and the learner reports a dead leader."""
    stack = start_etcd({1: {}, 2: {}, 3: {}, 4: LEARNER})
    primary, replica = start_patroni(stack, pair, tmp_path, synchronous_mode=True)
    pair.eventually("a synchronous standby", lambda: "Sync Standby" in pair.members_in_etcd())
    voters, survivor, learner = (FIRST, FIRST + 1), FIRST + 2, FIRST + 3
    for number in voters:
        nodes.cut(learner, number)
    shell(nodes, survivor, "systemctl stop etcd")
    pair.patronictl("edit-config", "--force", "--set=synchronous_mode=false")
    pair.eventually(
        "asynchronous commits", lambda: not sql(pair, primary, "show synchronous_standby_names")
    )
    nodes.cut(replica, primary)
    write_rows_that_the_replica_misses(pair, primary)
    for number in voters:
        nodes.kill(number)
    shell(nodes, survivor, "systemctl start --no-block etcd")
    pair.eventually("the demotion", lambda: pair.leader is None)

    hosts = {1: LOST, 2: LOST, 3: {}, 4: LEARNER}
    write_hosts(stack, nodes, hosts, etcd_restore={"from": "etcd-3", "number": 1}, **VARIABLES)
    printed = restore(stack)
    client = connect(stack)
    assert_all_wait(pair, client)
    assert_named(printed)
    # The snapshot has the leader's key.
    assert_status_names_the_block(stack)

    nodes.heal(replica)
    name_the_leader(pair, replica)
    assert_no_row_is_lost(pair, client, primary, replica)
    config = json.loads(client("get", "/pg/main/config", "--print-value-only"))
    assert (config["loop_wait"], config["synchronous_mode"]) == (SHORT_TIMES["loop_wait"], False)


@pytest.mark.slow
def test_a_learner_with_the_newest_data_is_restored_as_advised(nodes, start_etcd, connect):
    stack = start_etcd({1: {}, 2: {}, 3: {}, 4: LEARNER})
    shell(nodes, FIRST + 2, "systemctl stop etcd")
    for key in ("/only-on-the-learner", "/perhaps"):
        connect(stack)("put", key, "1")
    for number in (FIRST, FIRST + 1):
        nodes.kill(number)

    def attempt(survivor, fourth):
        hosts, source = {1: LOST, 2: LOST, 3: {}, 4: fourth}, {"from": survivor, "number": 1}
        write_hosts(stack, nodes, hosts, etcd_restore=source, **VARIABLES)
        return stack.up(check=fourth != LEARNER).text

    refused = attempt("etcd-3", LEARNER)
    assert "Restore from: etcd-4" in refused
    assert "its election is blocked" not in refused
    assert "delete its etcd_learner" in attempt("etcd-4", LEARNER)
    attempt("etcd-4", {})
    assert "/only-on-the-learner" in keys(connect(stack))
    connect(stack).assert_one_healthy_cluster(*names(3, 4))
