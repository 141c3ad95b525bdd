"""The targets of `make` that are aliases of `etcd-cluster`."""

import os
import subprocess

import pytest

from etcd_component.cli.arguments import parse
from tests.scripts.checkouts import checkout
from tests.scripts.conftest import ROOT

__all__ = ["checkout"]


@pytest.fixture
def make(tmp_path):
    script = tmp_path / "scripts/stack"
    script.parent.mkdir()
    script.write_text('#!/bin/sh\nprintf "%s\\n" "$MONITOR" "$@"\n')
    script.chmod(0o755)

    def run(*words):
        line = ["make", "-sf", ROOT / "Makefile", *words]
        environment = {"PATH": os.environ["PATH"]}
        text = subprocess.check_output(line, cwd=tmp_path, env=environment, text=True)
        monitor, *arguments = text.splitlines()
        return parse(arguments) | {"monitor": bool(monitor)}

    return run


@pytest.mark.parametrize("value", ["", "0", "false", "no", "1", "true", "yes"])
@pytest.mark.parametrize(
    "case",
    ["status JSON print_json", "status NO_SSH no_ssh", "up MONITOR monitor"],
)
def test_a_switch_can_be_off(make, case, value):
    target, variable, argument = case.split()
    assert make(target, f"{variable}={value}")[argument] is (value in {"1", "true", "yes"})


def test_a_stack_without_a_file_is_refused():
    line = ["make", "-s", "status", "STACK=no-such-stack"]
    done = subprocess.run(line, cwd=ROOT, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (2, "")
    assert "There is no stack file stacks/Pulumi.no-such-stack.yaml" in done.stderr


@pytest.mark.parametrize("named", ["prod", "acme/prod"])
def test_a_target_keeps_the_organization_of_its_stack(checkout, named):
    (checkout.root / "stacks/Pulumi.prod.yaml").touch()
    (checkout.root / "etcd_component.py").write_text("import sys; print(*sys.argv[1:])")
    done = checkout.run("acme/prod", f"scripts/stack destroy {named}")
    assert done.stdout == "destroy acme/prod\n", done.stderr


def test_reading_creates_no_stack(checkout):
    (checkout.root / "etcd_component").symlink_to(ROOT / "etcd_component")
    done = checkout.run("three", "scripts/stack status three")
    assert (done.returncode, "has no cluster yet" in done.stderr) == (3, True), done.stderr
    assert "no stack named" in checkout.run("three", "etcd-cluster preview").stderr
    assert not [*checkout.lab.rglob("three.json")]


@pytest.mark.parametrize(
    ("stack", "kind", "is_refused"),
    [("three", "remote:Command", True), ("one", "remote:Command", False), ("three", "", False)],
)
def test_only_one_stack_has_a_cluster_on_the_lab(checkout, stack, kind, is_refused):
    states = checkout.lab / "pulumi/.pulumi/stacks/etcd"
    states.mkdir(parents=True)
    (states / "one.json").write_text(f'{{"type": "command:{kind}"}}')
    line = f"root=$PWD; . scripts/common.sh; . scripts/lab.sh; require_alone {stack}"
    done = checkout.run(stack, line)
    assert bool(done.returncode) == ("make destroy STACK=one" in done.stderr) == is_refused
