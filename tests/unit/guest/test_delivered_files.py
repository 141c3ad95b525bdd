"""Where the files go, and that they change all at once."""

import errno
import itertools
import os
import shutil
import subprocess
import sys
from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.guest import delivery, main
from etcd_component.guest.files import file_set, safe_files
from etcd_component.guest.files.safe_files import File
from etcd_component.guest.patroni import memory
from etcd_component.guest.system import accounts
from etcd_component.remote_agent import guest_file
from etcd_component.render.client_files import config_files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import LOOK, RELOAD
from tests.unit.guest.database_server import OTHER_USER, OWN

NAMES = ("client.crt", "client.key")


def install(directory, text):
    file_set.install(directory, dict.fromkeys(NAMES, File(text, os.getuid(), os.getgid())), id)
    file_set.remove_unused(directory)


@pytest.mark.parametrize("start", ["copied", "delivered", "copied from a delivered server"])
def test_a_kill_or_a_full_disk_at_any_step_leaves_one_whole_set(tmp_path, monkeypatch, start):
    def contents():
        return {(directory / name).read_text() for name in NAMES}

    def step(_):
        assert len(contents()) == 1  # What a kill would leave.
        if next(steps) >= limit:
            raise OSError(errno.ENOSPC, "full")

    for limit in itertools.count():
        monkeypatch.setattr(os, "fsync", id)
        install(tmp_path / "source", "old")
        ignored = shutil.ignore_patterns(".*") if start == "copied" else None
        directory, steps = tmp_path / str(limit), itertools.count()
        shutil.copytree(tmp_path / "source", directory, start == "delivered", ignored)
        (directory / "foreign").write_text("theirs")
        monkeypatch.setattr(os, "fsync", step)
        try:
            install(directory, "new")
            break
        except OSError:
            assert len(contents()) == 1
        monkeypatch.setattr(os, "fsync", id)
        install(directory, "new")
        assert (contents(), len([*directory.glob(".*")])) == ({"new"}, 2)
    assert limit > len(NAMES)
    assert (contents(), (directory / "foreign").read_text()) == ({"new"}, "theirs")


@pytest.mark.root
@pytest.mark.parametrize("link", ["etcd", "etcd/client.key"])
def test_root_follows_a_users_link_only_to_what_that_user_owns(tmp_path, link):
    (tmp_path / "private/etcd").mkdir(parents=True)
    (tmp_path / "private/etcd/client.key").write_text("root's")
    (tmp_path / link).parent.mkdir(exist_ok=True)
    (tmp_path / link).symlink_to(tmp_path / "private" / link)
    os.lchown(tmp_path / link, OTHER_USER, -1)
    with pytest.raises(Refusal, match="root does not follow"):
        install(tmp_path / "etcd", "new")
    assert [each.read_text() for each in (tmp_path / "private/etcd").iterdir()] == ["root's"]
    os.chown(tmp_path / "private/etcd/client.key", OTHER_USER, -1)
    assert safe_files.read_text(tmp_path / "etcd/client.key") == "root's"


@pytest.mark.root
def test_a_file_is_read_with_the_rights_of_its_program(tmp_path):
    install(tmp_path, "text")
    assert accounts.read_as(accounts.find(OTHER_USER), tmp_path / NAMES[0]) == ""
    assert accounts.read_as(accounts.own(), tmp_path / NAMES[0]) == "text"


@pytest.mark.parametrize("kind", ["patroni", "vip-manager", "generic", "kubernetes"])
def test_a_server_without_a_program_gets_the_files_of_the_command(server, etcd, kind):
    directory = server.etc / "etcd-client/app"
    assert server.visit(etcd.bundle("app", kind), LOOK).outdated
    assert not server.etc.exists()
    for bundle in (etcd.bundle("app", kind), etcd.bundle("app", kind)):
        report = server.visit(bundle)
        assert (report.error, report.programs, report.settings.differs) == ("", (), ())
        for name, text in config_files(bundle, str(directory)):
            assert (directory / name).read_text() == text
            assert (directory / name).stat().st_mode & 0o777 == 0o600


def test_a_visit_without_a_change_keeps_all_files_and_asks_nothing(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    file.chmod(0o600)
    server.start()
    before = server.snapshot()
    assert server.visit(bundle, config=file, tries_login=False).programs[0].has_loaded_login
    assert (server.snapshot(), etcd.calls) == (before, 0)


@pytest.mark.root
def test_a_first_set_needs_no_login_and_no_owner(server, etcd):
    report = server.visit(replace(etcd.bundle(), password="wrong"), owner="no-such-user")
    assert (report.outdated, report.settings.login_works) == ((), False)
    assert "no-such-user" in report.notes[0]


def test_a_renamed_client_keeps_its_directory(server, etcd):
    first = server.visit(etcd.bundle("old", "generic")).directory
    assert server.visit(etcd.bundle("new", "generic"), former_names=("old",)).directory == first
    assert server.visit(etcd.bundle("new", "generic")).directory == first


def test_files_that_were_copied_under_other_names_keep_them(server, etcd):
    text = server.copy(etcd.bundle(), "my tls").replace("/client.", "/dcs.")
    for suffix in ("crt", "key"):
        (server.etc / f"my tls/client.{suffix}").rename(server.etc / f"my tls/dcs.{suffix}")
    server.install(file := server.write("patroni.yml", OWN + text))
    server.start()
    (program,) = server.visit(etcd.bundle("renamed"), config=file).programs
    assert (program.needs_restart, program.settings.differs) == (False, ())


@pytest.mark.parametrize("stem", ["server", "tls"])
def test_the_ca_beside_another_tools_certificate_stays(server, etcd, stem):
    for name in ("ca.crt", f"{stem}.crt", f"{stem}.key"):
        server.write(f"tls/{name}", "theirs")
    before = server.snapshot()
    assert server.visit(etcd.bundle(), directory=server.etc / "tls").settings.login_works
    assert before.items() <= server.snapshot().items()


def test_two_clients_share_no_directory_and_no_patroni(server, etcd):
    server.write("patroni/own.yml", OWN)
    server.install("patroni")
    first, second = main.serve([server.request(etcd.bundle(name)) for name in "ab"])
    third = server.visit(etcd.bundle("c", "generic"), directory=first.directory)
    assert all("the files of the patroni client a" in each.error for each in (second, third))
    assert not second.is_cut_short


def test_a_failure_after_the_first_look_may_hide_a_write(server, etcd, monkeypatch):
    def fail(_):
        raise OSError(errno.EIO, "broken")

    monkeypatch.setattr(delivery.Visit, "_report", fail)
    report = server.visit(etcd.bundle())
    assert server.snapshot()
    assert (report.written, report.is_cut_short) == ((), True)


def test_a_second_visit_changes_nothing_meanwhile(server, etcd, monkeypatch):
    monkeypatch.setattr(memory, "LOCK_SECONDS", 0)
    with memory.locked():
        assert "another update" in server.visit(etcd.bundle()).error
    assert not server.etc.exists()


@pytest.mark.parametrize("name", ["vip-manager/vip-manager.yml", "default/vip-manager.yml"])
def test_vip_manager_keeps_its_settings_and_restarts_only_if_asked(server, etcd, monkeypatch, name):
    monkeypatch.setattr(delivery, "START_SECONDS", 0)
    bundles = [etcd.bundle("vip", "vip-manager", "/pg/main/leader") for _ in range(3)]
    server.write(name, server.copy(bundles[0], "vip-manager") + "ip: 192.0.2.1\n")
    server.install(name, "vip-manager.service")

    def after(bundle, *, restart):
        (program,) = server.visit(bundle, RELOAD, restart=restart).programs
        assert (program.settings.differs, server.load(name)["ip"]) == ((), "192.0.2.1")
        return program.was_reloaded, program.needs_restart

    assert after(bundles[1], restart=True) == (False, False)
    server.start()
    assert after(bundles[2], restart=False) == (False, True)
    assert after(bundles[2], restart=True) == (True, False)
    assert after(bundles[2], restart=True) == (False, False)


def test_a_new_vip_manager_gets_the_file_that_its_unit_names(server, etcd):
    server.install("vip-manager/vip-manager.yml", "vip-manager.service")
    (program,) = server.visit(etcd.bundle("vip", "vip-manager", "/pg/main/leader")).programs
    assert (program.problem, program.settings.differs) == ("", ())


def test_kubeadms_own_settings_stay(server, etcd):
    bundle = etcd.bundle("k8s", "kubernetes", "")
    text = server.copy(bundle, "kubernetes/pki/etcd") + "clusterName: a\n---\nkind: Other\n"
    file = server.write("kubernetes/pki/etcd/kubeadm.yaml", text.replace(etcd.endpoint, "gone"))
    server.visit(bundle)
    assert file.read_text() == text


@pytest.mark.root
def test_the_packed_guest_needs_only_the_standard_library():
    program = guest_file.guest() + b"import etcd_component.guest.patroni.reloading"
    argv = [sys.executable, "-ISc", f"import sys;exec(sys.stdin.buffer.read({len(program)}))"]
    assert subprocess.check_output(argv, input=program + b"[]") == b'{"reports": []}\n'


def test_a_copied_ca_is_renewed_beside_the_programs_own_certificate(server, etcd):
    server.copy(bundle := etcd.bundle("app", "generic"), "app")
    server.write("app/server.crt", "theirs")
    both = bundle.ca + Authority(name="next").pem
    server.visit(replace(bundle, ca=both), directory=server.etc / "app")
    assert (server.etc / "app/ca.crt").read_text() == both


def test_an_error_names_the_real_path(server, etcd):
    file = server.write("a-file", "")
    assert server.visit(etcd.bundle(), directory=file).error.startswith(f"{file}/")


def test_vip_manager_does_not_replace_a_certificate_that_patroni_uses(server, etcd):
    bundle = etcd.bundle("vip", "vip-manager", "/pg/main/leader")
    server.install(server.write("vip.yml", server.copy(bundle, "tls")), "vip-manager.service")
    server.install(server.write("patroni.yml", OWN + server.copy(etcd.bundle(), "tls")))
    for name in ("patroni.yml", "vip-manager.yml", "etcdctl.env"):
        (server.etc / "tls" / name).unlink()
    before = (server.etc / "tls/client.crt").read_text()
    (program,) = server.visit(bundle).programs
    assert (program.settings.differs, (server.etc / "tls/client.crt").read_text()) == ((), before)


def test_a_copy_of_a_set_outlasts_the_next_delivery(tmp_path):
    install(tmp_path, "old")
    current = (tmp_path / file_set.CURRENT).resolve()
    copy = shutil.copytree(current, tmp_path / f"{current.name}.bak")
    install(tmp_path, "new")
    assert (copy.exists(), current.exists()) == (True, False)
