"""Behaviour that all backup stores share, with real servers."""

from __future__ import annotations

import errno
import json
import secrets
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from dev.s3_server import S3Server
from etcd_component.agent.backup.targets import open_store
from etcd_component.shared.backups.stores import AlreadyThere, Store, StoreError
from tests.support.servers.sshd import Sshd

NAME = "pg-main-20261218T140500Z-r81234-0123abcd.db"


def directory(request: pytest.FixtureRequest) -> dict[str, Any]:
    folder: Path = request.getfixturevalue("tmp_path")
    return {"directory": str(folder / "new" / "backups")}


def s3(request: pytest.FixtureRequest) -> dict[str, Any]:
    server: S3Server = request.getfixturevalue("s3_server")
    bucket = f"contract-{secrets.token_hex(4)}"
    server.create_bucket(bucket)
    return server.target(bucket, prefix="etcd/prod")


def sftp(request: pytest.FixtureRequest) -> dict[str, Any]:
    server: Sshd = request.getfixturevalue("sftp_server")
    folder: Path = request.getfixturevalue("sftp_folder")
    return server.target(str(folder / secrets.token_hex(4) / "backups"))


@pytest.fixture(params=[directory, s3, sftp], ids=lambda kind: kind.__name__)
def target(request: pytest.FixtureRequest) -> dict[str, Any]:
    kind: Callable[[pytest.FixtureRequest], dict[str, Any]] = request.param
    return {"kind": kind.__name__, **kind(request)}


@pytest.fixture
def store(target: dict[str, Any]) -> Store:
    return open_store(target)


@pytest.fixture
def source(tmp_path: Path) -> Path:
    path = tmp_path / 'a "snapshot" [1] \\ *.db'
    path.write_bytes(secrets.token_bytes(1_000_003))
    return path


def test_a_file_is_fetched_as_it_was_stored(store: Store, source: Path, tmp_path: Path) -> None:
    assert store.files() == {}
    store.put(NAME, source)
    assert store.files() == {NAME: 1_000_003}
    fetched = tmp_path / "fetched *.db"
    store.get(NAME, fetched)
    assert fetched.read_bytes() == source.read_bytes()
    assert fetched.stat().st_mode & 0o777 == 0o600


def test_a_file_is_never_overwritten(store: Store, source: Path, tmp_path: Path) -> None:
    store.put(NAME, source)
    other = tmp_path / "other"
    other.write_text("other")
    with pytest.raises(AlreadyThere, match=NAME):
        store.put(NAME, other)
    assert store.files() == {NAME: 1_000_003}
    with pytest.raises(StoreError):
        store.get(NAME, other)
    assert other.read_text() == "other"


def test_fetching_a_missing_file_fails_and_creates_no_file(store: Store, tmp_path: Path) -> None:
    with pytest.raises(StoreError, match=f"there is no .*{NAME}"):
        store.get(NAME, tmp_path / "fetched")
    assert not (tmp_path / "fetched").exists()


def test_removing_a_missing_file_is_no_error(store: Store, source: Path) -> None:
    store.put(NAME, source)
    store.put(f"{NAME}.json", source)
    store.remove(NAME)
    store.remove(NAME)
    assert store.files() == {f"{NAME}.json": 1_000_003}
    store.put(NAME, source)


def test_an_empty_file_can_be_stored(store: Store, tmp_path: Path) -> None:
    (tmp_path / "empty").touch()
    store.put(NAME, tmp_path / "empty")
    assert store.files() == {NAME: 0}
    store.get(NAME, tmp_path / "fetched")
    assert (tmp_path / "fetched").read_bytes() == b""


PUT = """\
import json, pathlib, sys
from etcd_component.agent.backup.targets import open_store
from etcd_component.shared.machine import paths
paths.RUN = pathlib.Path(sys.argv[2]).parent  # A killed login leaves its key there.
store = open_store(json.load(sys.stdin))
print(flush=True)
store.put(sys.argv[1], pathlib.Path(sys.argv[2]))
"""


def test_a_killed_upload_leaves_a_complete_file_or_none(
    target: dict[str, Any], store: Store, tmp_path: Path
) -> None:
    large = tmp_path / "large"
    large.write_bytes(secrets.token_bytes(1 << 20) * 48)
    for number, seconds in enumerate((0.05, 0.2, 0.5)):
        with subprocess.Popen(
            [sys.executable, "-c", PUT, f"{number}.db", large],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        ) as process:
            assert process.stdin
            assert process.stdout
            process.stdin.write(json.dumps(target).encode())
            process.stdin.close()
            process.stdout.readline()
            time.sleep(seconds)
            process.kill()
        assert set(store.files().values()) <= {48 << 20}
    store.clean_up(lambda _: True)
    store.put(NAME, large)
    assert store.files()[NAME] == 48 << 20


def test_the_repr_of_a_store_contains_no_secret(target: dict[str, Any], store: Store) -> None:
    for name in ("secret_key", "private_key"):
        assert target.get(name, "not there") not in f"{store!r} {store.where}"


def test_a_directory_without_hard_links_is_supported(
    tmp_path: Path, source: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Such as one on exFAT or SMB."""

    def refuse(*_: Path) -> None:
        raise PermissionError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr("os.link", refuse)
    store = open_store({"kind": "directory", "directory": str(tmp_path / "backups")})
    store.put(NAME, source)
    with pytest.raises(AlreadyThere):
        store.put(NAME, source)
    assert store.files() == {NAME: source.stat().st_size}


@pytest.mark.root
@pytest.mark.parametrize("size", [10, 1_000_003])
def test_no_store_is_blamed_for_a_full_disk_here(store, source, tmp_path, size):
    source.write_bytes(bytes(size))
    store.put(NAME, source)
    disk = tmp_path / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4k", "tmpfs", disk], check=True)
    try:
        (disk / "other").write_bytes(bytes(4096))
        with pytest.raises(StoreError, match=rf"this machine: No space .*\({disk}\)\. Free space"):
            store.get(NAME, disk / "copy")
        (disk / "other").unlink()
        assert not any(disk.iterdir())
    finally:
        subprocess.run(["umount", disk], check=True)
