"""Files survive a power failure: they are flushed to disk before they replace others."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import pytest

from etcd_component.agent.install import archive
from etcd_component.agent.member import data_directory, data_owner
from etcd_component.agent.member.software import PROGRAMS
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import files, privileges
from tests.unit.agent.fake_machine import Machine, machine

__all__ = ["machine"]


@pytest.fixture
def operations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The flushed files (`sync`) and the replaced paths (`switch`), in order."""
    recorded: list[str] = []

    def name(path: object) -> str:
        return os.path.relpath(str(path), tmp_path).replace(f".{os.getpid()}", "")

    monkeypatch.setattr(
        os,
        "fsync",
        lambda number: recorded.append(f"sync {name(Path(f'/proc/self/fd/{number}').readlink())}"),
    )
    for method in ("rename", "replace"):
        real = getattr(Path, method)

        def switch(path: Path, target: Path, real: Any = real) -> Any:
            recorded.append(f"switch {name(target)}")
            return real(path, target)

        monkeypatch.setattr(Path, method, switch)
    return recorded


def new_release(directory: Path) -> Path:
    (directory / "new/bin").mkdir(parents=True)
    for name in PROGRAMS:
        (directory / "new/bin" / name).write_text("new")
    return directory / "new"


def test_release_is_flushed_before_it_is_renamed(tmp_path: Path, operations: list[str]) -> None:
    (tmp_path / "versions").mkdir()
    archive.install_release(new_release(tmp_path), tmp_path / "versions/3.6.16")
    switch = operations.index("switch versions/3.6.16")
    assert {*operations[:switch]} == {
        *(f"sync new/bin/{name}" for name in PROGRAMS),
        "sync new/bin",
        "sync new",
    }
    assert operations[switch + 1 :] == ["sync versions"]


def test_programs_are_flushed_before_they_are_moved_to_the_release(
    tmp_path: Path, operations: list[str]
) -> None:
    release = tmp_path / "3.6.16"
    release.mkdir()
    (release / "README").touch()
    archive.install_release(new_release(tmp_path), release)
    for name in PROGRAMS:
        assert operations.index(f"sync new/bin/{name}") < operations.index(
            f"switch 3.6.16/bin/{name}"
        )
    assert operations[-1] == "sync 3.6.16/bin"


def test_atomic_write_flushes_the_file_before_the_rename(
    machine: Machine, operations: list[str]
) -> None:
    files.atomic_write(machine.root / "claim", "owner=a\n")
    assert operations == ["sync claim", "switch claim", "sync ."]


def test_replaced_link_is_flushed(machine: Machine, operations: list[str]) -> None:
    files.replace_link(machine.root / "pki", "pki-2")
    assert operations == ["switch pki", "sync ."]


def test_moved_data_are_flushed(machine: Machine, operations: list[str]) -> None:
    machine.have_data()
    data_directory.set_aside(
        machine.root / "data", "etcd.service", "left", machine.root / "data/copy"
    )
    assert operations == ["switch data/copy", "sync data"]


def test_owner_file_is_flushed_before_it_is_renamed(
    machine: Machine, operations: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(privileges, "run_as", lambda _, put: put())
    machine.configure()
    machine.write(machine.paths.claim, "owner=a\nname=etcd-1\n")
    (machine.root / "data").mkdir()
    data_owner.write(Instance.load(machine.paths))
    assert operations == ["sync data/.etcd-node.new", "switch data/.etcd-node", "sync data"]


def test_large_file_is_flushed_after_each_mebibyte(tmp_path: Path, operations: list[str]) -> None:
    mebibyte = b"x" * 2**20
    with (tmp_path / "large").open("wb") as stream:
        writer = files.SteadyWriter(stream)
        for _ in range(10):
            writer.write(mebibyte)
        assert operations == ["sync large"] * 10
        writer.write(b"x")
        writer.flush()
    assert operations == ["sync large"] * 11
    assert (tmp_path / "large").stat().st_size == 10 * 2**20 + 1
