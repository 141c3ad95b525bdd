"""The status finds what is wrong on the servers of a real Patroni, and its advice ends that."""

from datetime import datetime

import pytest

from dev.clients.patroni_layouts import AUTOBASE, PIGSTY
from dev.nodes.inspection import FIRST, shell
from etcd_component.shared.pki import certificates
from tests.live.patroni_pair import client_with_hosts, pair, same_primary, start_as_installed
from tests.live.status import read_status

__all__ = ["pair"]

pytestmark = [pytest.mark.feature("patroni"), pytest.mark.slow]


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

        shell(lab, second, "systemctl stop ssh")
        update(password_generation=2)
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
