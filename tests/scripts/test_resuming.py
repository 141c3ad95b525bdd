"""`make test-release` runs each test once, in whatever pieces, and forgets no failure."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from dev.shards import current_commit

pytestmark = pytest.mark.slow

TEST = """
import os, pathlib, pytest

@pytest.fixture
def fate():
    fate = os.environ.get("{name}")
    yield fate
    assert fate != "error"

def test_{name}(fate):
    with open("ran", "a") as file:
        file.write("{name}")
    if fate == "interrupt":
        raise KeyboardInterrupt
    if fate == "skip":
        pytest.skip()
    assert fate != "fail"

def test_quick():
    assert False
"""


@pytest.fixture
def run(tmp_path, capfd):
    """Return the names of the tests that ran, and the exit status."""
    for name in "abcde":
        (tmp_path / f"test_{name}.py").write_text(TEST.format(name=name))
    variables = {
        "PATH": os.environ["PATH"],
        "HOME": str(Path.home()),
        "PYTHONPATH": str(Path(__file__).parents[2]),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_ADDOPTS": "-p xdist -n1 --dist=loadfile"
        " -p tests.support.plugins.resuming --results=cache/results",
    }

    def run(*options, **fates):
        (tmp_path / "ran").write_text("")
        capfd.readouterr()
        command = [sys.executable, "-m", "pytest", *options]
        done = subprocess.run(command, cwd=tmp_path, env=variables | fates, check=False)
        return (tmp_path / "ran").read_text(), done.returncode

    return run


def test_the_shards_have_each_test_once_whatever_else_selects(run, capfd):
    assert run("--shard=1/2") == ("ace", 0)
    assert run("--shard=2/2", "-k", "not test_a") == ("bd", 0)
    assert run() == ("", 0)
    assert (
        f"5 passed, 0 failed, 0 not run\n    5 ran at {current_commit()}" in capfd.readouterr().out
    )


def test_a_failure_stays_until_it_is_asked_for_again(run, capfd):
    assert run(a="fail", b="error", c="skip") == ("abcde", 1)
    assert run() == ("c", 1)
    assert "failed: test_a.py::test_a\nfailed: test_b.py::test_b\n" in capfd.readouterr().out
    assert run("--failed") == ("ab", 0)
    assert run("--again", "-k", "test_e", e="fail") == ("e", 1)


def test_a_failed_check_at_the_end_of_a_process_counts_for_all_its_tests(run):
    assert run("--shard=2/2") == ("bd", 0)
    assert run(e="error") == ("ace", 1)
    assert run("--failed") == ("ace", 0)


def test_it_goes_on_after_an_interruption_and_after_its_time(run, capfd):
    assert run(b="interrupt") == ("ab", pytest.ExitCode.INTERRUPTED)
    assert run("--minutes=0") == ("bc", 0)
    assert "3 passed, 0 failed, 2 not run" in capfd.readouterr().out
    assert run() == ("de", 0)
