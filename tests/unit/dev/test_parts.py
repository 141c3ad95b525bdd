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
    for part in ("unit", "docs", "live", "vm"):
        (tmp_path / "tests" / part).mkdir(parents=True)
    for name in ("dev/test", "dev/soak", "scripts/common.sh"):
        shutil.copy(ROOT / name, tmp_path / name)
    return lambda *parts: subprocess.run(
        [tmp_path / "dev/test", *parts], capture_output=True, text=True, check=False
    )


@functools.cache
def all_files():
    files = (str(file.relative_to(ROOT)) for file in (ROOT / "tests").rglob("test_*.py"))
    return sorted(file for file in files if not file.startswith("tests/vm/"))


def selected(done):
    argv, quick = done.stdout.split(), PROJECT["tool"]["pytest"]["ini_options"]["testpaths"]
    ignored = [word.removeprefix("--ignore=") for word in argv if word.startswith("--ignore=")]
    ignored += quick if "--without-quick-suite" in argv else []
    paths = [each for word in argv for each in (quick if word == "tests" else [word])]
    return [
        file
        for file in all_files()
        for path in paths
        if Path(file).is_relative_to(path) and not any(map(Path(file).is_relative_to, ignored))
    ]


@pytest.mark.parametrize("failing", ["", "lint", "test-ci"])
def test_a_build_machine_runs_three_targets_and_fails_with_any(tmp_path, failing):
    (tmp_path / ".ci").mkdir()
    shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    (tmp_path / "Makefile").write_text(f"lint test test-ci:\n\t@echo $@; [ $@ != '{failing}' ]\n")
    variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    done = subprocess.run(
        [tmp_path / ".ci/run"], env=variables, capture_output=True, text=True, check=False
    )
    assert sorted(done.stdout.split()) == ["lint", "test", "test-ci"]
    assert bool(done.returncode) == bool(failing)


def test_ci_runs_each_file_once_unless_all_its_tests_are_slow(run):
    in_ci = selected(run()) + selected(run("ci"))
    assert len(in_ci) == len({*in_ci})
    for file in {*all_files()} - {*in_ci}:
        assert re.search(r"(?m)^pytestmark = .*mark\.slow", (ROOT / file).read_text()), file
    assert " -m not slow " in run("ci").stdout


def test_a_release_looks_for_slow_tests_in_every_file(run, monkeypatch):
    monkeypatch.setenv("PULUMI_ETCD_CACHE", "/cache")
    done = run("release", "--shard=2/3")
    assert selected(done) == all_files()
    assert "-p tests.support.plugins.resuming --results=/cache/slow/results.jsonl" in done.stdout
    assert done.stdout.endswith(" --shard=2/3\n")


def test_the_default_has_the_story_and_no_part_that_builds(run):
    builders = ("tests/backup/", "tests/lab/", "tests/live/", "tests/node/")
    chosen = [file for file in selected(run()) if file.startswith(builders)]
    assert chosen == ["tests/live/test_story.py"]


def test_the_story_alone_gets_only_the_systems_of_make_up(run):
    assert systems_for(ROOT / file for file in selected(run())) == {"versions": (DEFAULT,)}
    assert systems_for(ROOT / file for file in selected(run("tests/live"))) == {"mixed": True}


def test_the_virtual_machine_runs_only_when_it_is_named(run):
    assert run("tests/vm").stdout.split() == ["-m", "pytest", "tests/vm"]
    assert "tests/vm" not in run().stdout + run("ci").stdout + run("release").stdout


def test_a_path_gets_what_it_needs_and_keeps_pytests_options(run):
    assert run("tests/unit", "tests/docs").stderr == ""
    done = run("tests/live", "-k", "restore")
    assert done.stderr.split() == ["engine", "go"]
    assert done.stdout.endswith(" tests/live -k restore\n")


@pytest.mark.parametrize(
    ("word", "said"), [("unit", "Name a path"), ("tests/units", "There is no")]
)
def test_a_wrong_selection_is_refused_before_anything_is_installed(run, word, said):
    done = run(word)
    assert (done.returncode, done.stdout) == (1, "")
    assert said in done.stderr


def test_the_help_has_the_options(run):
    assert "--shard 1/10" in run("--help").stdout


@pytest.mark.usefixtures("run")
@pytest.mark.parametrize("failing", ["", "walk"])
def test_a_soak_shares_its_minutes_and_goes_on_after_a_fault(tmp_path, failing):
    for tool in ("walk", "pairs", "guards"):
        script = tmp_path / "dev" / tool / "run"
        script.parent.mkdir()
        script.write_text(f'#!/bin/sh\necho {tool} "$@"; [ {tool} != "{failing}" ]\n')
        script.chmod(0o755)
    done = subprocess.run([tmp_path / "dev/soak", "7"], capture_output=True, text=True, check=False)
    assert done.stdout.splitlines() == [
        "walk --minutes 2.8 --down --patroni",
        "walk --minutes 1.4 --down",
        "pairs --minutes 1.4",
        "guards --minutes 1.4",
    ]
    assert bool(done.returncode) == bool(failing)
