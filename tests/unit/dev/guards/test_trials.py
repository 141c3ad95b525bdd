"""The trials of the guards of a small project: their order, their records and their report."""

import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from dev.guards.forks import Ran
from dev.guards.project import EXCUSES, Project
from dev.guards.report import Report
from dev.guards.trials import Result, Trials

SOURCE = "etcd_component/agent/member/stop.py"
NEAR, FAR = "tests/unit/agent/member/test_stop.py", "tests/unit/agent/backup/test_run.py"
HELPER = "tests/unit/agent/fakes.py"
CODE = """
def stop(x):
    if x == 1: raise ValueError
    if x == 2: raise ValueError
"""


def append(file, text):
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    with Path(file).open("a") as stream:
        stream.write(text)


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for file in (FAR, HELPER, EXCUSES, "etcd_component/__init__.py"):
        append(file, "")
    append(SOURCE, CODE)
    append(NEAR, "def unused():\n    from tests.unit.agent import fakes\n")


class FakeForks:
    """Each file has one test, which reaches both guards and misses the first."""

    def __init__(self):
        self.removals = []

    def collect(self, files, work):
        work()

    def tests_in(self, file):
        return [file]

    def run(self, limits, removed=""):
        (test,) = limits
        if removed:
            self.removals.append((int(removed[-1]), test))
        keys = {guard.key for guard in Project().guards}
        return [Ran(test, "failed" if removed.endswith("1") else "passed", 0, keys, {SOURCE})]


def removals(report=lambda _: None):
    project, forks = Project(), FakeForks()
    Trials(project, project.test_files(["tests"]), Path("results"), forks).run(
        project.guards, report
    )
    return forks.removals


def test_nearest_tests_run_first_and_none_after_a_failure():
    assert removals() == [(1, NEAR), (2, NEAR), (2, FAR)]


@pytest.mark.parametrize(("second", "fate"), [("failed", "killed"), ("passed", "hung")])
def test_tests_after_one_that_hangs_are_tried(second, fate):
    project, forks, results = Project(), FakeForks(), []
    guard = project.guards[0]

    def run(limits, removed=""):
        test = next(iter(limits))
        return [Ran(test, test if removed else "passed", 0, {guard.key})]

    forks.tests_in, forks.run = lambda _: ["hung", second], run
    Trials(project, [NEAR], Path("results"), forks).run([guard], results.append)
    assert [result.fate for result in results] == [fate]


def test_run_goes_on_where_it_stopped():
    with pytest.raises(KeyboardInterrupt):
        removals(Mock(side_effect=KeyboardInterrupt))
    assert removals() == [(2, NEAR), (2, FAR)]
    results = []
    assert removals(results.append) == []
    assert [result.fate for result in results] == ["killed", "survived"]


@pytest.mark.parametrize(
    ("changed", "again"),
    [
        (SOURCE, [(1, NEAR), (2, NEAR), (2, FAR)]),
        ("tests/unit/conftest.py", [(1, NEAR), (2, NEAR), (2, FAR)]),
        (NEAR, [(1, NEAR), (2, NEAR)]),
        (HELPER, [(1, NEAR), (2, NEAR)]),
        (f"results/{NEAR[:-2]}json", [(1, NEAR), (2, NEAR)]),
        (FAR, [(2, FAR)]),
        ("tests/unit/agent/test_new.py", [(2, "tests/unit/agent/test_new.py")]),
        ("etcd_component/agent/other.py", []),
    ],
)
def test_change_repeats_the_trials_that_depend_on_it(changed, again):
    removals()
    append(changed, "# changed\n")
    assert removals() == again


@pytest.mark.parametrize(
    ("fate", "test", "is_excused", "is_clean"),
    [
        ("killed", NEAR, False, True),
        ("hung", NEAR, False, False),
        ("survived", "", False, False),
        ("unreached", "", False, False),
        ("survived", "", True, True),
        ("killed", NEAR, True, False),
    ],
)
def test_guard_needs_either_a_test_or_an_excuse(fate, test, is_excused, is_clean):
    guard = Project().guards[0]
    report = Report([guard.key] if is_excused else [], verbose=False)
    report.add(Result(guard, fate, test))
    assert report.is_clean == is_clean


def test_excuse_of_a_guard_that_is_gone_is_stale():
    append(EXCUSES, '["member/stop.py"]\n"stop: raise ValueError if x == 2" = ""\n"gone" = ""')
    assert Project().stale_excuses() == [f"{SOURCE} gone"]


TESTS = """
import contextlib, inspect, signal, pytest
from etcd_component.agent.member.stop import stop

def test_strict():
    with pytest.raises(ValueError): stop(1)
def test_source():
    with contextlib.suppress(ValueError): stop(2)
    assert "if x == 2: raise" in inspect.getsource(stop)
def test_endless():
    with contextlib.suppress(ValueError):
        stop(3)
        assert signal.setitimer(signal.ITIMER_PROF, 0.001)[0], "no limit was set"
        while True: pass
"""


@pytest.fixture
def command(pytestconfig):
    append(SOURCE, "    if x == 3: raise ValueError\n    if x == 4: raise ValueError\n")
    append(NEAR, TESTS)
    environment = {
        "PYTHONPATH": pytestconfig.rootpath,
        "GUARDS_RESULTS": "results",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    argv = [sys.executable, "-m", "dev.guards", "-v", "member"]
    return lambda: subprocess.run(
        argv, env=environment, capture_output=True, text=True, check=False
    )


def test_command_tells_the_fates_apart(command):
    done = command()
    lines = done.stdout.splitlines()
    assert [line.split()[:2] for line in lines[1:5]] == [
        ["killed", f"{SOURCE}:3"],
        ["survived", f"{SOURCE}:4"],
        ["hung", f"{SOURCE}:5"],
        ["unreached", f"{SOURCE}:6"],
    ], done.stderr
    assert lines[-1].split() == ["all", "4", "1", "1", "0", "1", "1"]
    assert done.returncode == 1


def test_test_that_also_fails_with_the_guard_kills_nothing(command):
    append(
        FAR,
        """
import contextlib
from etcd_component.agent.member.stop import stop
before = []
def test_red(): stop(2)
def test_first(): before.append(1)
def test_dependent():
    with contextlib.suppress(ValueError): stop(4)
    assert before
""",
    )
    done = command()
    assert done.stdout.count("\nkilled") == 1
    assert f"{FAR}::test_red: ValueError" in done.stdout
    assert f"{FAR}::test_dependent: AssertionError (only in another order" in done.stdout
    assert done.returncode == 2
