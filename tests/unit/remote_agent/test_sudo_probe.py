"""A command line can carry the listing of sudo's settings, which never changes its result."""

import json
import os
import subprocess
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.model import Login, Node
from etcd_component.remote_agent import sudo_probe
from etcd_component.shared.protocol.delivery import LOOK, WRITE
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError, StalledError
from etcd_component.status.collect import visit
from tests.unit.helpers.codes import Code

LOGIN = Login("node", 22, "o'dd $user", sudo=True)
LISTING = "Matching Defaults entries for a on b:\n    log_input\n"


@pytest.fixture
def ask(no_sudo_listings, monkeypatch):
    def answered(ending):
        def run_once(*_):
            if isinstance(ending, Exception):
                raise ending
            return ending

        monkeypatch.setattr(client, "run_once", run_once)
        return no_sudo_listings(LOGIN)

    return answered


@pytest.mark.parametrize("ending", [(0, "", ""), (127, "", "sh: no"), StalledError("slow")])
def test_a_server_whose_sudo_lists_nothing_gets_its_files(ask, ending):
    server = Node("node", LOGIN)
    assert sudo_probe.block_if_unsafe(server, ask(ending)) == server


@pytest.mark.parametrize(
    ("ending", "problem"),
    [
        ((0, LISTING, ""), "sudo records the input"),
        ((255, "", "ssh: connect to host node port 22: No route to host"), "could not log in"),
        ((1, "", "sudo: a password is required"), "cannot become root"),
        (InspectionError("ssh timed out"), "timed out"),
    ],
)
def test_a_server_is_blocked_until_its_sudo_was_asked_and_records_nothing(ask, ending, problem):
    assert problem in sudo_probe.block_if_unsafe(Node("node", LOGIN), ask(ending)).login.obstacle[0]


def test_root_and_a_login_without_sudo_keep_their_line():
    for login in replace(LOGIN, user="root"), replace(LOGIN, sudo=False):
        assert sudo_probe.with_listing("true", login) == "true"


@pytest.mark.parametrize(("status", "listed"), [(0, f"-n -l -U {LOGIN.user}\n"), (7, "")])
def test_the_line_keeps_its_input_and_status(tmp_path, status, listed):
    programs = {
        "sudo": '[ "$2" != -l ] || { echo "$*"; exit; }; shift; exec "$@"',
        "timeout": 'shift; exec "$@"',
    }
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o700)
    done = subprocess.run(
        ["sh", "-c", sudo_probe.with_listing(f"sudo -n sh -c 'cat; exit {status}'", LOGIN)],
        input="request\n",
        env={"PATH": f"{tmp_path}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stdout) == (status, "request\n" + listed)


@pytest.mark.parametrize(("mode", "is_asked"), [(WRITE, True), (LOOK, False)])
def test_a_delivery_asks_sudo_in_its_own_session(monkeypatch, mode, is_asked):
    lines = []

    def run_once(_login, line, *_):
        lines.append(line)
        return 0, json.dumps({"reports": [{"client": "app"}]}) + "\n" + LISTING, ""

    monkeypatch.setattr(client, "run_once", run_once)
    monkeypatch.setattr(visit, "asdict", vars)
    (report,) = visit.visit(LOGIN, [SimpleNamespace(client="app", mode=mode)])
    assert ["sudo -n -l" in line for line in lines] == [is_asked]
    assert (report.sudo_warning == Code("sudo-records-secrets")) is is_asked
