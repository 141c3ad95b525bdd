"""The status finds what is wrong on the servers of a real Patroni, and its advice ends that."""

import re
from contextlib import ExitStack
from datetime import datetime

import pytest

from dev.clients.patroni_layouts import AUTOBASE, PIGSTY
from dev.nodes import network_faults
from dev.nodes.inspection import FIRST, shell
from dev.nodes.machine_faults import full_directory
from etcd_component.shared.pki import certificates
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_as_installed,
    start_with_hosts,
)
from tests.live.status import read_status

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def assert_findings(stack, *keys, exit_status=0, flags=()):
    report = read_status(stack, *flags)
    clients = report.cluster["clients"]
    print(f"{report.seconds:.0f} s", *(each["message"] for each in clients["findings"]), sep="\n")
    assert {each["key"] for each in clients["findings"]} == {*keys}, clients
    assert report.exit == exit_status, report.cluster["findings"]
    return clients["servers"]


def test_the_status_compares_each_server_with_the_stack(pair, project, tmp_path):
    stack = start_as_installed(project, pair, (PIGSTY, AUTOBASE), tmp_path)
    lab, (first, second) = pair.lab, pair.numbers
    of_playbook = shell(lab, first, f"cat {PIGSTY.file}")
    end = certificates.first((tmp_path / "pg-main/client.crt").read_text()).end

    def update(**fields):
        stack.edit(etcd_clients={"pg-main": client_with_hosts(pair, PIGSTY) | fields})
        stack.up()

    def run_playbook():
        shell(lab, first, f"cat >{PIGSTY.file}", stdin=of_playbook + "\n")

    with same_primary(pair):
        update(hosts=pair.addresses[:1])
        assert_findings(stack, "server-restart", "server-unlisted")
        update()
        pair.restart_in_a_pause()
        stack.up()
        ends = [each["certificate_expires"] for each in assert_findings(stack)]
        assert [datetime.fromisoformat(each).timestamp() for each in ends] == [end, end]

        run_playbook()
        assert [each["healthy"] for each in assert_findings(stack, "server-files")] == [False, True]
        assert assert_findings(stack, flags=["--no-ssh"]) == []
        update()
        assert_findings(stack, "server-changed", flags=["--fail-on-clients"])

        with full_directory(lab, second, "/etc/patroni"):
            update(password_generation=2)
        shell(lab, second, "systemctl stop ssh")
        assert_findings(stack, "server-no-answer", "handover-unfinished")
        assert stack.status("--fail-on-clients").status == 1
        assert stack.status("--fail-on-clients", "--no-ssh").status == 1
        shell(lab, second, "systemctl start ssh")
        stack.up()
        assert_findings(stack, flags=["--fail-on-clients"])

    for number in range(FIRST, FIRST + 3):
        lab.kill(number)
    run_playbook()
    assert "password" in assert_findings(stack, "server-files", exit_status=2)[0]["differs"]


def test_the_status_names_the_ports_that_a_firewall_closes_for_a_server(pair, project):
    stack, lab = start_with_hosts(project, pair).patient, pair.lab
    _, replica = leader_and_replica(pair)
    server = lab.naming.address(int(replica.removeprefix("node")))
    closed = {}

    def close_port(position, how):
        rule = f"INPUT -s {server} -p tcp --syn --dport 2379 -j {how}"
        rules = closed[f"{lab.address(position)}:2379"] = firewalls.enter_context(ExitStack())
        rules.enter_context(network_faults.rules(lab, FIRST + position, rule))

    def assert_only_finding(key, exit_status, *flags):
        report = read_status(stack, *flags)
        clients = report.cluster["clients"]
        print(f"{report.seconds:.0f} s", clients["findings"])
        assert ([each["key"] for each in clients["findings"]], report.exit) == ([key], exit_status)
        unreachable = {each["address"]: {*each["unreachable"]} for each in clients["servers"]}
        assert unreachable == {each: set() for each in pair.addresses} | {server: {*closed}}
        return clients["findings"][0]["message"]

    with same_primary(pair), ExitStack() as firewalls:
        close_port(2, network_faults.DROP)
        assert_only_finding("server-unreachable", 0, "--fail-on-clients")
        close_port(1, network_faults.PROHIBIT)
        assert_only_finding("server-unreachable", 1, "--fail-on-clients")
        assert_only_finding("server-unreachable", 0)
        close_port(0, network_faults.DROP)
        message = assert_only_finding("server-cut-off", 1)

        ports = re.search(rf"; open (.*) for {server} ", message)[1]
        for endpoint in re.findall(r"[\d.]+:\d+", ports):
            closed.pop(endpoint).close()
        pair.wait_for_contact()
        assert_findings(stack, flags=["--fail-on-clients"])

        shell(lab, FIRST + 2, "systemctl stop etcd")
        assert [each["unreachable"] for each in assert_findings(stack, exit_status=1)] == [[], []]
