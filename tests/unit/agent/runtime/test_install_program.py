"""The agent installs itself on a node, with byte code for a faster start."""

from __future__ import annotations

import hashlib
import importlib.util
import io
import subprocess
import sys
import zipfile
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.runtime import install_program, launcher
from etcd_component.remote_agent import agent_file
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


def _atomic_write(path: Path, content: bytes, mode: int) -> None:
    path.write_bytes(content)
    path.chmod(mode)


def _install(uploaded: bytes, directory: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Install this program as one that was uploaded to the directory. Returns its path."""
    sent = directory / "sent"
    sent.write_bytes(uploaded)
    monkeypatch.setattr(sys, "argv", [str(sent)])
    # The tests need not run as root.
    monkeypatch.setattr(files, "atomic_write", _atomic_write)
    path = directory / "sbin/etcd-node"
    install_program.install(path)
    return path


@pytest.fixture(scope="module")
def agent(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The installed agent, which no test may change."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        yield _install(agent_file.agent(), tmp_path_factory.mktemp("agent"), monkeypatch)


def _packed(source: str) -> bytes:
    """A program of one module, which compiles faster than the agent."""
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as program:
        program.writestr("__main__.py", source)
    return archive.getvalue()


SMALL = _packed("print('a small program')\n")


@pytest.fixture
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    return _install(SMALL, tmp_path, monkeypatch)


def test_installed_agent_is_executable(agent: Path) -> None:
    result = subprocess.run([agent, "help"], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    assert result.stdout.startswith("usage: etcd-node COMMAND")


def test_installed_agent_has_checksum_of_uploaded_agent(agent: Path) -> None:
    assert install_program.installed_sha256(agent) == agent_file.sha256()
    assert install_program.installed_sha256(agent.parent / "missing") == ""


def test_any_changed_byte_changes_checksum_of_agent(agent: Path, tmp_path: Path) -> None:
    content = bytearray(agent.read_bytes())
    changed = tmp_path / "changed"
    for offset in (100, len(content) // 2, -200):
        content[offset] ^= 1
        changed.write_bytes(content)
        assert install_program.installed_sha256(changed) != agent_file.sha256()
        content[offset] ^= 1


def test_installed_agent_contains_source_and_byte_code(agent: Path) -> None:
    with zipfile.ZipFile(agent) as archive:
        names = set(archive.namelist())
    sources = {name for name in names if name.endswith(".py")}
    assert "etcd_component/agent/runtime/frame.py" in sources
    assert names == sources | {f"{name}c" for name in sources}


def test_agent_is_reinstalled_only_when_mode_or_interpreter_differ(
    installed: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    uploaded = hashlib.sha256(SMALL).hexdigest()
    modified = installed.stat().st_mtime_ns
    install_program.install(installed)
    assert installed.stat().st_mtime_ns == modified
    # The mode is corrected if the file is not executable or others can write it.
    for mode in (0o644, 0o777):
        installed.chmod(mode)
        install_program.install(installed)
        assert installed.stat().st_mode & 0o777 == 0o755
    # The installed agent can install a copy of itself.
    monkeypatch.setattr(sys, "argv", [str(installed)])
    copy = installed.with_name("again")
    install_program.install(copy)
    assert install_program.installed_sha256(copy) == uploaded
    # Another interpreter needs other byte code.
    monkeypatch.setattr(sys, "executable", "/usr/bin/other")
    install_program.install(installed)
    assert installed.read_bytes().startswith(launcher.script("/usr/bin/other"))


def test_damaged_upload_does_not_replace_the_program(installed, tmp_path, monkeypatch):
    before = installed.read_bytes()
    with pytest.raises(Refusal, match="is not the program as it was packed"):
        _install(SMALL[:40], tmp_path, monkeypatch)
    assert installed.read_bytes() == before


def test_byte_code_is_installed_and_used_in_fips_mode(tmp_path, monkeypatch):
    def source_hash(_):
        raise ImportError("hash-based PYC validation is not available in FIPS mode")

    monkeypatch.setattr(importlib.util, "source_hash", source_hash)
    program = _install(_packed("print(__file__)"), tmp_path, monkeypatch)
    assert subprocess.check_output([program], text=True) == f"{program}/__main__.pyc\n"
