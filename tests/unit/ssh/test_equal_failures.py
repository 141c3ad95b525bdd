"""Machines share a message only if nothing but their addresses differs."""

import pytest

from etcd_component.advice.text import Text
from etcd_component.model.login import Login, Transport
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures, quoted
from etcd_component.ssh.settings import route

LIKEWISE = [("a, b", " (likewise on 10.0.0.2)")]
APART = [("a", ""), ("b", "")]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("sudo on 10.0.0.1 has refused", "sudo on 10.0.0.1 has refused", [("a, b", "")]),
        ("run `askpass 10.0.0.1` on 10.0.0.1.", "run `askpass 10.0.0.2` on 10.0.0.2.", LIKEWISE),
        ("10.0.0.1 has the key x", "10.0.0.2 has the key y", APART),
        ("allow 10.0.0.2", "allow 10.0.0.1", APART),
        ("no route to 10.0.0.11", "no route to 10.0.0.21", APART),
    ],
)
def test_quotations_are_merged_in_the_words_of_the_first(first, second, expected):
    found = merge_failures(
        [
            MachineFailure("a", "10.0.0.1", quoted(first, "10.0.0.1")),
            MachineFailure("b", "10.0.0.2", quoted(second, "10.0.0.2")),
        ]
    )
    assert [(each.place, each.likewise) for each in found] == expected
    assert found[0].words == first


def groups(message_for):
    hosts = {"a": "10.0.0.1", "b": "10.0.0.2"}
    found = merge_failures(
        MachineFailure(name, host, message_for(host)) for name, host in hosts.items()
    )
    return [(each.place, each.likewise) for each in found]


def test_only_a_whole_address_is_found():
    assert "on db-2" in quoted("on db-2", "db").values.values()
    assert "on " in quoted("on db.example.", "db.example").values.values()


def test_values_decide_and_words_do_not():
    assert groups(lambda host: Text("{address} is off", address=host)) == LIKEWISE
    assert groups(lambda host: f"{host} is off") == APART
    assert groups(lambda host: Text("{address} has {key}", address=host, key=host[-1])) == APART


def test_all_machines_may_quote_the_first():
    said = "sudo on 10.0.0.1 refused"
    assert groups(lambda host: Text("{at}: {said}", at=host, said=quoted(said, host))) == LIKEWISE


@pytest.mark.parametrize("transport", Transport)
@pytest.mark.parametrize(
    ("status", "log"),
    [
        (255, "admin@HOST: Permission denied (publickey)."),
        (255, "admin@HOST: Permission denied (password)."),
        (255, "ssh: connect to host HOST port 22: Connection refused"),
        (255, "ssh: Could not resolve hostname HOST: Name or service not known"),
        (255, "Host key verification failed."),
        (255, "banner line 0: Exceeded MaxStartups"),
        (255, "debug1: Authenticating to HOST:22\nConnection closed by HOST port 22"),
        (1, "sudo: a password is required"),
        (1, "sudo: account is locked"),
        (1, "sudo: PAM error"),
        (1, "admin is not allowed to run sudo on HOST."),
        (1, "etcd-sudo: sudo on HOST asks. Fix: correct `askpass HOST`"),
        (127, "sh: 1: sudo: not found"),
        (127, "sh: 1: python3: not found"),
    ],
)
def test_each_failed_login_has_its_machine_as_a_value(transport, status, log, monkeypatch):
    monkeypatch.setattr(route, "effective_login", lambda login: login)
    if status == 255 and transport is Transport.OPENSSH:
        log += "\netcd-ssh: no login as admin@HOST port 22"

    def reason(host):
        login = Login(host, 22, "admin", sudo=True, transport=transport)
        return failure_reason(login, status, log.replace("HOST", host))

    assert groups(reason) == LIKEWISE
