"""An update keeps one login for each machine, and waits for it only where a step runs."""

import asyncio
import socket
import tempfile
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from dev.waiting import eventually
from etcd_component.resources.engine import run
from etcd_component.resources.engine.open_connections import OpenConnections
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.errors import NoLoginError
from etcd_component.state.last_update import parse
from tests.support.running.waiting import NEVER
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.transports import updated, with_openssh

MODEL = with_openssh(cluster(2))
FIRST, SECOND = (each.node.login for each in MODEL.instances)


@pytest.fixture
def master():
    """The socket of a shared connection."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, socket.socket(socket.AF_UNIX) as server:
        server.bind(f"{folder}/master")
        server.listen()
        server.settimeout(NEVER)
        yield server


def test_one_login_is_held_until_the_run_ends(master, monkeypatch):
    logins = []
    monkeypatch.setattr(
        sharing, "log_in", lambda login, _: logins.append(login) or Path(master.getsockname())
    )

    async def program():
        connections = OpenConnections()
        await asyncio.gather(*(connections.await_first_login(FIRST) for _ in range(3)))
        connections.hold(FIRST)

    loop = asyncio.new_event_loop()
    loop.run_until_complete(program())
    with master.accept()[0] as client:
        with pytest.raises(BlockingIOError):
            client.recv(1, socket.MSG_DONTWAIT)
        loop.close()
        client.settimeout(NEVER)
        assert client.recv(1) == b""
    assert logins == [FIRST]


def test_a_failed_login_fails_no_step_and_is_made_up_for(master, monkeypatch):
    attempts = []

    def log_in(*_):
        attempts.append(threading.current_thread())
        if len(attempts) == 1:
            raise NoLoginError("booting")
        return Path(master.getsockname())

    async def program():
        connections = OpenConnections()
        await connections.await_first_login(FIRST)
        attempts[0].join()
        await connections.await_first_login(FIRST)
        assert len(attempts) == 1
        connections.hold(FIRST)

    monkeypatch.setattr(sharing, "log_in", log_in)
    loop = asyncio.new_event_loop()
    loop.run_until_complete(program())
    master.accept()[0].close()
    eventually("the attempt ends", lambda: not attempts[1].is_alive(), NEVER, pause=0.01)
    loop.close()


def test_only_steps_that_run_wait_for_their_machine(monkeypatch):
    before, held, awaited = parse(updated(MODEL)), set(), set()

    async def first_attempt(_, login):
        awaited.add(login)

    monkeypatch.setattr(run, "keeps_connections", lambda: True)
    monkeypatch.setattr(OpenConnections, "hold", lambda _, login: held.add(login))
    monkeypatch.setattr(OpenConnections, "await_first_login", first_attempt)
    record(MODEL, before=before)
    assert (held, awaited) == ({FIRST, SECOND}, set())
    repaired = replace(MODEL.instances[1], repair=1)
    record(replace(MODEL, instances=(MODEL.instances[0], repaired)), before=before)
    assert awaited == {SECOND}
