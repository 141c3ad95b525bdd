"""The command `disconnect` closes the clients' connections to our etcd, and no others."""

import errno
import json
import socket

import pytest

from etcd_component.agent.clients import disconnect
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import host, sockets
from tests.unit.agent.fake_cluster import PID, listed

HERE, BACKUP, SHELL = "10.0.0.1", 77, 78
CLIENT, GATEWAY, OF_BACKUP, OF_SHELL, FOREIGN = range(1, 6)
"""The ports from which the connections come, and the inodes of their accepted ends."""


def end(local, remote, inode, uid=998):
    return sockets.Socket(local, remote, uid, inode, socket.AF_INET, b"")


def has_open(pid, *targets):
    directory = host.PROC / f"{pid}/fd"
    directory.mkdir(parents=True, exist_ok=True)
    for number, target in enumerate(targets):
        (directory / str(number)).symlink_to(target if target == str(target) else _link(target))


def _link(inode):
    return f"socket:[{inode}]"


def unsupported(*_):
    raise OSError(errno.EOPNOTSUPP, "Operation not supported")


@pytest.fixture
def closed(etcd, system, monkeypatch):
    """The ports of the connections that were closed."""
    accepted = [
        end((HERE, 2379), ("10.0.0.8" if port in {CLIENT, FOREIGN} else HERE, port), port)
        for port in range(1, 6)
    ]
    callers = [
        end((HERE, port), (HERE, 2379), 100 + port, uid)
        for port, uid in ((GATEWAY, 998), (OF_BACKUP, 0), (OF_SHELL, 0))
    ]
    has_open(PID, CLIENT, GATEWAY, OF_BACKUP, OF_SHELL, 100 + GATEWAY)
    has_open(BACKUP, 100 + OF_BACKUP, f"{disconnect.RUN}/locks/backup-etcd.lock")
    has_open(SHELL, 100 + OF_SHELL, "/dev/null")
    ports = []
    monkeypatch.setattr(
        sockets, "list_established", lambda **by: accepted if "local_port" in by else callers
    )
    monkeypatch.setattr(sockets, "reset", lambda each: ports.append(each.remote[1]))
    markers.note_start(etcd.paths, "inputs")
    return ports


def answer(capsys):
    return json.loads(capsys.readouterr().out.splitlines()[-1])


def test_only_the_gateway_and_our_own_commands_stay_connected(etcd, closed, capsys):
    etcd.run("disconnect")
    assert closed == [CLIENT, OF_SHELL]
    assert answer(capsys) == {"started": int(etcd.state.started_at), "fault": ""}


def test_a_member_that_may_lag_closes_nothing(etcd, closed):
    etcd.fail("auth/authenticate", at=1)
    etcd.refuses("disconnect", "login as root failed")
    assert not closed


def test_a_learner_needs_no_login(etcd, closed):
    etcd.members[1] = listed(1, learner=True)
    etcd.fail("auth/authenticate", at=1)
    etcd.run("disconnect")
    assert closed == [CLIENT, OF_SHELL]


def test_an_etcd_that_is_down_or_has_restarted_has_no_old_connection(etcd, closed, capsys):
    etcd.run("disconnect", started=int(etcd.state.started_at) - 1)
    etcd.running.clear()
    etcd.run("disconnect")
    assert (closed, answer(capsys)["fault"]) == ([], "")


def test_a_restart_is_needed_only_if_both_ways_fail(etcd, closed, monkeypatch, capsys):
    monkeypatch.setattr(sockets, "reset", unsupported)
    monkeypatch.setattr(sockets, "shut_down", lambda *asked: closed.append(asked[:2]))
    etcd.run("disconnect")
    assert (closed, answer(capsys)["fault"]) == ([(PID, 0), (PID, 3)], "")
    monkeypatch.setattr(sockets, "shut_down", unsupported)
    etcd.run("disconnect")
    assert answer(capsys)["fault"] == "Operation not supported"
