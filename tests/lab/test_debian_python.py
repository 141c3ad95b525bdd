"""Tests can run a program with the Python of each Debian release that nodes may have."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from dev.lab import mounts
from dev.lab.cache import cache_home
from tests.support.packages.debian_python import NEWEST, OLDEST, command

pytestmark = pytest.mark.feature("lab")

PROGRAM = """
import hashlib, http.client, json, ssl, subprocess, sys, zipfile
subprocess.run(["true"], stdin=subprocess.DEVNULL, check=True)
print("%d.%d" % sys.version_info[:2])
"""


@pytest.mark.parametrize(("suite", "version"), [(OLDEST, "3.9"), (NEWEST, "3.13")])
def test_a_program_runs_with_the_python_of_a_debian_release(
    lab_or_fail: None, tmp_path: Path, suite: str, version: str
) -> None:
    (tmp_path / "program.py").write_text(PROGRAM)
    done = subprocess.run(
        command(suite, tmp_path, "/mnt/program.py"), capture_output=True, text=True, check=False
    )
    assert (done.stdout, done.stderr) == (f"{version}\n", "")
    write = command(suite, tmp_path, "-c", "open('/mnt/new', 'w')")
    assert subprocess.run(write, capture_output=True, check=False).returncode != 0
    assert mounts.mount_points(cache_home() / "lab-base") == []
