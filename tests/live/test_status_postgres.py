"""The status explains why a real Patroni has lost its primary, and its advice brings it back."""

import re
import shlex
import time

import pytest

from dev.clients.gateway import Access
from dev.clients.patroni import CERTIFICATES, SHORT_TIMES
from dev.nodes.inspection import shell
from tests.live.patroni_pair import (
    client_with_hosts,
    pair,
    postgres_processes,
    start_cluster_and_pair,
    start_with_hosts,
)
from tests.live.status import read_status, type_in

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def await_findings(stack, pair, *keys):
    """Wait until PostgreSQL has exactly these findings, and return its part of the report."""
    seen = {}

    def is_reached():
        seen.update(read_status(stack).cluster["postgres"])
        print(seen["verdict"], [each["key"] for each in seen["findings"]])
        return tuple(each["key"] for each in seen["findings"]) == keys

    pair.eventually(f"findings {keys}", is_reached)
    print(stack.status().text)
    return seen


def follow_fix(stack, pair, found, primary):
    _, _, _, name, directory, *options = shlex.split(found["fix"][0]["line"])
    stack.client(name, stack.project.program / directory, *options)
    pair.copy_patroni_files(stack.project.program / directory)
    reload = re.search("`(.*?)`", found["fix"][1]["words"])[1]
    pair.run_on(primary, reload)
    pair.eventually("primary", lambda: pair.leader is not None)
    pair.run_on_both(reload)
    await_findings(stack, pair)


def systemctl(nodes, verb, *positions):
    for position in positions:
        shell(nodes, nodes.address(position), f"systemctl {verb} etcd")


def test_a_wrong_password_and_a_missing_ca_are_named_as_causes(pair, nodes, project, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    (scope,) = await_findings(stack, pair)["scopes"]
    assert (scope["scope"], scope["leader"], len(scope["members"])) == ("main", pair.leader, 2)
    assert stack.status("--fail-on-postgres").status == 0

    clients = stack.config["inventory"]["etcd"]["vars"]["etcd_clients"]
    changed = {"pg-main": clients["pg-main"] | {"password_generation": 2}}
    stack.edit(etcd_clients=clients | changed, etcd_accept_demotion=["main"])
    stack.up()
    found = await_findings(stack, pair, "patroni-login", "scope-no-members")
    assert pair.leader is None
    assert "logins of pg-main are rejected" in found["findings"][0]["message"]
    assert stack.status().status == 1
    follow_fix(stack, pair, found, scope["leader"])
    assert pair.leader == scope["leader"]

    pair.run_on_both(f"cp {CERTIFICATES}/client.crt {CERTIFICATES}/ca.crt")
    systemctl(nodes, "restart", 0, 1, 2)
    found = await_findings(stack, pair, "patroni-handshake", "scope-no-members")
    assert pair.leader is None
    assert "does not accept the member's certificate" in found["findings"][0]["message"]
    follow_fix(stack, pair, found, scope["leader"])


def test_the_status_predicts_what_a_fault_of_etcd_does(
    pair, nodes, project, connect, etcdctl, tmp_path
):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES, failsafe_mode=True)
    client = connect(stack)
    client("put", "/service/old/initialize", "7400000000000000001")
    (retired,) = await_findings(stack, pair, "scope-no-members")["findings"]
    type_in(stack, re.findall("`(.*?)`", retired["message"])[-1], etcdctl)
    await_findings(stack, pair)

    before = postgres_processes(pair)
    member, *_ = Access.of(tmp_path, stack.state().outputs).sessions()
    member.log_in()
    member.call("maintenance/alarm", {"action": "ACTIVATE", "memberID": "7", "alarm": "NOSPACE"})
    pair.sql("insert into kept values ('under the alarm')")
    time.sleep(SHORT_TIMES["ttl"] + SHORT_TIMES["loop_wait"])
    assert await_findings(stack, pair, "scopes-read-only")["scopes"][0]["has_primary"]
    client("alarm", "disarm")

    systemctl(nodes, "stop", 1, 2)
    pair.eventually("failsafe", lambda: "because failsafe mode is enabled" in pair.journals(200))
    assert await_findings(stack, pair, "quorum-failsafe")["scopes"][0]["leader"] == pair.leader
    systemctl(nodes, "start", 1, 2)
    pair.wait_for_contact()
    await_findings(stack, pair)
    assert postgres_processes(pair) == before

    pair.patronictl("edit-config", "--force", "-s", "failsafe_mode=false")
    for _ in range(2):
        pair.wait_for_contact()
    systemctl(nodes, "stop", 1, 2)
    pair.eventually("demotion", lambda: pair.leader is None)
    assert await_findings(stack, pair, "quorum-demoted")["verdict"].startswith("PRIMARY UNCERTAIN")
    systemctl(nodes, "start", 1, 2)
    pair.eventually("primary", lambda: pair.leader is not None)
    await_findings(stack, pair)


def test_a_scope_without_a_client_comes_back_with_the_advised_prefix(pair, project):
    stack = start_with_hosts(project, pair)
    client, primary = client_with_hosts(pair), pair.leader
    pair.sql_on(pair.lab.naming.number(primary), "create table kept as select 7 as number")
    renamed = {"pg-main": client | {"prefix": "/pg/main-16/"}}
    stack.edit(etcd_clients=renamed, etcd_accept_demotion=["main"])
    assert "`scope` in /etc/patroni/" in " ".join(stack.up(check=False).text.split())

    def read_messages():
        findings = read_status(stack).cluster["postgres"]["findings"]
        return [each["message"] for each in findings if each["key"] == "scope-no-members"]

    pair.eventually("a scope without members", read_messages)
    print(stack.status().text)
    (message,) = read_messages()
    assert "start Patroni" not in message
    prefix = re.search(r"if (\S+) is still in use, correct the `prefix`", message)[1]
    stack.edit(etcd_clients={"pg-main": client | {"prefix": prefix}}, etcd_accept_demotion=[])
    stack.up()
    pair.eventually("a primary and a replica", lambda: pair.is_replicating)
    assert pair.sql_on(pair.lab.naming.number(pair.leader), "select number from kept") == "7"
