"""When a visit notes what Patroni has loaded, and how long it waits for another visit."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.guest.patroni import memory
from etcd_component.shared.io.output import Refusal
from tests.support.running.waiting import NEVER


def notes():
    return {path: path.stat().st_ino for path in memory.DIRECTORY.glob("*")}


def test_a_start_is_noted_once_and_not_beside_another_visit(server, etcd, monkeypatch):
    monkeypatch.setattr(memory, "LOCK_SECONDS", 0)
    server.one_file(bundle := etcd.bundle())
    server.visit(bundle, tries_login=False)
    server.start()
    with memory.locked():
        server.visit(bundle, tries_login=False)
    assert not notes()
    server.visit(bundle, tries_login=False)
    assert (first := notes())
    server.visit(bundle, tries_login=False)
    assert notes() == first


def test_deleting_an_unused_set_leaves_the_note_of_a_patroni_that_reads_elsewhere(server, etcd):
    server.one_file(bundle := etcd.bundle())
    directory = Path(server.visit(bundle, tries_login=False).directory)
    server.start()
    server.visit(bundle, tries_login=False)
    assert (first := notes())
    key = server.write(directory / ".etcd-set-0123456789ab/client.key", "")
    server.visit(bundle, tries_login=False)
    assert (key.exists(), notes()) == (False, first)


def test_a_visit_without_a_change_leaves_no_trace_beside_vip_manager(server, etcd):
    server.copy(bundle := etcd.bundle("vip", "vip-manager", "/pg/main/leader"), "tls")
    server.install("tls/vip-manager.yml", "vip-manager.service")
    server.start()
    assert server.visit(bundle, tries_login=False).programs[0].has_loaded_login
    assert not memory.DIRECTORY.exists()


def test_only_a_running_patroni_has_an_uptime(server, etcd):
    server.one_file(bundle := etcd.bundle())
    assert server.visit(bundle, tries_login=False).programs[0].uptime is None
    server.start()
    assert 0 <= server.visit(bundle, tries_login=False).programs[0].uptime < NEVER


def test_the_wait_for_another_visit_ends(server, monkeypatch):
    times = [0, memory.LOCK_SECONDS, memory.LOCK_SECONDS + 1]
    clock = SimpleNamespace(monotonic=lambda: times.pop(0), sleep=id)
    with memory.locked():
        monkeypatch.setattr(memory, "time", clock)
        with pytest.raises(Refusal, match="another update"), memory.locked():
            pass
    assert times == []
