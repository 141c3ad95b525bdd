"""Shared by the tests of the scripts: a file backend and a small Pulumi project."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import sys
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from dev.driver import quick, vault
from etcd_component.state.local import locks
from etcd_component.state.local.files import StackFiles

ROOT = Path(__file__).parents[2]


@dataclass
class Backend:
    """A file backend of Pulumi, with functions that write locks and states."""

    directory: Path

    @property
    def environment(self) -> dict[str, str]:
        return {
            **os.environ,
            **vault.environment(),
            "PULUMI_BACKEND_URL": f"file://{self.directory}",
            "PULUMI_CONFIG_PASSPHRASE": "for a test",
        }

    def put_lock(self, stack: str, pid: int, *, hostname: str | None = None) -> Path:
        """Write a lock, and the record of its engine if that is on this machine."""
        path = self.directory / ".pulumi/locks/organization/etcd" / stack / "lock.json"
        path.parent.mkdir(parents=True)
        content = {
            "pid": pid,
            "username": "ada",
            "hostname": hostname or socket.gethostname(),
            "timestamp": datetime.now(UTC).isoformat(),
        }
        path.write_text(json.dumps(content))
        locks.record_holder(StackFiles(self.directory / ".pulumi", "etcd", stack), pid)
        return path

    def recover(self, stack: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", "etcd_component", "recover", stack],
            cwd=ROOT,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )


@pytest.fixture
def backend(tmp_path: Path) -> Backend:
    directory = tmp_path / "state"
    directory.mkdir()
    return Backend(directory)


def put_program(directory: Path, program: str, settings: str = "") -> None:
    """Write a Pulumi project with this program and the runtime options of this repository."""
    text = (ROOT / "Pulumi.yaml").read_text()
    runtime = text[text.index("runtime:") : text.index("stackConfigDir:")]
    (directory / "Pulumi.yaml").write_text(f"name: etcd\n{runtime}{settings}")
    (directory / "__main__.py").write_text(program)
    for name in ("pyproject.toml", "uv.lock"):
        shutil.copy(ROOT / name, directory)
    (directory / ".venv").symlink_to(ROOT / ".venv")


@dataclass
class Project:
    """A Pulumi project called `etcd` with a program of a few lines, for the real engine."""

    directory: Path
    backend: Backend

    def pulumi(self, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["pulumi", "--non-interactive", *arguments],
            cwd=self.directory,
            env=self.backend.environment,
            input=stdin,
            capture_output=True,
            text=True,
            check=True,
        )

    def start_up(self) -> subprocess.Popen[str]:
        return subprocess.Popen(
            ["pulumi", "up", "--stack", "three", "--yes", "--skip-preview"],
            cwd=self.directory,
            env=self.backend.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def add_pending_creation(self, urn: str) -> None:
        """Add a pending creation to the state, as a killed run leaves it."""
        path = self.backend.directory / ".pulumi/stacks/etcd/three.json"
        checkpoint = json.loads(path.read_text())
        resource = {
            "urn": urn,
            "custom": True,
            "type": urn.split("::")[2].rsplit("$", maxsplit=1)[-1],
        }
        pending = [{"resource": resource, "type": "creating"}]
        checkpoint["checkpoint"]["latest"]["pending_operations"] = pending
        path.write_text(json.dumps(checkpoint))

    def state(self) -> dict[str, Any]:
        exported: dict[str, Any] = json.loads(
            self.pulumi("stack", "export", "--stack", "three").stdout
        )
        return exported


@pytest.fixture(scope="session")
def pip_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return quick.pip(tmp_path_factory.mktemp("pip"))


@pytest.fixture
def quick_pip(pip_directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The language host gets its list of packages without the half second that pip takes."""
    monkeypatch.setenv("PYTHONPATH", str(pip_directory))


@pytest.fixture
def secrets_provider() -> str:
    """A passphrase would cost each `pulumi` process most of a second."""
    return vault.PROVIDER


@pytest.fixture
def project(tmp_path: Path, backend: Backend, quick_pip: None, secrets_provider: str) -> Project:
    if shutil.which("pulumi") is None:
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')
    directory = tmp_path / "project"
    directory.mkdir()
    put_program(directory, "import pulumi\npulumi.export('answer', 42)\n")
    project = Project(directory, backend)
    project.pulumi("stack", "init", "three", "--secrets-provider", secrets_provider)
    return project
