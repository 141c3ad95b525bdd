"""A workstation whose /tmp or project is full or read-only. Only a mount namespace sees that."""

import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from dev.driver.stack import CHECKOUT
from tests.live.conftest import inventory
from tests.live.hosts import names

pytestmark = pytest.mark.slow
CLI = sys.executable, "-m", "etcd_component"
PULUMI = "pulumi", "--non-interactive"
YES = "--yes", "--skip-preview"


def replace_tmp(stack, scratch, then):
    """Return the shell lines that put a small file system with the test's own files on /tmp."""
    lines = [f"mount -t tmpfs -o size=1m small {scratch}"]
    for kept in (stack.project.home, CHECKOUT, stack.project.lab.site_file.parent):
        if kept.is_relative_to("/tmp"):
            place = scratch / kept.relative_to("/tmp")
            lines += [f"mkdir -p {place}", f"mount --bind {kept} {place}"]
    return [*lines, f"mount --move {scratch} /tmp", then]


def run_after(lines, stack, *argv):
    script = " && ".join([*lines, f"cd {stack.project.program}", f"exec {shlex.join(argv)}"])
    variables = stack.project.environment | stack.environment | {"TMPDIR": "/tmp"}
    done = subprocess.run(
        ["unshare", "--mount", "--propagation", "private", "sh", "-c", script],
        env=variables,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    print(f"$ {lines[-1]}; {argv}\n{done.stdout}{done.stderr}")
    return done.returncode, " ".join((done.stdout + done.stderr).split())


@pytest.mark.parametrize("transport", ["openssh", "builtin"])
def test_the_directory_is_named_and_nothing_is_lost(nodes, project, connect, tmp_path, transport):
    stack = project.running({"sshTransport": transport} | inventory(nodes, 1))
    (scratch := Path(tmp_path, "small")).mkdir()
    connect(stack)("put", "kept", "value")
    # Python would pass over a /tmp without a single free block.
    full = replace_tmp(stack, scratch, "fallocate -l 1020k /tmp/filler")
    program = project.program
    read_only_project = [f"mount --bind -o ro {program} {program}"]
    destroy = *CLI, "destroy", *YES, "--skip-unreachable", stack.name
    up = *PULUMI, "up", *YES, "--stack", stack.name
    cases = [
        (full, "/tmp", (*CLI, "status", stack.name)),
        (full, "/tmp", (*CLI, "preflight", stack.name)),
        (full, "/tmp", (*CLI, "up", *YES, stack.name)),
        (full, "/tmp", destroy),
        (full, "/tmp", up),
        (read_only_project, program, up),
    ]
    if transport == "openssh":
        read_only = replace_tmp(stack, scratch, "mount -o remount,ro /tmp")
        cases += [
            (read_only, "/tmp", destroy),
            (read_only, "/tmp", up),
            (full, "/tmp", (*PULUMI, "destroy", *YES, "--stack", stack.name)),
        ]
    (program / ".etcd-node/agent").unlink(missing_ok=True)
    results = [(place, *run_after(lines, stack, *argv)) for lines, place, argv in cases]
    for place, status, text in results:
        assert status, text
        assert f"this machine cannot write to {place}" in text
        assert not any(each in text for each in ("Traceback", "firewall", "Login failed")), text
    connect(stack).assert_one_healthy_cluster(*names(1))
    assert "value" in connect(stack)("get", "kept")

    freed = [*full, "rm /tmp/filler"]
    assert run_after(freed, stack, *up)[0] == 0
    assert run_after(freed, stack, *CLI, "destroy", *YES, stack.name)[0] == 0
