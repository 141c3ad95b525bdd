"""Who gets a reload or a restart, and what a visit does when others act beside it."""

import errno
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.guest import delivery
from etcd_component.guest.files import file_edit, file_set
from etcd_component.guest.patroni import memory, reloading
from etcd_component.guest.steps import placement
from etcd_component.guest.system import mounts, systemd
from etcd_component.shared.protocol.delivery import LOOK, RELOAD
from tests.support.running.processes import needs_proc
from tests.unit.guest.database_server import OWN, Etcd, connected


@pytest.fixture
def loads(server, monkeypatch):
    """The reloads and restarts."""
    made = []
    monkeypatch.setattr(delivery, "START_SECONDS", 0)
    monkeypatch.setattr(reloading, "reload", lambda *_: made.append("reload"))
    monkeypatch.setattr(systemd, "restart", lambda _: made.append("restart"))
    return made


@pytest.fixture
def before(monkeypatch):
    """Let another program act once, just before the guest calls a function."""

    def arrange(module, name, act):
        function = getattr(module, name)

        def call(*arguments, **options):
            monkeypatch.setattr(module, name, function)
            act()
            return function(*arguments, **options)

        monkeypatch.setattr(module, name, call)

    return arrange


def full_disk():
    raise OSError(errno.ENOSPC, "No space left on device")


def test_patroni_is_not_given_a_login_that_has_stopped_working(server, etcd, loads):
    file = server.one_file(etcd.bundle())
    server.start()
    server.visit(new := etcd.bundle(), config=file)
    etcd.logins.remove(login := (new.user, new.password))
    error = server.visit(new, RELOAD, config=file).error
    assert loads == []
    assert error.startswith("patroni.service keeps what it has loaded")
    etcd.logins.add(login)
    connected(server.visit(new, RELOAD, config=file))
    assert loads == ["reload"]


def test_patroni_is_not_given_another_login_than_the_requested_one(server, etcd, loads):
    file = server.one_file(etcd.bundle())
    server.start()
    file.touch()
    (program,) = server.visit(etcd.bundle(), RELOAD).programs
    assert (program.settings.login_works, program.has_loaded_login, loads) == (True, False, [])


@pytest.mark.parametrize("runs", [False, True])
def test_a_patroni_that_is_stopped_or_has_the_login_is_left_in_peace(server, etcd, loads, runs):
    server.one_file(bundle := etcd.bundle())
    if runs:
        server.start()
    connected(server.visit(bundle, RELOAD))
    assert loads == []


def test_a_program_that_ends_after_its_restart_is_an_error(server, etcd, loads, before):
    old, new = (etcd.bundle("vip", "vip-manager", "/pg/main/leader") for _ in range(2))
    server.install(server.write("vip.yml", server.copy(old, "tls")), "vip-manager.service")
    server.start()
    before(systemd, "restart", lambda: server.units.append(server.units.pop()._replace(pid=0)))
    assert "has stopped after its restart" in server.visit(new, RELOAD, restart=True).error


@pytest.mark.parametrize(("module", "step"), [(placement, "choose"), (file_edit, "write")])
def test_what_a_playbook_writes_during_a_visit_stays(server, etcd, before, module, step):
    file = server.one_file(etcd.bundle())
    theirs = file.read_text() + "tags: {nofailover: true}\n"
    before(module, step, lambda: file.write_text(theirs))
    error = server.visit(etcd.bundle(), config=file).error
    assert file.read_text() == theirs
    assert f"{file} has changed during the visit" in error


def test_a_file_that_is_deleted_during_a_visit_is_named(server, etcd, before):
    file = server.one_file(etcd.bundle())
    before(placement, "choose", file.unlink)
    assert f"{file} has changed during the visit" in server.visit(etcd.bundle(), config=file).error


@needs_proc
def test_an_edit_does_not_go_into_a_file_that_was_just_replaced(server, etcd, before, monkeypatch):
    file = server.one_file(etcd.bundle())
    monkeypatch.setattr(mounts, "is_mounted", lambda _: True)
    before(mounts, "is_mounted", lambda: server.write("new", file.read_text()).replace(file))
    assert f"{file} has changed during the visit" in server.visit(etcd.bundle(), config=file).error


def test_replaced_members_are_no_proxies_after_a_failed_edit(server, etcd, before, tmp_path):
    with Etcd(tmp_path) as gone:
        file = server.one_file(replace(etcd.bundle(), endpoints=(gone.endpoint,)))
    file.write_text(file.read_text() + "  use_proxies: true\n")
    before(file_edit, "write", full_disk)
    assert f"{file} cannot be written" in server.visit(new := etcd.bundle(), config=file).error
    before(placement, "choose", lambda: file.write_text(file.read_text() + "tags: {}\n"))
    assert "has changed during the visit" in server.visit(new, config=file).error
    assert connected(server.visit(new, config=file)).settings.endpoints == (etcd.endpoint,)
    assert file_set.list_unused(server.etc / "patroni/etcd") == []


@pytest.mark.parametrize("use_proxies", [False, True])
def test_the_former_key_is_deleted_although_the_edit_fails(server, etcd, before, use_proxies):
    file = server.one_file(etcd.bundle())
    file.write_text(file.read_text() + f"  use_proxies: {use_proxies}\n")
    before(file_edit, "write", full_disk)
    assert f"{file} cannot be written" in server.visit(etcd.bundle(), config=file).error
    assert file_set.list_unused(server.etc / "patroni/etcd") == []


def test_replaced_members_that_a_playbook_lists_as_proxies_are_named(server, etcd, tmp_path):
    with Etcd(tmp_path) as gone:
        file = server.one_file(bundle := etcd.bundle())
    text = file.read_text().replace(etcd.endpoint, gone.endpoint) + "  use_proxies: true\n"
    file.write_text(text)
    error = server.visit(bundle, config=file).error
    assert f"keeps {gone.endpoint} because of `use_proxies`" in error
    assert f"add {etcd.endpoint} to its endpoints" in error
    file.write_text(text.replace("hosts:\n", f"hosts:\n    - {etcd.endpoint}\n"))
    assert connected(server.visit(bundle, config=file)).settings.endpoints == (etcd.endpoint,)


def test_an_unused_set_is_deleted_unless_a_visit_may_be_writing_it(server, etcd, monkeypatch):
    monkeypatch.setattr(memory, "LOCK_SECONDS", 0)
    directory = Path(server.visit(bundle := etcd.bundle()).directory)
    key = server.write(directory / ".etcd-set-0123456789ab/client.key", "")
    server.visit(bundle, LOOK)
    with memory.locked():
        assert server.visit(bundle).error == ""
    assert key.exists()
    assert server.visit(bundle).settings.login_works
    assert not key.parent.exists()


def test_a_refused_set_leaves_nothing(server, etcd):
    server.visit(bundle := etcd.bundle())
    files = server.snapshot()
    assert "were not changed" in server.visit(replace(bundle, password="wrong")).error
    assert server.snapshot() == files


def test_files_that_are_in_place_are_not_refused(server, etcd):
    server.one_file(bundle := etcd.bundle())
    etcd.logins.clear()
    assert server.visit(bundle, RELOAD).error == ""


def test_a_file_of_the_set_is_not_edited_as_well(server, etcd):
    old, new = (etcd.bundle("vip", "vip-manager", "/pg/main/leader") for _ in range(2))
    server.copy(old, "vip-manager")
    server.install("vip-manager/vip-manager.yml", "vip-manager.service")
    connected(server.visit(new))


def test_a_link_brings_patroni_no_other_settings(server, etcd):
    file = Path(server.visit(bundle := etcd.bundle()).directory, "patroni.yml")
    file.write_text(file.read_text() + "tags: {nofailover: true}\n")
    server.install(server.write("patroni/own.yml", OWN).parent)
    files = server.snapshot()
    assert "would change the scope or other settings" in server.visit(bundle).error
    assert server.snapshot() == files
