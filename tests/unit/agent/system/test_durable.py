"""Files survive a power failure: they are flushed to disk before they replace others."""

from __future__ import annotations

import ast
import os
import re
from pathlib import Path
from typing import Any

import pytest

from etcd_component.agent.install import archive
from etcd_component.agent.member.data import data_directory, data_owner
from etcd_component.agent.member.installation import config_file, drift, own_files
from etcd_component.agent.member.installation.software import PROGRAMS
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import privileges, process, service_account, systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from tests.support.running.processes import needs_proc
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.helpers.source_code import parsed, walk

__all__ = ["machine"]


@pytest.fixture
def operations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The flushed files (`sync`) and the replaced paths (`switch`), in order."""
    recorded: list[str] = []

    def name(path: object) -> str:
        relative = os.path.relpath(str(path), tmp_path)
        return re.sub(rf"\.([^/]+)\.{os.getpid()}\.new", r"\1", relative)

    def sync(number: int) -> None:
        paths = (Path("/etc").resolve(), *tmp_path.parents, tmp_path, *tmp_path.rglob("*"))
        opened = next(path for path in paths if os.path.samestat(path.lstat(), os.fstat(number)))
        recorded.append(f"sync {name(opened)}")

    monkeypatch.setattr(os, "fsync", sync)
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
    assert operations[switch + 1 :] == ["sync versions", "sync ."]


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
    assert operations[-2:] == ["sync 3.6.16/bin", "sync new/bin"]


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
    machine.configure()
    data_directory.set_aside(
        machine.root / "data", machine.paths, "left", machine.root / "data/copy"
    )
    assert operations[-3:] == ["sync etc/etcd/etcd", "switch data/copy", "sync data"]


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


def test_every_new_directory_is_flushed_in_its_parent(
    tmp_path: Path, operations: list[str]
) -> None:
    files.make_directory(tmp_path / "a/b", files.PRIVATE)
    files.make_directory(tmp_path / "a/b")
    assert operations == ["sync a", "sync ."]
    assert (tmp_path / "a/b").stat().st_mode & 0o777 == files.PRIVATE


@pytest.mark.parametrize("delete", [files.remove_tree, files.remove_if_empty, files.discard])
def test_deleted_directory_is_flushed(tmp_path: Path, operations: list[str], delete: Any) -> None:
    (tmp_path / "a").mkdir()
    delete(tmp_path / "a")
    delete(tmp_path / "a")
    assert operations == ["sync ."]


def test_each_deleted_file_is_flushed(tmp_path: Path, operations: list[str]) -> None:
    new_release(tmp_path)
    (tmp_path / "claim").touch()
    files.remove(tmp_path / "new/bin/etcd", tmp_path / "missing", tmp_path / "claim")
    assert operations == ["sync new/bin", "sync ."]


def test_tree_is_flushed_without_following_links(tmp_path: Path, operations: list[str]) -> None:
    new = new_release(tmp_path)
    (tmp_path / "other").touch()
    (new / "link").symlink_to("../other")
    files.synchronize_tree(new)
    assert {*operations[:-3]} == {f"sync new/bin/{name}" for name in PROGRAMS}
    assert operations[-3:] == ["sync new/bin", "sync new", "sync ."]


def test_upload_is_flushed_with_its_directory(tmp_path: Path, operations: list[str]) -> None:
    files.flush_upload(new_release(tmp_path) / "bin/etcd")
    assert operations == ["sync new/bin/etcd", "sync new/bin", "sync new"]


@pytest.mark.parametrize(("verb", "flushes"), [("enable", 1), ("disable", 1), ("restart", 0)])
def test_links_of_systemd_are_flushed(
    tmp_path: Path, operations: list[str], monkeypatch: pytest.MonkeyPatch, verb: str, flushes: int
) -> None:
    (tmp_path / "timers.target.wants").mkdir()
    monkeypatch.setattr(paths, "UNITS", tmp_path)
    monkeypatch.setattr(systemd, "run", lambda *_: process.Done(0, "", ""))
    systemd.require(verb, "etcd_backup.timer")
    assert operations == ["sync timers.target.wants", "sync ."] * flushes


def test_service_account_is_flushed(
    tmp_path: Path, operations: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service_account, "run", lambda *_: process.Done(0, "", ""))
    service_account.make_user("root")
    assert operations == [f"sync {os.path.relpath(Path('/etc').resolve(), tmp_path)}"]


class PowerCut(BaseException):
    """Ends a run without its cleanup."""


def cut_power_at_rename(monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    """The run ends instead of this rename, and its process ID is of no process afterwards."""
    renames, real = iter(range(1, number)), Path.replace

    def replace(path: Path, target: Path) -> Path:
        if next(renames, None) is None:
            raise PowerCut
        return real(path, target)

    monkeypatch.setattr(Path, "replace", replace)
    monkeypatch.setattr(os, "getpid", lambda: 2**22 + 1)


@pytest.mark.parametrize("rename", [1, 2])
def test_next_run_finishes_the_record_that_a_member_has_joined(
    machine: Machine, rename: int
) -> None:
    machine.configure("initial-cluster-state: new\n")
    instance = Instance.load(machine.paths)
    with pytest.MonkeyPatch.context() as patch:
        cut_power_at_rename(patch, rename)
        with pytest.raises(PowerCut):
            config_file.write_joined(instance, node_state.read(instance.paths))
    config_file.write_joined(instance, node_state.read(instance.paths))
    assert node_state.read(instance.paths).has_joined
    assert config_file.is_composed(machine.paths, node_state.read(machine.paths))
    assert not [*machine.paths.etc.glob(".*")]


def test_temporary_file_of_a_power_cut_is_no_drift_and_is_uninstalled(machine: Machine) -> None:
    machine.configure()
    with pytest.MonkeyPatch.context() as patch:
        cut_power_at_rename(patch, 1)
        with pytest.raises(PowerCut):
            drift.record_checksums(machine.paths, "config", [machine.paths.settings])
    machine.paths.settings.write_text("changed by the next run")
    assert drift.changed_files(machine.paths) == []
    own_files.remove_configuration(machine.paths)
    assert not [*machine.paths.etc.iterdir()]


# ---- every change in the agent's source

CHANGES = re.compile(
    r"\.(mkdir|makedirs|rename|unlink|rmdir|symlink_to|touch|write_text|write_bytes|f?chmod)\("
    r"|^(os\.(replace|remove|link|symlink|f?chown)|shutil\.(rmtree|move|copy(file|2|tree)?))\("
    r"|\.replace\([^,=]+\)$|\bopen\(.*(O_CREAT|'[wax]b?')"
)
FLUSH = re.compile(r"^(files\.)?(synchronize\w*|move|install_release)\(|^os\.fsync\(")
EXCUSED = {
    "below /run, which a boot empties": (
        *("system/locking", "report/metrics", "monitor/serve"),
        *("runtime/markers:can_note_start", "runtime/markers:note_start"),
        *("runtime/markers:permit_bootstrap", "install/hand_back:_is_rejected"),
    ),
    "scratch files, which the next run makes anew or deletes": (
        *("backups/stores/__init__", "backups/stores/sftp", "backups/storing", "backup/trial"),
        *("backup/directory_store:clean_up", "backup/verify", "first_contact/program"),
        *("install/archive:_take_upload", "install/apt:hold_units_back", "system/download"),
        *("member/process/scratch_etcd", "restore/root", "restore/source", "restore/survivor"),
        "system/packages:_apt_has",
    ),
    "flushed by the caller, or by the next step": (
        *("backup/directory_store:_rename_unless_taken", "first_contact/login"),
        *("install/copies:install", "install/archive:unpack"),
        "member/data/data_directory:_empty",
    ),
    "tested above": ("io/files",),
}
"""Modules, or functions of modules, that need not flush what they change."""


def unflushed(source: str) -> dict[str, str]:
    """The functions that change the file system after their last flush, with such a call."""
    found = {}
    for function in walk(parsed(source)):
        if isinstance(function, ast.FunctionDef):
            calls = [node for node in walk(function) if isinstance(node, ast.Call)]
            for call in sorted(calls, key=lambda call: call.lineno):
                text = ast.unparse(call)
                if FLUSH.search(text):
                    found.pop(function.name, None)
                elif CHANGES.search(text):
                    found[function.name] = text
    return found


def test_change_counts_as_flushed_only_by_a_later_flush() -> None:
    change, flush = "  path.unlink()\n", "  files.synchronize(path.parent)\n"
    assert unflushed(f"def f():\n{flush}{change}") == {"f": "path.unlink()"}
    assert unflushed(f"def f():\n{change}{flush}") == {}


def test_agent_flushes_every_change() -> None:
    package = Path(files.__file__).parents[2]
    excused = {name for names in EXCUSED.values() for name in names}
    faults = {}
    for path in (*package.glob("agent/**/*.py"), *package.glob("shared/**/*.py")):
        module = path.relative_to(package).with_suffix("").as_posix().partition("/")[2]
        for function, call in unflushed(path.read_text()).items():
            if not {module, f"{module}:{function}"} & excused:
                faults[f"{module}:{function}"] = call
    assert faults == {}, "use a function of shared/io/files.py, or add the reason to EXCUSED"


@needs_proc
def test_file_is_removed_with_what_a_killed_writer_has_left(tmp_path: Path) -> None:
    # Linux has no such process ID.
    killed, running = (tmp_path / f".etcd.prom.{pid}.new" for pid in (2**23, os.getpid()))
    for path in (killed, running):
        path.touch()
    files.remove(tmp_path / "etcd.prom", tmp_path / "missing" / "etcd.prom")
    assert list(tmp_path.iterdir()) == [running]
