"""Root's password is reset in the way that costs least, and only if etcd refuses it."""

from __future__ import annotations

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.lifecycle import root_reset
from etcd_component.agent.member.process import private_start, readiness
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import WrongPassword
from etcd_component.etcd_api.members import Member
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import Code, refuses

__all__ = ["machine"]


class Etcd:
    """Three voters, of which the third is down, so that a restart is refused."""

    def __init__(self, passwords):
        self.passwords = passwords

    def connection(self, _url):
        return self

    log_in = Connection.log_in

    def call(self, method, body, token="", seconds=0):
        if method == "auth/user/changepw":
            assert token in {"of etcd-backup", "of etcd-defrag"}
            self.passwords[body["name"]] = body["password"]
        elif self.passwords.get(body["name"]) != body["password"]:
            raise WrongPassword("authentication failed")
        return {"token": f"of {body['name']}"}

    def members(self, _url):
        hosts = {number: f"https://10.0.0.{number}" for number in (1, 2, 3)}
        return [Member(n, f"etcd-{n}", (f"{h}:2380",), (f"{h}:2379",)) for n, h in hosts.items()]

    members_or_none = members

    def is_ready(self, url):
        return "10.0.0.3" not in url


@pytest.fixture
def ensure(machine, monkeypatch):
    monkeypatch.setattr(readiness, "start_member", lambda *_: None)
    machine.configure("# Joined\n")

    def run(etcd, backup=None):
        if backup:
            login = {"name": "etcd-backup", "password": backup}
            machine.write(machine.paths.backup_settings, json.dumps({"login": login}))
        waits = Waits(gate=0, login=0)
        session = Session(etcd, Credentials('{"name": "root", "password": "new"}'), waits)
        root_reset.ensure(SimpleNamespace(waits=waits), Instance.load(machine.paths), session)

    return run


def test_a_password_that_works_is_left_alone(ensure, capsys):
    ensure(Etcd({"root": "new", "etcd-backup": "b"}), backup="b")
    assert "reset" not in capsys.readouterr().out


def test_the_user_of_backups_resets_it_without_a_restart(ensure, machine):
    etcd = Etcd({"root": "lost", "etcd-backup": "b"})
    ensure(etcd, backup="b")
    assert etcd.passwords == {"root": "new", "etcd-backup": "b"}
    assert machine.systemctl_calls == []


@pytest.mark.parametrize("backup", [None, "outdated"])
def test_the_user_of_defragmentations_does_so_too(ensure, machine, capsys, backup):
    login = {"name": "etcd-defrag", "password": "d"}
    machine.write(machine.paths.defrag_settings, json.dumps({"login": login}))
    etcd = Etcd({"root": "lost", "etcd-backup": "b", "etcd-defrag": "d"})
    ensure(etcd, backup)
    assert (etcd.passwords["root"], machine.systemctl_calls) == ("new", [])
    assert "reset by the user etcd-defrag, without a restart" in capsys.readouterr().out


@pytest.mark.parametrize("backup", [None, "outdated"])
def test_no_member_restarts_for_it_while_another_is_down(ensure, machine, backup):
    with refuses("voter-is-down", waiting="etcd-3"):
        ensure(Etcd({"root": "lost", "etcd-backup": "b"}), backup)
    assert machine.systemctl_calls == []


@pytest.mark.parametrize("token", ["", "auth-token: jwt,pub-key=/old\n"])
def test_the_restarted_member_has_one_listener_and_one_key_for_tokens(token):
    text = f"name: etcd-1\nlisten-client-urls: https://10.0.0.1:2379\n{token}log-level: info\n"
    assert private_start.adapt_configuration(
        text, "https://127.0.0.1:1", Path("/k")
    ).splitlines() == [
        "listen-client-urls: https://127.0.0.1:1",
        "auth-token: jwt,priv-key=/k,sign-method=HS256",
        "name: etcd-1",
        "log-level: info",
    ]


# ---- the whole command

PRIVATE = "etcd_reset.service"
RESETS = [f"start {PRIVATE}", "set password", f"stop {PRIVATE}"]


@pytest.fixture
def lost(etcd):
    """etcd-1 is being adopted from a stack that was lost with root's password."""
    etcd.paths.former_stack.write_text("{}")
    etcd.password = "lost"
    return etcd


def add_backup_user(cluster):
    login = {"name": "etcd-backup", "password": "b"}
    cluster.machine.write(cluster.paths.backup_settings, json.dumps({"login": login}))


def test_only_an_adoption_resets_the_password(lost):
    lost.run("join")
    assert lost.changes == []
    lost.run("join", adopt="ab")
    assert lost.changes == RESETS
    assert lost.is_turn_released


def test_a_login_without_an_answer_is_no_reason_for_a_reset(lost):
    lost.fail("auth/authenticate")
    lost.refuses("join", "answers no login", adopt="ab")


def test_a_failed_request_of_another_user_is_no_reason_for_a_restart(lost):
    add_backup_user(lost)
    lost.fail("auth/user/changepw")
    lost.refuses("join", "root's password was not reset", adopt="ab")


def test_a_reset_without_an_effect_is_not_reported_as_done(lost):
    add_backup_user(lost)
    lost.answer("auth/user/changepw", {})
    lost.refuses("join", "rejects root's password after it was reset", adopt="ab")


@pytest.mark.parametrize("down", [set(), {3}])
def test_no_member_restarts_for_it_while_another_has_the_turn(lost, down):
    lost.turn_holder, lost.down = "etcd-3", down
    lost.refuses("join", "etcd-3 still holds the restart lock", adopt="ab")


@pytest.mark.parametrize(
    ("request_", "message"),
    [
        ("/members", "does not return its member list"),
        ("lease/keepalive", Code("turn-not-confirmed")),
    ],
)
def test_no_member_restarts_for_it_without_the_consent_of_the_others(lost, request_, message):
    lost.fail(request_)
    lost.refuses("join", message, adopt="ab")


def test_no_member_restarts_for_it_once_its_turn_has_expired(lost):
    lost.stalls_while = "resetting root's password"
    lost.refuses("join", Code("turn-not-confirmed"), adopt="ab")


def test_a_failed_reset_is_reported_once_the_member_serves_again(lost):
    lost.fail("auth/user/changepw")
    lost.refuses("join", "serves again, but root's password was not reset", RESETS[::2], adopt="ab")


def test_the_adoption_ends_if_the_others_do_not_see_the_member_again(lost):
    lost.is_connected = False
    lost.refuses("join", Code("peer-not-connected", name="etcd-2"), RESETS, adopt="ab")


def test_a_finished_takeover_resets_no_password(lost):
    markers.end_takeover(lost.paths)
    lost.run("join", adopt="ab")
    assert (lost.changes, lost.password) == ([], "lost")


def test_a_learner_leaves_the_password_to_the_voters(lost):
    lost.members[1]["isLearner"] = True
    lost.run("join", adopt="ab", learner=True)
    assert (lost.changes, lost.password) == ([], "lost")


def test_a_takeover_keeps_a_snapshot(lost):
    lost.run("join", adopt="ab", snapshot=True)
    assert (lost.paths.snapshots / "before-adoption.db").read_bytes().startswith(b"a database")


def test_a_takeover_keeps_no_snapshot_without_a_request(lost):
    lost.run("join", adopt="ab")
    assert not any(lost.paths.snapshots.glob("*"))


def test_a_member_that_could_not_start_again_is_not_restarted(lost, doomed):
    lost.turn_holder = "etcd-3"
    lost.refuses("join", "its WAL is gone", adopt="ab")
