"""Which tests `dev/test` selects, and what it sets up for them."""

import functools
import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

from dev.lab.releases import DEFAULT
from tests.live.conftest import systems_for

ROOT = Path(__file__).parents[3]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
STUBS = {
    ".venv/bin/python": 'echo "$@"',
    "bin/python3": "",
    "scripts/python": "",
    "scripts/env": "echo engine >&2",
    "dev/engine/get-go": "echo go >&2; echo /absent/go",
    **{
        f".venv/bin/{name}": ""
        for name in ("openssl", "ssh-keygen", "pgrep", "fish", "tcsh", "zsh")
    },
}


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    for name, script in STUBS.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    for name in ("dev/test", "scripts/common.sh"):
        shutil.copy(ROOT / name, tmp_path / name)
    return lambda *parts: subprocess.run(
        [tmp_path / "dev/test", *parts], capture_output=True, text=True, check=False
    )


@functools.cache
def all_files():
    files = (str(file.relative_to(ROOT)) for file in (ROOT / "tests").rglob("test_*.py"))
    return sorted(file for file in files if not file.startswith("tests/vm/"))


def selected(done):
    argv = done.stdout.split()
    if "tests" in argv:
        argv.remove("tests")
        argv += PROJECT["tool"]["pytest"]["ini_options"]["testpaths"]
    return [
        file
        for file in all_files()
        for word in argv
        if Path(file).is_relative_to(word) and f"--ignore={file}" not in argv
    ]


@pytest.mark.parametrize("failing", ["", "lint", "test-more"])
def test_a_build_machine_runs_the_linters_and_the_tests_and_fails_with_either(
    run, tmp_path, failing
):
    (tmp_path / ".ci").mkdir()
    shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    (tmp_path / "Makefile").write_text(
        "lint test test-sample test-whole test-openssh test-more:\n"
        f"\t@echo $@; [ $@ != '{failing}' ]\n"
    )
    variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    done = subprocess.run(
        [tmp_path / ".ci/run"], env=variables, capture_output=True, text=True, check=False
    )
    assert sorted(done.stdout.split()) == [
        "lint",
        "test",
        "test-more",
        "test-openssh",
        "test-sample",
        "test-whole",
    ]
    assert bool(done.returncode) == bool(failing)


def test_the_tests_of_ssh_get_the_current_client(run, tmp_path):
    scripts = {"dev/get-conda": f"echo {tmp_path}/new", "new/bin/ssh": 'echo current "$@"'}
    (tmp_path / "new/bin").mkdir(parents=True)
    for name, script in (scripts | {".venv/bin/python": 'ssh -V "$@"'}).items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    done = run("openssh")
    assert done.stdout.startswith("current")
    assert "tests/integration/ssh/test_launcher.py" in selected(done)


def test_the_default_and_the_rest_are_every_file_once(run):
    assert sorted(selected(run("whole")) + selected(run("rest"))) == all_files()


def test_the_default_has_the_story_and_no_part_that_builds(run):
    builders = ("tests/backup/", "tests/lab/", "tests/live/", "tests/node/")
    chosen = [file for file in selected(run()) if file.startswith(builders)]
    assert chosen == ["tests/live/test_story.py"]
    assert run().stdout.endswith(" tests/live/test_story.py tests\n")


def test_the_story_alone_gets_only_the_systems_of_make_up(run):
    assert systems_for(ROOT / file for file in selected(run())) == {"versions": (DEFAULT,)}
    assert systems_for(ROOT / file for file in selected(run("live"))) == {"mixed": True}


def test_only_the_default_is_a_sample(run, monkeypatch):
    monkeypatch.setenv("SEED", "7")
    assert run("sample").stdout == run("whole").stdout.replace("pytest", "pytest --sample=7")
    assert "--sample" not in run("all").stdout + run("unit").stdout


def test_the_slow_tests_and_those_of_a_build_machine_are_the_rest(run, monkeypatch):
    monkeypatch.setenv("PULUMI_ETCD_CACHE", "/cache")
    rest = run("rest").stdout
    assert run("more").stdout == rest.replace("pytest", "pytest -m not slow")
    rest = f"{rest.strip()} tests/unit\n"
    resuming = "pytest -p tests.support.plugins.resuming --results=/cache/slow/results.jsonl"
    assert run("slow").stdout == rest.replace("pytest", resuming)
    assert run("slow", "--shard=2/3").stdout == rest.replace("pytest", f"{resuming} --shard=2/3")


def test_a_feature_is_looked_for_in_all_tests_on_lab_nodes(run):
    done = run("feature", "fence")
    assert "--feature=fence" in done.stdout.split()
    parts = ("tests/clouds/", "tests/lab/", "tests/live/", "tests/node/")
    assert selected(done) == [file for file in all_files() if file.startswith(parts)]


def test_all_is_every_file(run):
    assert selected(run("all")) == all_files()
    assert "slow" not in run("all").stdout


def test_each_file_with_a_slow_test_is_in_the_shards(run):
    slow = {file for file in all_files() if re.search(r"mark\.slow", (ROOT / file).read_text())}
    assert slow
    assert slow <= {*selected(run("slow"))}


def test_the_virtual_machine_runs_only_when_it_is_named(run):
    assert run("vm").stdout.split() == ["-m", "pytest", "tests/vm"]
    assert "tests/vm" not in run().stdout + run("rest").stdout + run("all").stdout


def test_unit_tests_need_neither_the_engine_nor_go(run):
    assert run("unit", "docs").stderr == ""
    assert run("live").stderr.split() == ["engine", "go"]


def test_an_unknown_part_is_refused_before_any_test_runs(run):
    done = run("unit", "units")
    assert (done.returncode, done.stdout) == (1, "")
    assert "There is no test part units" in done.stderr
