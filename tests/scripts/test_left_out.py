"""On a build machine a skipped test is a failure."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
TESTS = {
    "runs": "def test_this_runs(): pass\n",
    "skips": "import pytest\ndef test_that_does_not(): pytest.skip('no such tool here')\n",
}


@pytest.mark.parametrize("processes", ["0", "2"])
@pytest.mark.parametrize(
    ("parts", "ci", "fails"),
    [
        (["runs", "skips"], "true", True),
        (["runs"], "true", False),
        (["runs", "skips"], "", False),
    ],
)
def test_a_skipped_test_is_a_failure_only_on_a_build_machine(
    parts: list[str], ci: str, fails: bool, processes: str, tmp_path: Path
) -> None:
    part = tmp_path / "tests/unit"
    part.mkdir(parents=True)
    shutil.copy(ROOT / "tests/conftest.py", tmp_path / "tests")
    shutil.copytree(ROOT / "tests/support/plugins", tmp_path / "tests/support/plugins")
    for name in parts:
        (part / f"test_{name}.py").write_text(TESTS[name])
    done = subprocess.run(
        [
            *(sys.executable, "-m", "pytest", "-n", processes, "-c", os.devnull),
            *("--rootdir", str(tmp_path), "--import-mode=importlib", "tests/unit"),
        ],
        cwd=tmp_path,
        env={**os.environ, "CI": ci, "PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == int(fails), done.stdout + done.stderr
    assert ("FAILED, because on a build machine every test must run: unit" in done.stdout) == fails
    assert "1 passed" in done.stdout


def test_a_failure_is_printed_before_the_next_test_runs(tmp_path):
    shutil.copy(ROOT / "tests/conftest.py", tmp_path)
    (tmp_path / "test_two.py").write_text(
        "def test_first(): raise ValueError(6 * 7)\n"
        "def test_second(): assert 'ValueError: 42' in open('printed').read()\n"
    )
    with (tmp_path / "printed").open("w") as printed:
        subprocess.run(
            [sys.executable, "-m", "pytest", "-v"],
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""},
            stdout=printed,
            check=False,
        )
    summary = (tmp_path / "printed").read_text().partition("slowest files")[2]
    assert "s test_two.py\n" in summary
    assert "1 failed, 1 passed" in summary
