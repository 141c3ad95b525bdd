"""The exit statuses of an update and of the status tell what has happened to a real Patroni."""

import re
from contextlib import contextmanager

import pytest

from dev.clients.gateway import Member
from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import processes
from tests.live.conftest import inventory
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_with_hosts,
)
from tests.live.runbooks import in_project
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy, read_status
from tests.live.steps.exit_statuses import APP, update_during

__all__ = ["pair"]

pytestmark = pytest.mark.slow


DOUBT = "PostgreSQL may have lost its primary during this update, in the scope main:"
FREEZE = "kill -{} $(systemctl show -p MainPID --value patroni)"


@contextmanager
def frozen(pair, name):
    """Meanwhile this Patroni runs, but renews no key."""
    pair.run_on(name, FREEZE.format("STOP"))
    yield
    pair.run_on(name, FREEZE.format("CONT"))


def test_a_leader_key_that_outlives_its_patroni_fails_only_one_update(project, pair):
    # The key lasts long enough for both updates to see it.
    stack = start_with_hosts(project, pair, ttl=300)
    clients = {"pg-main": client_with_hosts(pair)}
    stack.edit(etcd_clients=clients | APP)
    stack.up()
    leader, _ = leader_and_replica(pair)

    stack.edit(etcd_clients=clients, etcd_snapshot_count=20000)
    failed = update_during(
        pair.lab,
        lambda: stack.started_action("up", "--yes", "--skip-preview"),
        lambda: pair.run_on(leader, FREEZE.format("STOP")),
    )
    assert failed.status != 0
    assert f"{leader} has not renewed the leader's key" in words(failed)
    assert "client app was removed" in words(failed)
    assert "Before the update stopped" not in words(failed)
    assert words(failed).rpartition("error: ")[2].startswith(DOUBT)

    assert "may have lost its primary" in words(stack.up())
    assert stack.patient.status().status == 1


def test_a_running_patroni_without_a_member_key_fails_the_status(project, pair):
    stack = start_with_hosts(project, pair).patient
    _, replica = leader_and_replica(pair)

    def read_findings():
        return read_status(stack).cluster["postgres"]["findings"]

    with same_primary(pair):
        with frozen(pair, replica):
            pair.eventually("a finding", read_findings)
            assert [each["key"] for each in read_findings()] == ["patroni-no-key"]
            status = stack.status()
            print(status.text)
            assert status.status == 1
            assert "PostgreSQL: needs attention" in status.text
            page = re.search("`(etcd-cluster help [^`]+)`", words(status))[1]
            assert "systemctl reload patroni" in in_project(stack, page)
        pair.eventually("no finding", lambda: not read_findings())
        assert_status_is_healthy(stack)


def test_the_fix_under_nospace_begins_with_a_wrong_login(pair, project, connect, tmp_path):
    # With a client of Kubernetes, each release of etcd restarts for a defragmentation.
    clients = {"pg-main": client_with_hosts(pair), "k8s": {"kind": "kubernetes"}}
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    stack = project.stack(inventory(pair.lab, 3, etcd_clients=clients, etcd_cert_logins=True))
    stack.up()
    pair.start_patroni()
    etcdctl = connect(stack)
    for _ in range(15):  # A database below 1 MiB is left alone.
        etcdctl("put", "blob", "x" * 100_000)
    member = Member(etcdctl.access().urls[0], etcdctl.access())
    member.log_in()
    alarm = {
        "action": "ACTIVATE",
        "memberID": etcdctl.members()["etcd-1"]["ID"],
        "alarm": "NOSPACE",
    }

    with same_primary(pair):
        Story(stack, pair, connect, tmp_path).load_outdated_password(pair.leader)
        member.call("maintenance/alarm", alarm)
        member.close()
        before = processes(pair.lab, 3)
        print(stack.patient.status().text)
        update, confirm, defrag = read_status(stack.patient).cluster["fix"]
        assert update["line"].startswith("pulumi up")
        assert "until none says that Patroni's login fails" in confirm["words"]
        print(stack.up().text)
        pair.eventually(
            "only the defragmentation",
            lambda: read_status(stack.patient).cluster["fix"] == [defrag],
        )
        cured = " ".join(in_project(stack, defrag["line"]).split())
        assert f"PostgreSQL cluster main has the primary {pair.leader}." in cured
        assert not any(each in before for each in processes(pair.lab, 3))
    assert_status_is_healthy(stack)
