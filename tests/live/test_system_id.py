"""The manual's cure of Patroni's "system ID mismatch", after a real pg_upgrade."""

import re

import pytest

from dev.clients.patroni import CERTIFICATES, SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.clients.rows import writing_rows
from tests.live.conftest import inventory
from tests.live.patroni_pair import CLIENTS, leader_and_replica, pair, same_primary
from tests.live.runbooks import in_project
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

__all__ = ["pair"]

DATA, FORMER = "/var/lib/postgresql/pair", "/var/lib/postgresql/former"
BIN = "/usr/lib/postgresql/15/bin"
STOP = f"systemctl stop patroni; cd /; runuser -u postgres -- {BIN}/pg_ctl stop -D {DATA} || :"
UPGRADE = f"""set -e
cd /var/lib/postgresql
mv {DATA} {FORMER}
runuser -u postgres -- {BIN}/initdb -N -k -E UTF8 --locale C.UTF-8 {DATA}
runuser -u postgres -- {BIN}/pg_upgrade -N --link -b {BIN} -B {BIN} -d {FORMER} -D {DATA}
"""
"""Between two clusters of one version, pg_upgrade changes the ID and the timeline all the same."""
SETTINGS = ("failsafe_mode=true", "synchronous_mode=true", "check_timeline=true")


def sql(pair, name, statement):
    return pair.sql_on(pair.lab.naming.number(name), statement)


def mismatch_of(pair, name):
    """Start a Patroni that must reject its data. Return the stored ID and its own."""
    pair.run_on(name, "systemctl start patroni")
    run = "$(systemctl show -p InvocationID --value patroni)"
    log = f"journalctl -q -o cat _SYSTEMD_INVOCATION_ID={run}"

    def find():
        words = r"system ID (?:mismatch|has changed).*: (\d+) != (\d+)"
        return re.search(words, pair.run_on(name, log))

    pair.eventually(f"the mismatch on {name}", find)
    return find().groups()


def start_patroni(stack, pair, directory):
    """Return the names of the primary and the replica."""
    stack.client("pg-main", directory, "--at", CERTIFICATES)
    pair.copy_patroni_files(directory)
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    pair.start_patroni()
    replica, primary = leader_and_replica(pair)
    # A switchover gives the scope a history, whose timeline the upgraded data lacks.
    pair.assert_replicating(replica)
    pair.patronictl("switchover", "--leader", replica, "--candidate", primary, "--force")
    pair.eventually("the switchover", lambda: pair.leader == primary)
    pair.patronictl("edit-config", "--force", *(f"--set={each}" for each in SETTINGS))
    pair.eventually("a synchronous standby", lambda: "Sync Standby" in pair.members_in_etcd())
    return primary, replica


@pytest.mark.parametrize("is_paused", [False, True], ids=["stopped", "paused"])
def test_the_upgraded_primary_leads_again_with_every_row_and_setting(
    pair, project, etcdctl, tmp_path, is_paused
):
    stack = project.running(inventory(pair.lab, 1, etcd_clients={"pg-main": CLIENTS["pg-main"]}))
    primary, replica = start_patroni(stack, pair, tmp_path / "files")
    with writing_rows(pair) as rows:
        configuration = pair.patronictl("show-config")
    if is_paused:
        pair.patronictl("pause", "--wait")
    pair.run_on(replica, STOP)
    sql(pair, primary, "set synchronous_commit = local; create table missed as select 7 as seven")
    pair.run_on(primary, STOP)
    pair.run_on(primary, UPGRADE)
    stored, own = mismatch_of(pair, primary)

    places = {"OLD_DATA_DIR": FORMER, "NEW_DATA_DIR": DATA, "DATA_DIR": DATA}
    check, store, start, resume, copy = documented.cure_of_a_system_id(
        places | {"NAMESPACE/SCOPE": "pg/main", "OWN": own}
    )
    shown = pair.lab.exec(pair.lab.naming.number(primary), "bash", "-ec", check).stdout
    members, _, history = shown.partition("New Leader")
    assert "Leader" not in members, shown
    assert (re.findall(r"node\d+", history)[-1], history.split()[-2:]) == (primary, [stored, own])
    pair.run_on_both(STOP)
    stack.environment["PATH"] = f"{etcdctl.parent}:{project.environment['PATH']}"
    in_project(stack, store)

    # The replica lacks a table. If it starts too early, it must not take the scope.
    assert mismatch_of(pair, replica) == (own, stored)
    pair.run_on(replica, STOP)

    pair.run_on(primary, start)
    if is_paused:
        pair.eventually("the resume", lambda: "Success" in pair.run_on(primary, f"{resume} || :"))
    pair.eventually("the upgraded primary", lambda: pair.leader == primary)
    pair.run_on(replica, copy)
    pair.assert_replicating(primary)
    with same_primary(pair):
        assert pair.patronictl("show-config") == configuration
    for name in (primary, replica):
        assert set(rows) <= set(sql(pair, name, "select id from written").split())
        assert sql(pair, name, "select seven from missed") == "7"
