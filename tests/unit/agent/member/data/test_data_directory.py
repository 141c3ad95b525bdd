"""Data directories: valid paths, their contents, and their removal."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.member.data import data_directory
from etcd_component.agent.system import systemd
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.owner_file import OWNER_FILE
from tests.unit.agent.fake_machine import Machine, machine

__all__ = ["machine"]


@pytest.mark.parametrize(
    "path", ["/", "/home", "/var/lib", "/usr/local/etcd", "/etc/x", "/run/etcd", "/dev/shm/etcd"]
)
def test_system_directory_cannot_be_a_data_directory(path: str) -> None:
    result = data_directory.find_path_problem(Path("/data"), Path(path))
    assert result is not None
    assert result.problem == f"/data is the system directory {path}"


@pytest.mark.parametrize(
    "path", ["/data", "/data/etcd", "/var/lib/etcd", "/srv/etcd", "/opt/etcd2"]
)
def test_other_directories_can_be_data_directories(path: str) -> None:
    assert data_directory.find_path_problem(Path(path), Path(path)) is None


def test_path_with_a_link_loop_cannot_be_a_data_directory(tmp_path: Path) -> None:
    (tmp_path / "a").symlink_to(tmp_path / "b")
    (tmp_path / "b").symlink_to(tmp_path / "a")
    result = data_directory.find_path_problem(Path("/data"), tmp_path / "a/etcd")
    assert result is not None
    assert result.problem == f"/data cannot be resolved: the link {tmp_path}/a is broken"


def test_data_are_complete_with_a_database_and_a_wal(tmp_path: Path) -> None:
    assert data_directory.state(tmp_path) == "none"
    (tmp_path / "member/snap").mkdir(parents=True)
    assert data_directory.state(tmp_path) == "none"
    (tmp_path / "member/snap/db").touch()
    assert data_directory.state(tmp_path) == "part"
    (tmp_path / "member/wal").mkdir()
    assert data_directory.state(tmp_path) == "part"
    (tmp_path / "member/wal/0.wal").touch()
    assert data_directory.state(tmp_path) == "whole"


def test_files_of_the_agent_are_not_foreign_content(tmp_path: Path) -> None:
    for name in ("lost+found", ".etcd-node", "member.left-x", "member.removed-x"):
        (tmp_path / name).touch()
    (tmp_path / "member.before-rejoin-x").mkdir()
    assert data_directory.foreign_content(tmp_path) == []
    (tmp_path / "photo").touch()
    assert data_directory.foreign_content(tmp_path) == ["photo"]
    assert data_directory.foreign_content(tmp_path / "missing") == []


def test_unreadable_data_directory_raises_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def raise_error(_: Path) -> None:
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(Path, "iterdir", raise_error)
    with pytest.raises(PermissionError):
        data_directory.foreign_content(tmp_path)


def test_data_are_moved_to_a_copy(machine, tmp_path, monkeypatch) -> None:
    machine.configure()
    monkeypatch.setattr(systemd, "systemctl", lambda *_: True)
    (tmp_path / "member/wal").mkdir(parents=True)
    first = data_directory.set_aside(tmp_path, machine.paths, "left")
    assert first is not None
    assert first.name.startswith("member.left-")
    assert (first / "wal").is_dir()
    assert data_directory.set_aside(tmp_path, machine.paths, "left") is None
    (tmp_path / "member").mkdir()
    second = data_directory.set_aside(tmp_path, machine.paths, "left", first.with_name("x"))
    assert second == tmp_path / "x"


def test_data_are_not_moved_if_the_unit_cannot_be_stopped(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.configure()
    machine.have_data()
    machine.unit = replace(machine.unit, main_pid=7)
    monkeypatch.setattr(systemd, "systemctl", lambda *arguments: False)
    with pytest.raises(Refusal, match=r"etcd\.service could not be stopped.* Its data was not"):
        data_directory.set_aside(machine.root / "data", machine.paths, "left")
    assert data_directory.state(machine.root / "data") == "whole"
    # A unit without a process counts as stopped.
    machine.unit = replace(machine.unit, main_pid=0)
    assert data_directory.set_aside(machine.root / "data", machine.paths, "left") is not None


def test_removing_data_deletes_the_directories_created_for_them(tmp_path: Path) -> None:
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "photo").touch()
    real = tmp_path / "a/b/etcd"
    (real / "member/wal").mkdir(parents=True)
    (real / "member/wal/0.wal").touch()
    (real / "link").symlink_to(outside)
    made_parent = tmp_path / "made_parent"
    made_parent.write_text(f"{tmp_path}/a\n")
    data_directory.remove(real, made_parent)
    assert list((tmp_path / "a").iterdir()) == []
    assert (outside / "photo").exists()


@pytest.mark.parametrize("base", ["", "/elsewhere"])
def test_data_directory_that_existed_before_is_emptied_and_kept(tmp_path: Path, base: str) -> None:
    real = tmp_path / "a/etcd"
    (real / "member").mkdir(parents=True)
    made_parent = tmp_path / "made_parent"
    made_parent.write_text(base)
    data_directory.remove(real, made_parent)
    assert list(real.iterdir()) == []


@pytest.mark.parametrize("place", ["disk", "member/wal"])
def test_removing_data_stops_at_another_file_system(tmp_path, monkeypatch, place):
    mounted = tmp_path / "etcd" / place
    mounted.mkdir(parents=True)
    (mounted / "PG_VERSION").touch()
    mount_point, real_fstat = mounted.stat(), os.fstat

    def fstat(descriptor):
        found = real_fstat(descriptor)
        is_mounted = os.path.samestat(found, mount_point)
        return SimpleNamespace(st_dev=found.st_dev + 1) if is_mounted else found

    with monkeypatch.context() as patched:
        patched.setattr(os, "fstat", fstat)
        with pytest.raises(OSError, match=mounted.name):
            data_directory.remove(tmp_path / "etcd", tmp_path / "made_parent")
    assert (mounted / "PG_VERSION").exists()


def test_parent_directories_with_other_files_are_kept(tmp_path: Path) -> None:
    real = tmp_path / "a/etcd"
    real.mkdir(parents=True)
    (tmp_path / "a/photo").touch()
    made_parent = tmp_path / "made_parent"
    made_parent.write_text(f"{tmp_path}\n")
    data_directory.remove(real, made_parent)
    assert [path.name for path in (tmp_path / "a").iterdir()] == ["photo"]


def test_data_directory_with_any_other_content_is_in_use(tmp_path: Path) -> None:
    assert not data_directory.is_unused(tmp_path / "none")
    assert data_directory.is_unused(tmp_path)
    (tmp_path / ".etcd-node").touch()
    assert data_directory.is_unused(tmp_path)
    for name in ("postgres", "lost+found", "member", "member.attempt-20260101-000000"):
        (tmp_path / name).mkdir()
        assert not data_directory.is_unused(tmp_path), name
        (tmp_path / name).rmdir()


@pytest.fixture
def elsewhere(etcd):
    """Another directory, to which the path of the claimed one leads now."""
    other = etcd.data.rename(etcd.data.with_name("other"))
    other.chmod(0o755)
    etcd.data.symlink_to(other)
    return other


def test_directory_behind_a_new_link_is_not_given_to_etcd(etcd, elsewhere):
    with pytest.raises(Refusal, match="when this machine was claimed"):
        data_directory.prepare(etcd.instance)
    assert elsewhere.stat().st_mode & 0o777 == 0o755


def test_directory_behind_a_new_link_is_not_deleted(joined, elsewhere, capsys):
    joined.run("uninstall --name etcd-1 --yes --remove-data --no-final-snapshot")
    assert "nothing was deleted" in capsys.readouterr().out
    assert (elsewhere / "member").exists()


def test_unchanged_owner_file_needs_no_room_on_the_disk(etcd):
    data_directory.prepare(etcd.instance)
    before = (etcd.data / OWNER_FILE).stat().st_ino
    data_directory.prepare(etcd.instance)
    assert (etcd.data / OWNER_FILE).stat().st_ino == before
