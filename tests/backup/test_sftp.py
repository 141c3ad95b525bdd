"""Behaviour that only the SFTP store has, with OpenSSH's server."""

from __future__ import annotations

import gc
import os
import secrets
import signal
import subprocess
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from etcd_component.shared.backups.stores import AlreadyThere, StoreError, sftp, sftp_session
from etcd_component.shared.backups.stores.sftp import SftpStore
from tests.backup.job import back_up
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import free_port
from tests.support.servers.sshd import Sshd, make_key


@pytest.fixture
def folder(sftp_folder: Path) -> Path:
    return sftp_folder / secrets.token_hex(4)


@pytest.fixture
def store(sftp_server: Sshd, folder: Path) -> SftpStore:
    return sftp.open_store(**sftp_server.target(str(folder)))


@pytest.fixture
def source(tmp_path: Path) -> Path:
    path = tmp_path / "source"
    path.write_text("content")
    return path


def test_an_upload_does_not_overwrite_a_concurrent_upload(
    store: SftpStore, folder: Path, source: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The first of two concurrent uploads wins."""
    run = SftpStore._run

    def overtaken(self: SftpStore, *commands: str) -> list[str]:
        if any(command.startswith("put") for command in commands):
            folder.mkdir()
            (folder / "one").write_text("other")
        return run(self, *commands)

    monkeypatch.setattr(SftpStore, "_run", overtaken)
    with pytest.raises(AlreadyThere, match=r"^one exists already in .* on 127\.0\.0\.1, by SFTP$"):
        store.put("one", source)
    assert {path.name: path.read_text() for path in folder.iterdir()} == {"one": "other"}


@pytest.fixture
def clients(monkeypatch: pytest.MonkeyPatch) -> list[subprocess.Popen[str]]:
    """The processes of `sftp` that have been started: each logs in once."""
    started, start = [], subprocess.Popen

    def recording(*arguments: Any, **options: Any) -> subprocess.Popen[str]:
        started.append(start(*arguments, **options))
        return started[-1]

    monkeypatch.setattr(subprocess, "Popen", recording)
    return started


def test_backups_need_one_login_which_ends_with_the_store(
    sftp_server: Sshd,
    folder: Path,
    clients: list[subprocess.Popen[str]],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """`ufw limit ssh` blocks the sixth. The directory is new, and the second backup prunes."""
    monkeypatch.setattr(sftp_session, "_CLOSE_SECONDS", NEVER)
    store = sftp.open_store(**sftp_server.target(str(folder / "new")))
    assert back_up(store, tmp_path, revisions=(1, 2)) == [2]
    with pytest.raises(StoreError, match="there is no missing in "):
        store.get("missing", tmp_path / "missing")
    assert len(store.files()) == 2
    assert [client.poll() for client in clients] == [None]
    del store
    gc.collect()
    assert [client.poll() for client in clients] == [0]


def test_a_connection_that_was_closed_while_idle_is_replaced(
    store: SftpStore, source: Path, clients: list[subprocess.Popen[str]]
) -> None:
    assert store.files() == {}
    pid = clients[0].pid
    (ssh,) = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    os.kill(int(ssh), signal.SIGKILL)
    store.put("one", source)
    assert (store.files(), len(clients)) == ({"one": 7}, 2)


def test_a_directory_that_cannot_be_entered_is_not_taken_for_empty(
    store: SftpStore, folder: Path
) -> None:
    folder.touch()
    with pytest.raises(StoreError, match="is not a directory"):
        store.files()


def test_clean_up_removes_only_old_temporary_files(store: SftpStore, folder: Path) -> None:
    folder.mkdir()
    now = time.time()
    old, new = f"a.db.{now - 90000:.0f}.0a.part", f"a.db.{now - 80000:.0f}.0a.part"
    for name in (old, new, "b.db", "others.1.0a.part"):
        (folder / name).touch()
    store.clean_up(lambda name: name == "a.db")
    assert {path.name for path in folder.iterdir()} == {new, "b.db", "others.1.0a.part"}


def test_files_ignores_directories_links_and_names_with_spaces(
    store: SftpStore, folder: Path
) -> None:
    (folder / "directory").mkdir(parents=True)
    (folder / "with blank").touch()
    (folder / "link").symlink_to("with blank")
    (folder / "a.db").write_text("content")
    assert store.files() == {"a.db": 7}


def test_errors_name_the_setting_to_correct(store: SftpStore, source: Path, tmp_path: Path) -> None:
    other = make_key(tmp_path / "other")
    public = (tmp_path / "other.pub").read_text()
    wrong: list[tuple[dict[str, Any], str]] = [
        ({"private_key": other}, "root@127.0.0.1 does not accept the private key: authorize it"),
        ({"private_key": "nonsense"}, "private_key is no private key that OpenSSH reads without"),
        ({"host_key": public}, "the host key of 127.0.0.1 is not in host_key"),
        ({"port": free_port()}, "SFTP to root@127.0.0.1 failed: .* Connection refused"),
    ]
    for settings, message in wrong:
        with pytest.raises(StoreError, match=message):
            replace(store, **settings).put("one", source)


def test_one_matching_host_key_is_enough(store: SftpStore, tmp_path: Path) -> None:
    make_key(tmp_path / "other")
    public = (tmp_path / "other.pub").read_text()
    assert replace(store, host_key=f"{public}\n{store.host_key}").files() == {}


def test_the_temporary_file_with_the_private_key_is_deleted(
    store: SftpStore, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("etcd_component.shared.machine.paths.RUN", tmp_path / "absent")
    store.files()
    assert list(tmp_path.iterdir()) == []


def test_a_missing_sftp_client_is_reported_with_its_package(
    store: SftpStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    with pytest.raises(StoreError, match="install openssh-client"):
        store.files()
