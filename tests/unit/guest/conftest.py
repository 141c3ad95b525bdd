"""The server of a test stands in for this machine's /etc, /run, units and processes."""

import tempfile
from pathlib import Path

import pytest

from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import etcd_login, installations
from etcd_component.guest.system import processes, systemd
from tests.support.running.processes import HAS_PROC
from tests.support.running.waiting import NEVER
from tests.unit.guest import without_linux
from tests.unit.guest.database_server import Etcd, Server


@pytest.fixture(autouse=True)
def linux_or_its_fakes(monkeypatch):
    if not HAS_PROC:
        without_linux.install(monkeypatch)


@pytest.fixture
def etcd(tmp_path, monkeypatch):
    monkeypatch.setattr(etcd_login, "_SECONDS", NEVER)
    monkeypatch.setattr(etcd_login, "_HEAD_START", NEVER)
    # An endpoint that has failed in an earlier test may have had the same port.
    monkeypatch.setattr(etcd_login, "_failed", set())
    with Etcd(tmp_path) as served:
        yield served


@pytest.fixture
def server(tmp_path, monkeypatch):
    made = Server(tmp_path / "etc")
    monkeypatch.setattr(installations, "ETC", made.etc)
    monkeypatch.setattr(memory, "DIRECTORY", tmp_path / "run")
    monkeypatch.setattr(systemd, "units", lambda _: made.units)
    monkeypatch.setattr(systemd, "restart", lambda _: made.start())
    monkeypatch.setattr(systemd, "journal", lambda *_: "")
    monkeypatch.setattr(
        processes,
        "find_running",
        lambda _, in_container=False: made.contained if in_container else made.processes,
    )
    return made


@pytest.fixture
def public_server(server, monkeypatch):
    """A server whose files other users can reach, which pytest's directories prevent."""
    with tempfile.TemporaryDirectory() as folder:
        server.etc = Path(folder)
        server.etc.chmod(0o755)
        monkeypatch.setattr(installations, "ETC", server.etc)
        yield server
