"""What Patroni 5 does differently from Patroni 4, and what updates and the status make of it."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.clients.rows import writing_rows
from dev.nodes.inspection import shell
from dev.pairs import messages
from tests.live.conftest import inventory
from tests.live.patroni_operator import Operator
from tests.live.patroni_pair import (
    KEY,
    client_with_hosts,
    install_client_files,
    leader_and_replica,
    pair,
    postgres_processes,
    start_cluster_and_pair,
    start_with_hosts,
    with_patroni_4_and_5,
    with_patroni_5,
)
from tests.live.status import read_status

__all__ = ["pair"]

pytestmark = pytest.mark.slow

SOURCE_PORT = 5433
START_SOURCE = f"""set -e
cd /var/lib/postgresql
pg() {{ program=$1; shift; runuser -u postgres -- /usr/lib/postgresql/15/bin/$program "$@"; }}
pg initdb -k -N -E UTF8 --locale C.UTF-8 source
echo 'host replication all samenet trust' >>source/pg_hba.conf
echo 'host all all samenet trust' >>source/pg_hba.conf
systemd-run -q -u source --uid postgres /usr/lib/postgresql/15/bin/postgres -D $PWD/source \\
  -h '*' -p {SOURCE_PORT} -c shared_buffers=16MB -c wal_keep_size=256MB
"""


def read_postgres(stack):
    return read_status(stack.patient).cluster["postgres"]


def keys_of(postgres):
    return {each["key"] for each in postgres["findings"]}


def is_replaying(pair, table):
    return all(pair.sql_on(each, f"select count(*) from {table}") == "0" for each in pair.numbers)


@with_patroni_5
def test_the_failsafe_mode_outlasts_a_rejected_login_but_the_address_goes(
    pair, project, connect, tmp_path
):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES, failsafe_mode=True)
    operator, etcdctl = Operator(stack, pair, connect, tmp_path), connect(stack)
    (primary, replica), before = leader_and_replica(pair), postgres_processes(pair)
    pair.eventually("the failsafe key", lambda: replica in etcdctl("get", "/pg/main/failsafe"))

    def lock_out(generation):
        operator.up(**operator.changed(password_generation=generation))
        pair.eventually("expiry of the leader key", lambda: not etcdctl("get", KEY).strip())
        pair.eventually("the loss of the address", lambda: not pair.nodes_with_vip())

    with writing_rows(pair) as rows:
        edit = operator.changed(password_generation=2)
        operator.refused("the password of pg-main changes", **edit)
        stack.edit(etcd_accept_demotion=["main"])
        lock_out(2)
        assert "authentication failed" in pair.journals(300)
        found = read_postgres(stack)
        print(stack.patient.status().text)
        assert found["verdict"].startswith("PRIMARY UNCERTAIN")
        assert found["findings"][0]["key"] == "patroni-login"
        install_client_files(stack, pair, "pg-main", tmp_path)
        pair.eventually("the lock", lambda: primary in etcdctl("get", KEY))
        pair.assert_replicating(primary)
    assert ({*rows.values()}, postgres_processes(pair)) == ({primary}, before)

    pair.run_on_both("systemctl restart vip-manager")
    pair.wait_for_vip_on(primary)
    lock_out(3)
    assert pair.leader == primary
    pair.run_on(replica, "systemctl stop patroni")
    pair.eventually("the demotion", lambda: pair.leader is None)


@with_patroni_5
def test_an_update_delivers_a_new_login_and_restarts_etcd(pair, project):
    stack = start_with_hosts(project, pair, synchronous_mode="quorum", primary_race_backoff=30)
    reloads = pair.reloads()
    with writing_rows(pair), pair.without_failover("a new password, and a rolling restart"):
        stack.edit(etcd_clients={"pg-main": client_with_hosts(pair) | {"password_generation": 2}})
        stack.up()
        assert all(new > old for new, old in zip(pair.reloads(), reloads, strict=True))
        stack.edit(etcd_snapshot_count=20000)
        stack.up()
        pair.wait_for_contact()
    assert read_status(stack.patient).exit == 0


@with_patroni_5
def test_a_member_of_a_group_with_several_databases_is_recognised(pair, project, connect):
    """The lab lacks the extension, so both members wait for a leader that never comes."""
    stack = project.running(inventory(pair.lab, 1))
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    pair.run_on_both("echo 'citus: {group: 0, databases: [a, b]}' >/etc/patroni/citus.yml")
    stack.edit(etcd_clients={"pg-main": client_with_hosts(pair)})
    stack.up()
    etcdctl = connect(stack)
    etcdctl("put", "/pg/main/0/initialize", "7400000000000000001")
    pair.run_on_both("systemctl start patroni")
    members = "get", "--prefix", "--keys-only", "/pg/main/0/members/"
    pair.eventually("the keys of the group", lambda: etcdctl(*members).count("node") == 2)
    print(stack.patient.status().text)
    assert keys_of(read_postgres(stack)) == {"scope-no-leader"}
    stack.edit(etcd_snapshot_count=20000)
    assert "could not be tried" not in stack.up().text


@with_patroni_4_and_5
def test_strict_commits_wait_for_a_standby_without_keys_only_with_5(pair, project, connect):
    """A primary meets this in a migration, until a replica is switched too."""
    strict = {"synchronous_mode": True, "synchronous_mode_strict": True}
    etcdctl = connect(start_with_hosts(project, pair, 1, **strict))
    primary, replica = leader_and_replica(pair)
    number = pair.lab.naming.number(primary)
    pair.eventually("a synchronous standby", lambda: "Sync Standby" in pair.members_in_etcd())
    pair.patronictl("pause", "--wait")
    pair.run_on(replica, "systemctl stop patroni")
    for key in (f"members/{replica}", "sync"):
        etcdctl("del", f"/pg/main/{key}")

    def has_replaced_the_standby():
        names = pair.sql_on(number, "show synchronous_standby_names")
        return names and replica not in names

    pair.eventually("other synchronous standbys", has_replaced_the_standby)
    commit = "timeout 5 psql -U postgres -qc 'create table strict ()'; echo $?"
    is_5 = "patroni 5." in pair.run_on(primary, "patroni --version")
    assert pair.run_on(primary, commit) == ("124" if is_5 else "0")
    pair.run_on(replica, "systemctl start patroni")
    pair.eventually("the commit", lambda: is_replaying(pair, "strict"))
    assert pair.sql_on(number, "create table later ()") == ""


@with_patroni_4_and_5
def test_the_fix_resumes_a_standby_cluster_after_a_restore(pair, project, connect, tmp_path):
    """Patroni 4 elects no leader before the resume, and Patroni 5 takes the lock again."""
    lab, first = pair.lab, pair.numbers[0]

    def on_source(statement):
        psql = f"psql -U postgres -p {SOURCE_PORT} -qAt 2>&1 || :"
        return shell(lab, first, psql, stdin=statement)

    shell(lab, first, START_SOURCE)
    pair.eventually("the source", lambda: on_source("select 1") == "1")
    on_source("create user replicator replication password 'of-the-lab'")
    on_source("alter user postgres password 'of-the-lab'; create table early ()")
    stack = project.running(inventory(lab, 1))
    source = {"host": pair.addresses[0], "port": SOURCE_PORT}
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES, standby_cluster=source)
    stack.edit(etcd_clients={"pg-main": client_with_hosts(pair)})
    stack.up()
    pair.run_on_both("systemctl -q enable --now patroni")
    pair.eventually("two standbys", lambda: is_replaying(pair, "early"), 120)
    pair.eventually("a healthy scope", lambda: not read_postgres(stack)["findings"])
    etcdctl, before = connect(stack), postgres_processes(pair)
    leader = etcdctl("get", KEY, "--print-value-only")
    etcdctl("snapshot", "save", str(tmp_path / "old.db"))

    pair.patronictl("pause", "--wait")
    stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
    print(stack.up().text)

    def read_fix():
        return messages.closing_fix(stack.patient.status("--json").text, messages.POSTGRES)

    pair.eventually("a Fix", read_fix)
    print(stack.patient.status().text)
    is_5 = "patroni 5." in shell(lab, first, "patroni --version")
    assert connect(stack)("get", KEY, "--print-value-only") == (leader if is_5 else "")
    (step,) = read_fix()
    assert "Success" in shell(lab, step.server, step.line)

    pair.eventually("a healthy scope", lambda: not read_postgres(stack)["findings"])
    on_source("create table late ()")
    pair.eventually("a new table on both", lambda: is_replaying(pair, "late"))
    assert sorted(each.role for each in pair.members()) == ["replica", "standby_leader"]
    assert [each[1:] for each in postgres_processes(pair)] == [each[1:] for each in before]
