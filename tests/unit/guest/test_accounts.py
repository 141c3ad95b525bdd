"""Root reads and writes for a program only what that program's user could."""

import io
import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.guest.files import file_set, safe_files
from etcd_component.guest.patroni import reloading
from etcd_component.guest.programs import configuration, etcd_login
from etcd_component.guest.programs.access import ConnectionSettings
from etcd_component.guest.programs.installations import PATRONI, Installation
from etcd_component.guest.system import accounts
from etcd_component.shared.io.output import Refusal
from tests.unit.guest.database_server import OTHER_USER, OWN


def test_a_pipe_or_a_huge_file_is_not_read(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(accounts._LARGEST + 1)
    for name, cause in (("pipe", "Not a regular file"), ("huge", "limit of 4 MiB")):
        with pytest.raises(OSError, match=cause):
            accounts.read(tmp_path / name)


def test_no_more_links_are_followed_than_by_the_kernel(tmp_path):
    (tmp_path / "0").write_text("text")
    for number in range(41):
        (tmp_path / str(number + 1)).symlink_to(str(number))
    assert safe_files.read_text(tmp_path.resolve() / "40") == "text"
    with pytest.raises(OSError, match="Too many levels"):
        safe_files.read_text(tmp_path / "41")


@pytest.mark.root
def test_patronis_configuration_and_log_are_read_as_its_user(public_server):
    file, user = public_server.write("file", OWN), accounts.find(OTHER_USER)
    assert reloading._read_new_log_lines(SimpleNamespace(account=user), file, 0) == OWN
    file.chmod(0o600)
    assert reloading._read_new_log_lines(SimpleNamespace(account=user), file, 0) == ""
    with pytest.raises(Refusal, match=f"{OTHER_USER} cannot read {file}"):
        configuration.read(Installation(PATRONI, user, config=file))


@pytest.mark.root
def test_ports_are_tried_as_the_programs_user_because_a_firewall_may_match_it(monkeypatch):
    users = []

    def dial(*_):
        users.append(os.geteuid())
        return io.BytesIO()

    monkeypatch.setattr(etcd_login, "dial", dial)
    access = ConnectionSettings(("http://127.0.0.1:2379",))
    assert etcd_login.try_endpoints(accounts.find(OTHER_USER), access) == {access.urls[0]: None}
    assert users == [OTHER_USER]


@pytest.mark.root
def test_a_users_link_gets_a_new_directory_only_in_one_of_that_user(tmp_path):
    (home := tmp_path / "home").mkdir()
    (link := tmp_path / "link").symlink_to(home)
    os.lchown(link, OTHER_USER, -1)
    with pytest.raises(Refusal, match="root does not follow"):
        file_set.install(link / "etcd", {}, id)
    assert not any(home.iterdir())
    os.chown(home, OTHER_USER, -1)
    file_set.install(link / "etcd", {}, id)
    assert (home / "etcd").stat().st_uid == OTHER_USER


@pytest.mark.root
def test_files_can_get_another_owner_after_a_recursive_chown(public_server, etcd):
    directory = Path(public_server.visit(bundle := etcd.bundle("app", "generic")).directory)
    for path in directory.rglob("*"):
        os.lchown(path, OTHER_USER, -1)
    report = public_server.visit(bundle)
    assert (report.error, report.outdated, (directory / "client.key").stat().st_uid) == ("", (), 0)
