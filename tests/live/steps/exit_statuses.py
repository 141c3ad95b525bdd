"""The exit statuses of an update and of the status tell what has happened to a real Patroni."""

from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import printing_start_file
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
)
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy

FAILURE = "PostgreSQL has lost or changed its primary during this update, in the scope main."
APP = {"app": {"kind": "generic", "prefix": "/app/"}}
_HANG = 'case $BASH_EXECUTION_STRING in *" rollout "*) echo >/tmp/begun; read </tmp/go;; esac'


def update_during(lab, started, event, node=FIRST):
    """Run an update whose rollout on this node waits until `event` has returned."""
    shell(lab, node, "rm -f /tmp/begun /tmp/go; mkfifo /tmp/begun /tmp/go")
    with printing_start_file(lab, node, command=_HANG), started() as run:
        shell(lab, node, "timeout 120 cat /tmp/begun")
        event()
        shell(lab, node, "timeout 120 sh -c 'echo >/tmp/go'")
        outcome = run.wait()
    print(outcome.text)
    assert "Traceback" not in outcome.text
    return outcome


def a_switchover_fails_one_update_after_its_deletions(stack, pair, connect, node):
    """`node` has the first member."""
    clients = {"pg-main": client_with_hosts(pair)}
    stack.edit(etcd_clients=clients | APP)
    stack.up()
    leader, replica = leader_and_replica(pair)
    pair.sql_on(pair.lab.naming.number(leader), "create table kept as select 7 as number")

    def switch_over():
        pair.patronictl("switchover", "--leader", leader, "--candidate", replica, "--force")

    stack.edit(etcd_clients=clients, etcd_snapshot_count=20000)
    failed = update_during(
        pair.lab, lambda: stack.started("up", "--yes", "--skip-preview"), switch_over, node
    )
    assert failed.status != 0
    assert f"main has changed its primary from {leader} to {replica}" in words(failed)
    assert FAILURE in words(failed)
    assert "app" not in connect(stack)("user", "list").split()
    assert [*stack.output("clients")] == ["pg-main"]
    assert stack.up().changed == {}
    assert pair.sql_on(pair.lab.naming.number(replica), "select number from kept") == "7"

    pair.eventually("a primary and a replica", lambda: pair.is_replicating)
    assert_status_is_healthy(stack)


def the_status_fails_without_a_primary(stack, pair):
    pair.run_on_both("systemctl stop patroni")
    status = stack.patient.status()
    assert status.status == 1
    assert "PostgreSQL: NO PRIMARY" in status.text
