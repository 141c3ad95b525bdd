"""Facts about the machine: addresses, mounts, ports and free space."""

from __future__ import annotations

import os
import socket
from pathlib import Path

import pytest

from etcd_component.agent.system import host
from etcd_component.agent.system.host import Mount
from tests.support.running.processes import needs_proc

FIB = """\
Main:
  +-- 0.0.0.0/0 3 0 5
     |-- 10.0.0.0
        /24 link UNICAST
Local:
     |-- 10.0.0.7
        /32 host LOCAL
     |-- 10.0.0.255
        /32 link BROADCAST
     |-- 127.0.0.1
        /32 host LOCAL
     |-- 10.0.0.7
        /32 host LOCAL
"""
IPV6 = "fd000000000000000000000000000002 02 40 00 80 eth0\n"
MOUNTINFO = """\
22 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw
30 22 0:5 / /data\\040disk rw,noexec shared:1 - xfs /dev/sdb1 rw
31 30 0:6 / /data\\040disk/etcd rw - tmpfs none ro,size=1g
32 22 0:7 / /data rw - ext4 /dev/sdc1 rw
33 22 0:8 / /data ro - ext4 /dev/sdd1 rw
"""


@pytest.fixture
def proc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name, text in (
        ("net/fib_trie", FIB),
        ("net/if_inet6", IPV6),
        ("self/mountinfo", MOUNTINFO),
    ):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.setattr(host, "PROC", tmp_path)
    return tmp_path


def test_own_addresses_are_those_a_server_can_bind(proc: Path) -> None:
    assert host.own_addresses() == ["10.0.0.7", "127.0.0.1", "fd00::2"]


def test_mount_of_path_is_deepest_and_most_recent_mount(proc: Path) -> None:
    assert host.mount_of(Path("/data disk/etcd/x")) == Mount(
        "/data disk/etcd", "tmpfs", frozenset({"rw", "ro", "size=1g"}), "0:6"
    )
    result = host.mount_of(Path("/data/etcd"))
    assert result is not None
    assert "ro" in result.options
    result = host.mount_of(Path("/database"))
    assert result is not None
    assert result.point == "/"
    assert host.first_mount_below(Path("/data disk")) == "/data disk/etcd"
    assert host.first_mount_below(Path("/data")) == ""


@needs_proc
def test_holder_of_port_names_the_listening_process() -> None:
    for address in ("127.0.0.1", "::1"):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        with socket.create_server((address, 0), family=family) as server:
            port = server.getsockname()[1]
            holder = host.holder_of_port(port, "no-such.service")
            assert holder is not None
            assert f"(process {os.getpid()})" in holder
        # Another process may use the port by now.
        holder = host.holder_of_port(port, "no-such.service")
        assert f"(process {os.getpid()})" not in (holder or "")


@needs_proc
def test_port_of_a_process_that_ends_meanwhile_is_free(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        monkeypatch.setattr(host, "open_files", lambda _: [])
        assert host.holder_of_port(port, "no-such.service") == "the kernel"
        monkeypatch.setattr(host, "open_files", lambda _: server.close() or [])
        assert host.holder_of_port(port, "no-such.service") is None


def test_existing_parent_and_free_space_of_directory(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    assert host.existing_parent(tmp_path / "a/b") == tmp_path
    assert host.existing_parent(tmp_path / "file/b") == tmp_path
    assert host.existing_parent(tmp_path) == tmp_path
    assert host.free_mib(tmp_path) > 0
    assert host.free_mib(tmp_path / "missing") == 0


def test_port_without_a_listener_is_free_and_not_that_of_the_unit(machine, monkeypatch):
    monkeypatch.setattr(host, "PROC", machine.root)
    assert host.holder_of_port(2379, "etcd.service") is None
