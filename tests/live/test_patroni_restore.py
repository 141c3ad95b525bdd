"""A restore of etcd under a real Patroni, with a backup from the time of another primary."""

from __future__ import annotations

import base64
import json
import re

import pytest

from dev.clients.patroni import NUMBERS, PATRONI
from dev.clients.rows import writing_rows
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    install_client_files,
    leader_and_replica,
    pair,
    switch_over,
)
from tests.support.instructions import documented

__all__ = ["pair"]

VARIABLES = {"etcd_clients": CLIENTS, "etcd_backup": True}
SECRET = "a-password-in-the-config"
LOST = {"etcd_lost": True}


@pytest.fixture
def stack(pair, project, connect, tmp_path):
    """A cluster whose backup, and the file `old.db`, name the replica as the leader."""
    stack = project.running(inventory(pair.lab, 3, **VARIABLES))
    # After five minutes the other members would take their first backups, which become `latest`.
    for number in range(FIRST, FIRST + 3):
        shell(pair.lab, number, "systemctl stop etcd_backup.timer")
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start(loop_wait=2, synchronous_mode=True)
    wait_for_standby(pair)
    connect(stack)("put", "/app/leader", "old")
    shell(pair.lab, FIRST, "etcd-node backup")
    newest = shell(pair.lab, FIRST, "base64 -w0 $(ls /var/backups/etcd/*.db | tail -n 1)")
    (tmp_path / "old.db").write_bytes(base64.b64decode(newest))
    connect(stack)("put", "/app/leader", "new")
    switch_over(pair, *leader_and_replica(pair))
    wait_for_standby(pair)
    return stack


def wait_for_standby(pair):
    pair.eventually("synchronous standby", lambda: "Sync Standby" in pair.members_in_etcd())


def configure(pair, *settings):
    pair.patronictl("edit-config", "--force", *(f"--set={each}" for each in settings))


def value(client, key):
    return client("get", key, "--print-value-only")


def assert_locked_by(pair, client, leader):
    pair.eventually("leader key", lambda: value(client, KEY))
    assert value(client, KEY) == leader


def resume_as_the_status_says(stack, pair, leader):
    """The command to paste comes once etcd has served for a `ttl`."""
    advised = []

    def is_advised():
        advised[:] = re.findall("export .*patronictl resume .*", stack.patient.status().text)
        return advised

    pair.eventually("the advice to resume", is_advised)
    assert "Success" in shell(pair.lab, pair.lab.naming.number(leader), *advised)


def test_a_former_primary_that_lags_is_not_promoted_and_the_pause_stays(
    pair, nodes, stack, connect
):
    """The member that restores has missed the pause, so it must get it from the others."""
    leader, former = leader_and_replica(pair)
    shell(nodes, FIRST, "systemctl stop etcd && rm -r /data/etcd/member/wal")
    configure(pair, "synchronous_mode=false", f"note={SECRET}")
    pair.eventually("asynchronous commits", lambda: not pair.sql("show synchronous_standby_names"))
    tag = "echo 'tags: {nofailover: true}' >/etc/patroni/tags.yml; systemctl reload patroni"
    shell(nodes, nodes.naming.number(former), tag)
    pair.patronictl("pause", "--wait")
    config = value(connect(stack), "/pg/main/config")

    with writing_rows(pair) as rows, pair.without_failover("a restore"):
        nodes.cut(former, leader)
        stack.edit(etcd_restore={"from": "latest", "number": 1})
        previewed, restored = stack.save_plan().text, stack.up().text
        client = connect(stack)
        assert_locked_by(pair, client, leader)
        nodes.heal(former)
        resume_as_the_status_says(stack, pair, leader)

    assert {*rows.values()} == {leader}
    outcome = " ".join(restored.split()).rpartition("PostgreSQL cluster ")[2]
    assert outcome.startswith(f"main has the primary {leader}, as before, but is paused")
    assert "Run `etcd-cluster status`, which says whether and how to resume." in outcome
    assert "warning:" not in outcome
    assert "Patroni's keys in /pg/main/ and any other scope do NOT GO BACK IN TIME" in previewed
    first = client.json("get", "/pg/main/config")["kvs"][0]["mod_revision"] - 1
    assert client("get", "/pg/main/config", "--print-value-only", f"--rev={first}") == config
    edited = client.json("get", "/pg/main/initialize")["kvs"][0]["mod_revision"]
    assert client("get", KEY, f"--rev={edited}") == ""
    assert "compacted" in client.run("get", KEY, f"--rev={edited - 1}").stderr
    assert value(client, "/app/leader") == "old"
    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert not any(SECRET in text for text in (previewed, restored, state))
    assert shell(nodes, FIRST, "find /data/etcd -name 'restore-*'") == ""


@pytest.mark.slow
def test_a_former_primary_that_lags_is_not_promoted_with_patronis_defaults(
    pair, nodes, stack, connect
):
    """No pause, failsafe mode or tag protects the primary, and the replica cannot ask it."""
    client, (leader, former) = connect(stack), leader_and_replica(pair)

    def on(name, script):
        return shell(nodes, nodes.naming.number(name), script)

    def sql(statement):
        return on(leader, f'psql -U postgres -qAtc "{statement}"')

    configure(pair, "synchronous_mode=false")
    pair.eventually("asynchronous commits", lambda: not sql("show synchronous_standby_names"))
    with writing_rows(pair) as rows:
        nodes.cut(former, leader)
        sql("create table missed as select generate_series(1, 50000)")
        position = int(sql("select pg_current_wal_flush_lsn() - '0/0'"))
        pair.eventually(
            "position", lambda: json.loads(value(client, "/pg/main/status"))["optime"] >= position
        )
        stack.edit(etcd_restore={"from": "latest", "number": 1}, etcd_accept_demotion=["main"])
        stack.up()
        assert_locked_by(pair, client, leader)
        nodes.heal(former)
        pair.assert_replicating(leader)

    assert {*rows.values()} == {leader}
    assert sql("select count(*) from missed") == "50000"
    # The switchover before the restore has promoted the leader.
    journal = "journalctl -q -o cat -u patroni"
    assert [name for name in (leader, former) if "promoted self" in on(name, journal)] == [leader]
    assert value(client, "/app/leader") == "old"


@pytest.mark.slow
def test_a_synchronous_primary_without_a_pause_outlasts_a_restore_and_its_undoing(
    pair, stack, connect
):
    """Patroni's user is not declared, and newer than the backup."""
    client = connect(stack)
    client("user", "add", "later:of-the-lab")
    client("role", "add", "later")
    client("role", "grant-permission", "later", "readwrite", "/pg/main/", "--prefix")
    client("user", "grant-role", "later", "later")
    login = "etcd3: {username: later, password: of-the-lab}"
    pair.run_on_both(f"echo '{login}' >/etc/patroni/user.yml; systemctl reload patroni")
    # With this the primary runs on, however long the outage is on a busy machine.
    configure(pair, "failsafe_mode=true")
    pair.eventually("failsafe key", lambda: value(client, "/pg/main/failsafe"))

    for number, source, expected in ((1, "latest", "old"), (2, "member.before-restore-1", "new")):
        if number == 2:
            switch_over(pair, *leader_and_replica(pair))
            wait_for_standby(pair)
        leader, sync = pair.leader, value(client, "/pg/main/sync")
        with writing_rows(pair) as rows, pair.without_failover(f"a restore from {source}"):
            restore = {"from": source, "number": number}
            stack.edit(etcd_restore=restore, etcd_accept_demotion=["main"])
            stack.up()
            assert_locked_by(pair, client, leader)
            wait_for_standby(pair)
        assert {*rows.values()} == {leader}
        edited = client.json("get", "/pg/main/initialize")["kvs"][0]["mod_revision"]
        assert client("get", "/pg/main/sync", "--print-value-only", f"--rev={edited}") == sync
        assert value(client, "/app/leader") == expected
        pair.run_on_both("systemctl restart vip-manager")


@pytest.mark.slow
def test_the_primary_that_is_named_after_the_loss_of_the_quorum_keeps_its_config(
    pair, nodes, stack, connect, tmp_path
):
    """Afterwards, the commands of the manual bring back the old configuration."""
    configure(pair, "maximum_lag_on_failover=7000000")
    leader = pair.leader
    with writing_rows(pair):
        nodes.kill(FIRST)
        nodes.kill(FIRST + 1)
        pair.eventually("demotion", lambda: pair.leader is None)
        restore = {"from": "etcd-3", "number": 1}
        write_hosts(stack, nodes, {1: LOST, 2: LOST, 3: {}}, etcd_restore=restore, **VARIABLES)
        assert "its election is blocked" in " ".join(stack.up().text.split())
        pair.wait_for_contact()
        pair.patronictl("failover", "--candidate", leader, "--force")
        pair.eventually("a leader and a replica", lambda: pair.is_replicating)
    assert "by acquiring session lock" in pair.journals(200)
    pair.eventually("the config", lambda: "7000000" in value(connect(stack), "/pg/main/config"))

    recipe, command = documented.old_patroni_config()
    password = stack.shell_variables(f". {tmp_path}/pg-main/etcdctl.env")["ETCDCTL_PASSWORD"]
    backup = base64.b64encode((tmp_path / "old.db").read_bytes()).decode()
    shell(nodes, FIRST + 2, "base64 -d >/tmp/backup.db", stdin=backup)
    script = f"cd /tmp; export ETCDCTL_PASSWORD=$(cat)\n{recipe}cat config.json"
    old = json.loads(shell(nodes, FIRST + 2, script, stdin=password).splitlines()[-1])
    assert (old["loop_wait"], old.get("maximum_lag_on_failover")) == (2, None)
    script = f"cd /tmp; cat >config.json; echo y | PATRONICTL_CONFIG_FILE={PATRONI} {command}"
    shell(nodes, NUMBERS[0], script, stdin=json.dumps(old))
    assert json.loads(value(connect(stack), "/pg/main/config")) == old


@pytest.mark.slow
def test_a_paused_primary_outlasts_a_restore_onto_new_machines(
    pair, nodes, stack, connect, tmp_path
):
    """Patroni's password is newer than the backup, and the update ends before it sets users."""
    leader, system = pair.leader, value(connect(stack), "/pg/main/initialize")
    pair.patronictl("pause", "--wait")
    stack.edit(etcd_clients=CLIENTS | {"pg-main": CLIENTS["pg-main"] | {"password_generation": 2}})
    stack.up()
    install_client_files(stack, pair, "pg-main", tmp_path)
    client = connect(stack)
    before = [(each.role, each.started, each.timeline) for each in pair.members()]
    with writing_rows(pair) as rows:
        for number in (FIRST, FIRST + 1, FIRST + 2):
            nodes.kill(number)
            nodes.wipe(number)
            nodes.start(number)
        stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
        stack.kill_up_when("restore-switch created")
        assert_locked_by(pair, client, leader)
        stack.up()
        pair.eventually("config", lambda: value(client, "/pg/main/config"))
        assert json.loads(value(client, "/pg/main/config"))["pause"]
        assert value(client, "/pg/main/initialize") == system
        pair.patronictl("resume", "--wait")
        wait_for_standby(pair)
    assert {*rows.values()} == {leader}
    assert [(each.role, each.started, each.timeline) for each in pair.members()] == before
