"""Parallel runs in several checkouts can share a cache and a lab."""

from __future__ import annotations

import os
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest

from dev.lab.releases import DEFAULT
from tests.scripts.conftest import ROOT

pytestmark = pytest.mark.slow

RUNS = 4


@pytest.fixture
def lab(tmp_path: Path) -> Path:
    """The files of a new lab that the scripts read: a site file and an archive of etcd."""
    lab = tmp_path / "lab"
    releases = lab / "archive" / f"v{DEFAULT}"
    releases.mkdir(parents=True)
    (lab / "site.yaml").touch()
    with tarfile.open(releases / "etcd.tar.gz", "w:gz") as packed:
        for name in ("etcdctl", "etcdutl"):
            program = tmp_path / name
            # As large as the real one, roughly: it takes a moment to unpack.
            program.write_bytes(os.urandom(5 << 20))
            program.chmod(0o755)
            packed.add(program, f"etcd/{name}")
    return lab


@pytest.fixture
def checkouts(tmp_path: Path) -> list[Path]:
    """Checkouts that share the Python environment of this one."""
    made = []
    for number in range(RUNS):
        checkout = tmp_path / f"checkout {number}"
        checkout.mkdir()
        for name in ("scripts", "dev"):
            shutil.copytree(ROOT / name, checkout / name, ignore=shutil.ignore_patterns("*.pyc"))
        for name in ("uv.lock", "pyproject.toml", ".venv", "etcd_component"):
            (checkout / name).symlink_to(ROOT / name)
        made.append(checkout)
    return made


@pytest.fixture
def pulumi(tmp_path: Path) -> Path:
    """The directory of a fake Pulumi that refuses to create a stack twice."""
    directory = tmp_path / "official"
    directory.mkdir()
    for name in ("pulumi", "pulumi-language-python"):
        (directory / name).write_text(f"""\
#!/bin/sh
case "$*" in
version) echo v3.300.0 ;;
"stack init three")
	sleep 0.2
	mkdir -p "{tmp_path}/lab/pulumi/.pulumi/stacks/etcd"
	set -C
	: >"{tmp_path}/lab/pulumi/.pulumi/stacks/etcd/three.json" ;;
*) echo '{{}}' ;;
esac
""")
        (directory / name).chmod(0o755)
    return directory


def run_in_parallel(commands: list[list[str | Path]], **environment: str) -> list[str]:
    """Start all commands together; return the standard output of each."""
    running = [
        subprocess.Popen(
            command,
            env={**os.environ, **environment},
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        for command in commands
    ]
    ended = [(*process.communicate(timeout=120), process.returncode) for process in running]
    assert not any(status for *_, status in ended), "\n".join(errors for _, errors, _ in ended)
    return [printed for printed, *_ in ended]


def test_parallel_first_calls_of_make_env_succeed(
    lab: Path, checkouts: list[Path], pulumi: Path, tmp_path: Path
) -> None:
    run_in_parallel(
        [[checkout / "scripts/env", "three"] for checkout in checkouts],
        PATH=f"{pulumi}:{os.environ['PATH']}",
        PULUMI_ETCD_LAB=str(lab),
        PULUMI_ETCD_CACHE=str(tmp_path / "cache"),
    )
    for name in ("etcdctl", "etcdutl"):
        assert (lab / "client" / name).read_bytes() == (tmp_path / name).read_bytes()
    assert not list(lab.glob("**/*.new"))
    assert (lab / "pulumi").stat().st_mode & 0o777 == 0o700


def test_parallel_first_uses_of_a_lab_stack_succeed(
    lab: Path, checkouts: list[Path], pulumi: Path, tmp_path: Path
) -> None:
    line = 'root=$0; . "$0/scripts/common.sh"; . "$0/scripts/lab.sh"; create_lab_stack three'
    run_in_parallel(
        [["sh", "-euc", line, checkout] for checkout in checkouts],
        PATH=f"{pulumi}:{os.environ['PATH']}",
        PULUMI_ETCD_LAB=str(lab),
        PULUMI_ETCD_CACHE=str(tmp_path / "cache"),
    )
