"""Git ignores private keys that are written into a checkout."""

from __future__ import annotations

import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from etcd_component.cli import atomic_write
from etcd_component.cli.commands import monitoring
from etcd_component.model.errors import ReportedError
from etcd_component.monitoring import bundle
from tests.unit.helpers.clients.bundles import client_bundle, monitored, write_client_bundle

WRITERS: dict[str, Callable[[Path], object]] = {
    "client": lambda directory: write_client_bundle("prod", "pg-main", directory),
    "monitoring": lambda directory: monitoring.run("prod", directory, None, None),
}


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A repository with a committed file, and a stack with a client and monitoring."""
    outputs = {
        "clients": {"etcd": {"pg-main": client_bundle().output}},
        "monitoring": {"etcd": bundle.output(monitored())},
    }
    monkeypatch.setattr("etcd_component.cli.commands.outputs.read_revealed", lambda stack: outputs)
    git(tmp_path, "init", "-q")
    (tmp_path / "README").write_text("")
    git(tmp_path, "add", "-A")
    return tmp_path


def git(directory: Path, *arguments: str) -> str:
    return subprocess.run(
        ["git", "-c", "core.excludesFile=/dev/null", *arguments],
        cwd=directory,
        capture_output=True,
        text=True,
        check=True,
    ).stdout


@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize("made_before", [False, True])
def test_git_ignores_a_directory_with_keys(checkout: Path, writer: str, made_before: bool) -> None:
    directory = checkout / "made" / writer
    if made_before:
        directory.mkdir(parents=True)
        (directory / "client.key").write_text("of an earlier run")
    WRITERS[writer](directory)
    assert [*directory.rglob("client.key")]
    git(checkout, "add", "-A")
    assert git(checkout, "status", "--porcelain").splitlines() == ["A  README"]


@pytest.mark.parametrize("writer", WRITERS)
def test_the_gitignore_is_written_before_the_first_key(
    checkout: Path, writer: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    directory = checkout / writer
    was_ignored: list[bool] = []
    put = atomic_write._write

    def watched_put(file: Path, text: str, mode: int) -> bool:
        if file.name.endswith(".key"):
            was_ignored.append((directory / ".gitignore").read_text() == "*\n")
        return put(file, text, mode)

    monkeypatch.setattr(atomic_write, "_write", watched_put)
    WRITERS[writer](directory)
    assert was_ignored
    assert all(was_ignored)


@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize("lines", ["*.pyc\n", "*\n!client.key\n", ""])
def test_a_directory_whose_gitignore_does_not_cover_keys_is_refused(
    checkout: Path, writer: str, lines: str
) -> None:
    (checkout / ".gitignore").write_text(lines)
    with pytest.raises((ReportedError), match="choose a directory for these files alone"):
        WRITERS[writer](checkout)
    assert (checkout / ".gitignore").read_text() == lines
    assert not [*checkout.rglob("client.key")]
