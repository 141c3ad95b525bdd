"""The programs that a person's configuration runs: their environment, and their time limit."""

import os
import re
import subprocess
import sys
from dataclasses import replace
from functools import partial

import pytest

from etcd_component.ssh import launcher
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config
from etcd_component.ssh.workstation import tools
from tests.integration.ssh.openssh import configure, folder, login, server, step
from tests.support.running.waiting import NEVER

__all__ = ["configure", "folder", "login", "server"]

pytestmark = pytest.mark.root


@pytest.fixture
def hanging(configure, tmp_path):
    """A `Match exec` that ends only with the test."""
    os.mkfifo(pipe := tmp_path / "pipe")
    with pipe.open("r+b", buffering=0):
        configure(f'Match exec "cat {pipe}"\nUser root')
        yield
        pipe.unlink()


@pytest.mark.parametrize("has_bastion", [False, True])
def test_no_word_of_the_launcher_changes_a_persons_variable(
    configure, login, tmp_path, monkeypatch, has_bastion
):
    names = set(re.findall(r"[a-z][a-z_]*", launcher.script()))
    for name in names:
        monkeypatch.setenv(name, "personal")
    configure(f'Match exec "env >>{tmp_path}/seen"')
    bastion = replace(login, host="gate") if has_bastion else None
    done = step(replace(login, bastion=bastion), "echo ran")
    assert (done.returncode, done.stdout, done.stderr) == (0, "ran\n", "")
    seen = {line for line in (tmp_path / "seen").read_text().splitlines() if line[:1].islower()}
    own = {line for line in seen if line.partition("=")[0] in names}
    assert own == {f"{name}=personal" for name in names}


def test_a_match_exec_that_hangs_fails_a_step(hanging, login, monkeypatch):
    brief = launcher.script().replace("timeout 30", "timeout 1")
    monkeypatch.setattr(launcher, "script", lambda: brief)
    done = step(login, "echo ran")
    assert (done.returncode, done.stdout) == (255, "")
    assert "`Match exec`" in failures.diagnose_login(login, done.stderr).problem


def test_a_match_exec_that_hangs_fails_the_reading_of_the_configuration(
    hanging, login, monkeypatch
):
    monkeypatch.setattr(tools, "run", partial(tools.run, seconds=1))
    with pytest.raises(LoginError, match="timed out"):
        config.own_config(login)


def test_a_match_exec_that_prompts_does_not_stop_a_step(configure, login):
    configure('Match exec "read answer </dev/tty"')
    # As under Pulumi, the launcher is in a background group of a session with a terminal.
    background = "import subprocess, sys; subprocess.run(sys.argv[1:], process_group=0)"
    argv = [sys.executable, "-c", background, *launcher.interpreter(login, pauses=""), "echo ran"]
    leader, follower = os.openpty()
    with os.fdopen(leader), os.fdopen(follower) as terminal:
        printed = subprocess.check_output(
            ["setsid", "--wait", "--ctty", *argv], stdin=terminal, timeout=NEVER
        )
    assert printed == b"ran\n"
