"""Our own commands with a password for sudo: `-K`, the two attempts, and the errors."""

import getpass
import os
import queue
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.cli.commands import destroy, preflight
from etcd_component.cli.prompts import askpass
from etcd_component.model.errors import ReportedError
from etcd_component.observe.connections import logins, switched_logins
from etcd_component.remote_agent import journal, sudo_probe
from etcd_component.shared.protocol.delivery import LOOK
from etcd_component.ssh import client
from etcd_component.ssh.sudo import sudo_password, sudoers
from etcd_component.state.editing import Uninstall
from etcd_component.status.collect import visit
from tests.integration.sudo.fake_site import PASSWORD, RIGHT, WRONG, login, site, step
from tests.support.running.waiting import NEVER
from tests.unit.helpers.codes import Code

__all__ = ["site"]

pytestmark = pytest.mark.usefixtures("patient_logins")


def test_a_typed_password_is_asked_once_and_is_only_in_memory(site, monkeypatch):
    answers, before = [PASSWORD], dict(os.environ)
    monkeypatch.setattr(getpass, "getpass", lambda _: answers.pop())
    with askpass.provide(ask=True):
        assert [step(each).stdout for each in "ab"] == ["input\n"] * 2
        assert PASSWORD not in os.environ.values()
        folder = Path(os.environ["ETCD_SUDO_SOCKET"]).parent
        assert folder.stat().st_mode & 0o77 == 0
        assert all(each.is_socket() for each in folder.iterdir())
    assert (os.environ, folder.exists(), site.lines("asked")) == (before, False, [])


def test_an_empty_answer_is_refused(monkeypatch):
    monkeypatch.setattr(getpass, "getpass", lambda _: "")
    with pytest.raises(ReportedError, match="ETCD_SUDO_ASKPASS"), askpass.provide(ask=True):
        pass


def test_a_relative_program_is_found_from_the_project_too(site, monkeypatch):
    monkeypatch.chdir(site.folder)
    monkeypatch.setenv(sudo_password.ASKPASS, "./my askpass")
    with askpass.provide(ask=False):
        monkeypatch.chdir("/")
        assert step().stdout == "input\n"


def test_servers_share_an_attempt_that_holds_up_no_node(site, monkeypatch):
    site.askpass(WRONG)
    monkeypatch.setattr(visit, "asdict", vars)
    (report,) = visit.visit(login("pg-1"), [SimpleNamespace(client="app", mode=LOOK)])
    assert "sudo on pg-1 has refused" in report.error
    assert "sudo on pg-1 has refused" in preflight._server_result(login("pg-2"), {})[1]
    assert not switched_logins.compare(login("pg-3"), login("pg-3"), is_server=True).has_worked
    site.askpass(RIGHT)
    assert (step().returncode, site.lines("attempts")) == (0, ["pg-1"])


def test_a_switch_is_refused_for_a_wrong_password(site):
    site.askpass(WRONG)
    compared = switched_logins.compare(login(), login())
    assert (compared.has_worked, compared.problem) == (True, Code("sudo-password-fails"))


def test_a_slow_program_does_not_use_up_the_limit_of_a_command(site):
    site.askpass(f"sleep 1; {RIGHT}")
    assert client.run_once(login(), "sudo -n cat", b"input", 0.5) == (0, "input", "")


@pytest.mark.usefixtures("site")
def test_a_held_secret_follows_the_password_and_the_listing():
    line, held = sudo_probe.guard(login(), "sudo -n cat", b"secret")
    status, output, _ = client.run_once(login(), line, held, NEVER)
    assert (status, output.endswith("\nsecret")) == (0, True)
    assert sudo_probe.without_listing(output) == "secret"


def test_a_destroy_skips_no_machine_for_a_wrong_password(site):
    site.askpass(WRONG)
    with pytest.raises(ReportedError, match=r"has refused the password.*No changes were made"):
        destroy.find_unreachable([Uninstall(each, each, login(each)) for each in "abc"])
    assert len(site.lines("attempts")) == 1


def test_a_destroy_does_not_skip_all_machines_for_a_forgotten_password(monkeypatch):
    asks = sudoers.refusal(login(), "sudo: a password is required")
    reasons = {"asks": asks, "dead": "Connection timed out", "open": ""}
    monkeypatch.setattr(logins, "problem", lambda each: reasons[each.host])
    uninstalls = [Uninstall(each, each, login(each)) for each in reasons]
    with pytest.raises(ReportedError, match=r"with -K.*No changes were made"):
        destroy.find_unreachable(uninstalls[:2])
    assert destroy.find_unreachable(uninstalls).keys() == {"asks", "dead"}


def test_a_launcher_of_0_7_is_found_without_an_attempt_and_only_where_sudo_asks(site):
    old = sudo_password.as_recorded(login(), "a former launcher")
    with pytest.raises(ReportedError, match="etcd-cluster relogin"):
        destroy.find_unreachable([Uninstall("etcd-1", "", each) for each in (login(), old)])
    assert not sudoers.is_password_failure(logins.problem(replace(old, host="open")))
    assert site.lines("asked") == site.lines("attempts") == []


def test_the_journal_is_followed_until_it_is_closed(site):
    site.program("journalctl", '#!/bin/sh\n[ "$1" = --sync ] || cat "$SITE/journal"')
    (site.folder / "journal").write_text("first\n")
    lines = queue.Queue()
    follower = journal.Follower(login(), site.folder, lines.put)
    assert lines.get() == "first"
    (site.folder / "journal").write_text("last\n")
    follower.close()
    assert [*lines.queue] == ["last"]
