"""An SFTP store, with a script for OpenSSH's client. `tests/backup` has a real server."""

import shutil
import time

import pytest

from etcd_component.shared.backups.stores import AlreadyThere, LocalError, StoreError
from etcd_component.shared.backups.stores.sftp import SftpStore
from etcd_component.shared.machine import paths

CLIENT = """#!/bin/sh
while read -r line; do
  eval "set -- $line"
  case $1 in
    version) echo SFTP protocol version 3 ;;
    -cd) cd "$2" 2>&- || echo No such file or directory ;;
    -mkdir) mkdir -p "$2" ;;
    put) cp "$3" "$4"; . "$0.after-put" ;;
    get) cp "$3" "$4" ;;
    rename) ln "$3" "$4" && rm "$3" ;;
    cd | ls | rm) "$@" ;;
  esac || exit 1
done
"""


@pytest.fixture
def store(tmp_path, monkeypatch):
    """The real client is not on the path, so nothing connects."""
    programs = tmp_path / "bin"
    programs.mkdir()
    for name in ("cp", "ln", "ls", "mkdir", "rm"):
        (programs / name).symlink_to(shutil.which(name))
    (programs / "sftp").write_text(CLIENT)
    (programs / "sftp").chmod(0o755)
    (programs / "sftp.after-put").touch()
    (tmp_path / "source").write_text("ours")
    monkeypatch.setenv("PATH", str(programs))
    monkeypatch.setattr(paths, "RUN", tmp_path)
    monkeypatch.chdir(tmp_path)
    return SftpStore("backups.invalid", "etcd", str(tmp_path / "server"), "key", "host key")


def stored(tmp_path):
    return {file.name: file.read_text() for file in tmp_path.glob("server/*")}


def test_a_file_that_exists_is_not_uploaded_again(store, tmp_path):
    store.put("one", tmp_path / "source")
    (tmp_path / "bin/sftp.after-put").write_text(": > uploaded")
    with pytest.raises(AlreadyThere):
        store.put("one", tmp_path / "source")
    assert stored(tmp_path) == {"one": "ours"}


def test_a_file_that_appears_during_the_upload_is_not_replaced(store, tmp_path):
    (tmp_path / "bin/sftp.after-put").write_text("printf theirs > one")
    with pytest.raises(AlreadyThere):
        store.put("one", tmp_path / "source")
    assert stored(tmp_path) == {"one": "theirs"}


def test_an_upload_that_fails_leaves_nothing(store, tmp_path):
    (tmp_path / "bin/sftp.after-put").write_text("echo write: Failure; exit 1")
    with pytest.raises(StoreError, match="Its disk may be full"):
        store.put("one", tmp_path / "source")
    assert stored(tmp_path) == {}


def test_a_missing_file_gives_no_copy_and_counts_as_deleted(store, tmp_path):
    with pytest.raises(StoreError, match="there is no one in"):
        store.get("one", tmp_path / "copy")
    assert not (tmp_path / "copy").exists()
    store.remove("one")


def test_the_server_is_not_blamed_if_a_copy_cannot_be_written_here(store, tmp_path):
    store.put("one", tmp_path / "source")
    (tmp_path / "bin/cp").unlink()
    (tmp_path / "bin/cp").write_text('#!/bin/sh\necho "write $2: No space left on device"; exit 1')
    (tmp_path / "bin/cp").chmod(0o755)
    with pytest.raises(LocalError, match="`sftp` has failed because of this machine: No space"):
        store.get("one", tmp_path / "copy")


def test_an_upload_that_is_under_way_is_not_deleted(store, tmp_path):
    recent = f"one.{time.time():.0f}.ab.part"
    (tmp_path / "server").mkdir()
    for name in (recent, "one.1.ab.part", "two.1.ab.part", "two"):
        (tmp_path / "server" / name).touch()
    store.clean_up(lambda name: name == "one")
    assert stored(tmp_path).keys() == {recent, "two.1.ab.part", "two"}


@pytest.mark.parametrize(
    ("client", "message"),
    [
        ("#!/bin/sh\necho Host key verification failed.", "is not in host_key"),
        ("not a program", "`sftp` cannot be started"),
        (None, "install openssh-client"),
    ],
)
def test_a_failed_login_is_not_taken_for_an_empty_store(store, tmp_path, client, message):
    if client:
        (tmp_path / "bin/sftp").write_text(client)
    else:
        (tmp_path / "bin/sftp").unlink()
    with pytest.raises(StoreError, match=message):
        store.files()
    assert not any(tmp_path.rglob("key"))
