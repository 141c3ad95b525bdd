"""The choice of uv, and the installed command line."""

from __future__ import annotations

import http.server
import os
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize(
    ("version", "is_used"),
    [
        ("uv 0.6.15 (0b9f3a9ac 2025-04-22)", True),
        ("uv 0.13.9", True),
        ("uv 0.6.14 (a4cec56dc 2025-04-09)", False),
        ("uv 0.4.0", False),
        ("", False),
    ],
)
def test_a_uv_that_is_too_old_for_official_language_hosts_is_not_used(
    version: str, is_used: bool, tmp_path: Path
) -> None:
    uv = tmp_path / "uv"
    uv.write_text(f"#!/bin/sh\necho '{version}'\n")
    uv.chmod(0o755)
    done = subprocess.run(
        [ROOT / "scripts/python", "--uv-dir"],
        env={**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert (done.stdout == "") == is_used


def test_the_command_line_is_installed_in_the_environment(tmp_path: Path) -> None:
    program = ROOT / ".venv/bin/etcd-cluster"
    done = subprocess.run(
        [program, "--help"], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    assert done.stdout.startswith("usage: etcd-cluster ")


def test_the_environment_is_made_with_the_first_python_in_path(tmp_path: Path) -> None:
    """Not with the `python3` beside uv, nor with one of an environment that is about to change."""
    checkout, uv_home = tmp_path / "checkout", tmp_path / "pulumi-etcd/uv-0.13.9/bin"
    shutil.copytree(ROOT / "scripts", checkout / "scripts")
    for name in ("pyproject.toml", "uv.lock"):
        shutil.copy(ROOT / name, checkout)
    uv_home.mkdir(parents=True)
    for file, text in (
        (tmp_path / "uv", ""),
        (uv_home / "python3", ""),
        (uv_home / "uv", 'echo "uv $*"; exit 1'),
    ):
        file.write_text(f"#!/bin/sh\n{text}\n")
        file.chmod(0o755)
    done = subprocess.run(
        [checkout / "scripts/python"],
        env={
            "PATH": f"{tmp_path}:{os.environ['PATH']}",
            "HOME": str(tmp_path),
            "XDG_CACHE_HOME": str(tmp_path),
        },
        capture_output=True,
        text=True,
        check=False,
    )
    (line,) = (line for line in done.stderr.splitlines() if "--python" in line)
    made_with = Path(line.rpartition(" ")[2])
    assert made_with.samefile(sys.executable)


def test_packages_come_from_the_configured_mirror(tmp_path: Path) -> None:
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    for name in ("pyproject.toml", "uv.lock"):
        shutil.copy(ROOT / name, tmp_path)
    asked = []

    class EmptyMirror(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            asked.append(self.path)
            self.send_error(404)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyMirror) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        index = f"http://127.0.0.1:{server.server_port}/mirror"
        mirror = {"UV_DEFAULT_INDEX": index, "UV_NO_CACHE": "1", "NO_PROXY": "127.0.0.1"}
        done = subprocess.run(
            [tmp_path / "scripts/python"],
            env={**os.environ, **mirror},
            capture_output=True,
            text=True,
            check=False,
        )
        server.shutdown()
    assert done.returncode == 1
    assert "uv could not make .venv" in done.stderr
    assert any(path.startswith("/mirror/") for path in asked), done.stderr


@pytest.mark.parametrize("newer", ["python3.11", "python3.12", None])
def test_a_newer_python_beside_an_old_python3_is_used(newer, tmp_path):
    checkout, programs = tmp_path / "checkout", tmp_path / "bin"
    shutil.copytree(ROOT / "scripts", checkout / "scripts")
    programs.mkdir()
    for name in ("dirname", "sha256sum", "cut", "mkdir", "sort", "head", "uname", "rm"):
        (programs / name).symlink_to(shutil.which(name))
    for name, text in {
        "python3": '[ "$1" = -V ] && echo Python 3.6.8',
        "uv": '[ "$1" = --version ] && echo uv 0.13.9 && exit; echo "uv $*"; exit 1',
    }.items():
        (programs / name).write_text(f"#!/bin/sh\n{text}\n")
        (programs / name).chmod(0o755)
    if newer:
        (programs / newer).symlink_to(sys._base_executable)
    done = subprocess.run(
        [checkout / "scripts/python"],
        env={"PATH": str(programs), "HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    made_with = [line.split()[-1] for line in done.stderr.splitlines() if "--python" in line]
    assert [Path(each).samefile(sys.executable) for each in made_with] == [True] * bool(newer)
    assert ("this python3 is Python 3.6.8" in done.stderr) == (newer is None)
