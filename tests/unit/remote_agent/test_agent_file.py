"""The agent, packed into one file."""

from __future__ import annotations

import hashlib
import io
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from etcd_component.remote_agent import agent_file
from etcd_component.shared.io.parallel import for_each


def test_the_agent_contains_every_module_that_it_needs_and_nothing_else() -> None:
    directory = Path(agent_file.__file__).parents[1]
    modules = {
        f"etcd_component/{path.relative_to(directory).as_posix()}"
        for package in ("advice", "agent", "etcd_api", "shared")
        for path in (directory / package).rglob("*.py")
    }
    names = zipfile.ZipFile(io.BytesIO(agent_file.agent())).namelist()
    assert names == sorted({*modules, "__main__.py", "etcd_component/__init__.py"})


def test_the_build_is_reproducible() -> None:
    archive = zipfile.ZipFile(io.BytesIO(agent_file.agent()))
    for entry in archive.infolist():
        assert entry.date_time == (1980, 1, 1, 0, 0, 0)
        # Compressed bytes would depend on the version of zlib.
        assert entry.compress_type == zipfile.ZIP_STORED
    agent_file._pack_own.cache_clear()
    assert hashlib.sha256(agent_file.agent()).hexdigest() == agent_file.sha256()


def test_threads_that_ask_at_once_pack_once(monkeypatch) -> None:
    packed, pack = [], agent_file.pack
    monkeypatch.setattr(agent_file, "pack", lambda folder: packed.append(folder) or pack(folder))
    agent_file._pack_own.cache_clear()
    assert len({*for_each(lambda _: agent_file.agent(), range(8))}) == 1
    assert len(packed) == 1


def test_a_run_compiles_each_module_once(tmp_path: Path) -> None:
    (tmp_path / "etcd-node").write_bytes(agent_file.agent())
    watched = (
        "import runpy, sys;"
        "sys.addaudithook(lambda event, args: event == 'compile' and print('compiled', args[1]));"
        "runpy.run_path('etcd-node', run_name='__main__')"
    )
    command = [sys.executable, "-IS", "-c", watched, "help"]
    printed = subprocess.check_output(command, cwd=tmp_path, text=True).splitlines()
    for module in ("runtime/__init__", "runtime/frame", "commands"):
        assert printed.count(f"compiled agent:etcd_component/agent/{module}.py") == 1


@pytest.mark.parametrize("command", ["guard", "config", "stamp", "join", "rollout"])
def test_a_command_loads_tls_and_threads_only_when_it_uses_them(tmp_path, command):
    (tmp_path / "etcd-node").write_bytes(agent_file.agent())
    script = (
        "import sys; sys.path.insert(0, 'etcd-node');"
        "from etcd_component.agent.system import importer; importer.install('etcd-node');"
        f"from etcd_component.agent import commands; commands.COMMANDS[{command!r}].load();"
        "print(*sys.modules)"
    )
    loaded = subprocess.check_output([sys.executable, "-ISc", script], cwd=tmp_path, text=True)
    assert not {"ssl", "http.client", "concurrent.futures"} & set(loaded.split())


def test_line_endings_of_the_checkout_do_not_matter(tmp_path: Path) -> None:
    for name, end in (("unix", b"\n"), ("windows", b"\r\n")):
        (tmp_path / name / "agent").mkdir(parents=True)
        (tmp_path / name / "agent/one.py").write_bytes(end.join([b"one = 1", b"two = 2", b""]))
    (tmp_path / "unix/agent/.#one.py").symlink_to("somebody@somewhere.1234")
    assert agent_file.pack(tmp_path / "unix") == agent_file.pack(tmp_path / "windows")


def test_the_agent_is_written_to_a_directory_that_git_ignores(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    path = Path(agent_file.put())
    assert path == Path(".etcd-node/agent")
    assert path.read_bytes() == agent_file.agent()
    assert path.stat().st_mode & 0o777 == 0o644
    assert {file.name for file in path.parent.iterdir()} == {"agent", ".gitignore"}
    path.write_bytes(b"half of it")
    agent_file.put()
    assert path.read_bytes() == agent_file.agent()
