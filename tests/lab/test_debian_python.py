"""Tests can run a program with the Python versions of the oldest and the newest Debian."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from dev.lab import mounts
from dev.lab.cache import cache_home
from tests.support.packages.debian_python import NEWEST, OLDEST, command

pytestmark = pytest.mark.slow

PROGRAM = """
import hashlib, http.client, json, ssl, subprocess, sys, zipfile
subprocess.run(["true"], stdin=subprocess.DEVNULL, check=True)
print("%d.%d" % sys.version_info[:2])
"""


@pytest.mark.parametrize("version", [OLDEST, NEWEST])
def test_a_program_runs_with_the_python_of_a_debian_release(
    lab_or_fail: None, tmp_path: Path, version: str
) -> None:
    (tmp_path / "program.py").write_text(PROGRAM)
    done = subprocess.run(
        command(version, tmp_path, "/mnt/program.py"), capture_output=True, text=True, check=False
    )
    assert (done.stdout, done.stderr) == (f"{version}\n", "")
    write = command(version, tmp_path, "-c", "open('/mnt/new', 'w')")
    assert subprocess.run(write, capture_output=True, check=False).returncode != 0
    assert mounts.mount_points(cache_home() / "lab-base") == []
