"""An update that could take etcd away from a real Patroni stops, and a recovery goes on."""

import json

import pytest

from dev.clients.gateway import fill
from dev.clients.rows import writing_rows
from dev.clients.scopes import live_scopes
from dev.lab.shell import run
from dev.nodes.inspection import processes, shell
from etcd_component.etcd_api.errors import ApiError
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_with_hosts,
)
from tests.live.runs import assert_refused, up, words
from tests.live.status import read_status
from tests.live.steps.patroni_rule import UNREAD, change_root_password_by_hand, refused

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def test_the_only_voter_restarts_in_a_pause_in_failsafe_mode_or_as_a_cure(pair, project, connect):
    stack, no_quorum = start_with_hosts(project, pair, size=1), "etcd has no quorum while"
    with same_primary(pair):
        refused(stack, no_quorum, etcd_quota="16MiB")
        assert "Success" in pair.patronictl("pause", "--wait")
        stack.edit(etcd_quota="16MiB")
        stack.up()
        pair.wait_for_contact()
        pair.eventually("resume", lambda: "Success" in pair.patronictl("resume", "--wait"))

        pair.patronictl("edit-config", "--force", "-s", "failsafe_mode=true")
        pair.wait_for_contact()
        before = processes(pair.lab, 1)
        stack.edit(etcd_snapshot_count=20000)
        stack.up()
        assert processes(pair.lab, 1) != before

    pair.patronictl("edit-config", "--force", "-s", "failsafe_mode=false")
    with pytest.raises(ApiError, match="space exceeded"):
        fill(connect(stack).access(), 40)
    refused(stack, "cannot be paused", etcd_snapshot_count=30000)
    with writing_rows(pair):
        stack.edit(etcd_quota="1GiB")
        assert "the update goes on to end the alarm" in words(stack.up())
        pair.eventually("a leader and a replica", lambda: pair.is_replicating)
    assert not connect(stack)("alarm", "list").strip()


def test_an_undeclared_patroni_is_seen_on_disk_and_an_acceptance_needs_no_keys(
    nodes, project, connect
):
    stack = project.running(inventory(nodes, 3))
    with live_scopes(connect(stack).access(), 1):
        change_root_password_by_hand(connect(stack))
        refused(stack, f"Patroni in scope pg-0 its primary, and {UNREAD}", etcd_log_level="warn")
        stack.edit(etcd_log_level="warn", etcd_accept_demotion=["pg-0"])
        assert "lets the update go on" in words(stack.preview())


def test_defrag_and_destroy_stop_at_unread_keys_until_the_stack_file_accepts(
    nodes, project, connect
):
    stack, destroy = project.running(inventory(nodes, 3)), ("destroy", "--yes", "--skip-preview")
    with live_scopes(connect(stack).access(), 1):
        assert_refused(stack.attempt(*destroy), "its deletion would demote the primary")
        change_root_password_by_hand(connect(stack))
        before = processes(nodes, 3)
        assert_refused(stack.attempt(*destroy), f"pg-0 may still use the cluster, and {UNREAD}")
        assert stack.attempt("defrag").status
        assert processes(nodes, 3) == before
        stack.edit(etcd_accept_demotion=["pg-0"])
        assert stack.attempt(*destroy).status == 0


def under_way(stack):
    return read_status(stack).cluster["under_way"]


def kill_destroy_when(stack, output):
    with stack.started("destroy", "--yes", "--skip-preview") as started:
        assert started.read_until(lambda text: output in text), started.text
        started.kill()
    stack.recover()


def test_an_interrupted_removal_excuses_no_destroy_and_a_begun_one_has_a_way_out(
    nodes, project, connect
):
    stack = project.running(inventory(nodes, 3, etcd_safeguard=False))
    destroy = ("destroy", "--yes", "--skip-preview")
    etcdctl = connect(stack)
    with live_scopes(etcdctl.access(), 1):
        write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_safeguard=False)
        stack.kill_up_when("etcd-3-member deleted")
        assert under_way(stack) == ["shrink"]
        change_root_password_by_hand(etcdctl)
        before = processes(nodes, 2)
        assert_refused(stack.attempt(*destroy), f"pg-0 may still use the cluster, and {UNREAD}")

        kill_destroy_when(stack, "etcd-1-member deleted")
        assert "destroy" in under_way(stack)
        assert_refused(stack.attempt(*destroy), f"pg-0 may still use the cluster, and {UNREAD}")
        assert processes(nodes, 2) == before
        stack.edit(etcd_accept_demotion=["pg-0"])
        assert stack.attempt(*destroy).status == 0


def test_a_failed_create_and_a_destroy_that_has_stopped_the_members_need_no_acceptance(
    nodes, project
):
    clients = {"pg": {"kind": "patroni", "prefix": "/service/pg-0/"}}
    stack = project.stack(inventory(nodes, 3, etcd_clients=clients, etcd_safeguard=False))
    destroy = ("destroy", "--yes", "--skip-preview")
    stack.kill_up_when("-member created")
    assert under_way(stack) == ["create"]
    assert stack.attempt(*destroy).status == 0

    stack.up()
    kill_destroy_when(stack, "-node deleted")
    assert under_way(stack) == ["destroy"]
    assert stack.attempt(*destroy).status == 0


def test_a_late_primary_keeps_its_only_voter(pair, project):
    stack = start_with_hosts(project, pair, size=1, ttl=120)
    stack.edit(etcd_safeguard=False)
    stack.up()
    primary, replica = leader_and_replica(pair)
    pair.run_on(replica, "systemctl stop patroni")
    pair.run_on(primary, "systemctl kill --kill-who=main --signal=STOP patroni")
    pair.eventually("a missed renewal", lambda: "have been silent" in words(stack.status()))
    before = processes(pair.lab, 1)
    refused(stack, "etcd has no quorum while", etcd_snapshot_count=20000)
    assert_refused(stack.attempt("destroy", "--yes"), "its deletion would demote the primary")
    assert processes(pair.lab, 1) == before
    pair.run_on(primary, "systemctl kill --kill-who=main --signal=CONT patroni")
    pair.run_on(replica, "systemctl start patroni")
    pair.assert_replicating(primary)


def test_a_primary_that_leaves_hosts_stays_protected(pair, project):
    stack = start_with_hosts(project, pair)
    primary, replica = leader_and_replica(pair)
    address = {
        name: pair.lab.naming.address(pair.lab.naming.number(name)) for name in (primary, replica)
    }

    def update_hosts(*names):
        hosts = [address[name] for name in names]
        stack.edit(etcd_clients={"pg-main": client_with_hosts(pair) | {"hosts": hosts}})
        stack.up()

    with same_primary(pair):
        before = processes(pair.lab, 3)
        pair.run_on(primary, "systemctl stop ssh")
        stack.edit(etcd_snapshot_count=20000)
        assert_refused(refusal := up(stack), "bring it back")
        assert "delete it from" not in words(refusal)
        without = {"pg-main": client_with_hosts(pair) | {"hosts": [address[replica]]}}
        refused(stack, f"no server in `hosts` runs the primary {primary}", etcd_clients=without)
        assert processes(pair.lab, 3) == before

        stack.edit(etcd_snapshot_count=10000)
        update_hosts(replica)
        refused(stack, f"add {address[primary]} to the client's", etcd_snapshot_count=20000)
        assert_refused(stack.attempt("defrag"), f"add {address[primary]} to the client's")
        pair.run_on(primary, "systemctl start ssh")
        update_hosts(primary, replica)
        stack.edit(etcd_snapshot_count=20000)
        stack.up()
        update_hosts(replica)

    pair.patronictl("switchover", "--leader", primary, "--candidate", replica, "--force")
    pair.eventually("the switchover", lambda: pair.leader == replica)
    pair.assert_replicating(replica)
    with same_primary(pair):
        stack.edit(etcd_snapshot_count=30000)
        assert f"no server in `hosts` has reported on {primary}, a replica" in words(stack.up())


def test_a_server_recognises_a_leader_by_another_of_its_addresses(pair, project, connect):
    stack = project.running(inventory(pair.lab, 3))
    number, *_ = pair.numbers
    client = {"kind": "patroni", "prefix": "/service/pg-0/", "hosts": pair.addresses[:1]}
    stack.edit(etcd_clients={"pg": client})
    stack.up()
    # With this setting, a server can bind an address that it does not have.
    inside = ["ip", "netns", "exec", pair.lab.naming.namespace(number)]
    run([*inside, "sysctl", "net.ipv4.ip_nonlocal_bind=1"])
    etcdctl, other = connect(stack), pair.vip
    with live_scopes(etcdctl.access(), 1):
        member = json.dumps({"conn_url": f"postgres://{other}/postgres", "role": "primary"})
        etcdctl("put", "--ignore-lease", "/service/pg-0/members/db-0", member)
        refused(stack, "no server in `hosts` runs the primary db-0", etcd_log_level="warn")
        shell(pair.lab, number, f"ip address add {other}/24 dev eth0")
        stack.edit(etcd_log_level="warn")
        assert "no server in `hosts` has reported on db-0, the primary" in words(stack.preview())
    run([*inside, "sysctl", "net.ipv4.ip_nonlocal_bind=0"])


def test_without_a_quorum_the_repair_passes_and_the_edit_beside_it_does_not(
    nodes, project, connect
):
    clients = {"etcd_clients": {"pg": {"kind": "patroni", "prefix": "/service/pg-0/"}}}
    stack = project.running(inventory(nodes, 3, **clients))
    for position in (1, 2):
        shell(nodes, nodes.address(position), "systemctl stop etcd")
    write_hosts(stack, nodes, {1: {}, 2: {"etcd_repair": 1}, 3: {"etcd_repair": 1}}, **clients)
    refused(stack, "To deal with etcd-2 and etcd-3 first", etcd_snapshot_count=20000)
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")


def test_a_restore_passes_beside_a_member_that_has_started_without_a_quorum(
    nodes, project, connect, tmp_path
):
    clients = {"etcd_clients": {"pg": {"kind": "patroni", "prefix": "/service/pg-0/"}}}
    stack, snapshot = project.running(inventory(nodes, 3, **clients)), tmp_path / "snapshot.db"
    etcdctl = connect(stack)
    etcdctl("put", "kept", "yes")
    saved = etcdctl.run("snapshot", "save", str(snapshot), ETCDCTL_ENDPOINTS=etcdctl.endpoints[0])
    assert saved.returncode == 0, saved.stderr
    for position in range(3):
        shell(nodes, nodes.address(position), "systemctl stop etcd")
    # The member opens its client port, but answers nothing there.
    shell(nodes, nodes.address(0), "systemctl start --no-block etcd")
    restore = {"from": str(snapshot), "number": 1}
    lost = {"etcd_lost": True}
    write_hosts(stack, nodes, {1: {}, 2: lost, 3: lost}, etcd_restore=restore, **clients)
    stack.up()
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
