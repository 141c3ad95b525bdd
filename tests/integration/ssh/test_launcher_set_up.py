"""What the launcher checks and hides before it connects. A script stands in for ssh."""

import os
import shutil
import subprocess

import pytest

from etcd_component.model.login import OWN_PORT, OWN_USER, Login
from etcd_component.ssh import launcher
from etcd_component.ssh.errors import WorkstationError
from tests.support.running.waiting import NEVER


@pytest.fixture
def own(tmp_path, monkeypatch):
    """The launcher's directory, moved away from the one that real runs use."""
    script = launcher.script().replace("=/tmp/etcd-ssh-", f"={tmp_path}/etcd-ssh-")
    assert script != launcher.script()
    monkeypatch.setattr(launcher, "script", lambda: script)
    monkeypatch.setattr(launcher, "Path", lambda path: tmp_path / path.removeprefix("/tmp/"))
    return tmp_path / f"etcd-ssh-{os.geteuid()}"


@pytest.fixture
def launch(own, tmp_path):
    """Return the errors of a step, whose ssh prints its environment there and fails."""
    (programs := tmp_path / "bin").mkdir()
    for name in ("id", "mkdir", "mktemp", "rm", "cat", "env"):
        (programs / name).symlink_to(shutil.which(name))
    (programs / "ssh").write_text("#!/bin/sh\nenv >&2\nexit 1\n")
    (programs / "ssh").chmod(0o755)

    def run(**variables):
        argv = [*launcher.interpreter(Login("node", OWN_PORT, OWN_USER)), "true"]
        variables |= {"PATH": str(programs), "HOME": str(tmp_path)}
        done = subprocess.run(argv, env=variables, capture_output=True, check=False, timeout=NEVER)
        assert done.returncode == 255
        return done.stderr.decode()

    return run


@pytest.mark.parametrize("kind", ["link", pytest.param("another user's", marks=pytest.mark.root)])
def test_a_directory_that_others_may_control_is_refused(own, launch, tmp_path, kind):
    if kind == "link":
        own.symlink_to(tmp_path)
    else:
        own.mkdir()
        os.chown(own, 54321, -1)
    words = f"{own} is not a directory of yours; remove it"
    with pytest.raises(WorkstationError, match=words):
        launcher.own_directory()
    assert launch() == f"etcd-ssh: {words}\n"


def test_a_file_in_place_of_the_directory_is_named(own):
    own.touch()
    with pytest.raises(WorkstationError, match=f"{own} is not a directory of yours"):
        launcher.own_directory()


def test_the_directory_is_private_and_keeps_nothing_of_a_step(own, launch):
    for create in (launcher.own_directory, launch):
        create()
        assert (own.stat().st_mode & 0o777, [*own.iterdir()]) == (0o700, [])
        own.rmdir()


def test_ssh_gets_none_of_pulumis_secrets(launch):
    names = ("PULUMI_CONFIG", "PULUMI_CONFIG_PASSPHRASE", "PULUMI_ACCESS_TOKEN")
    seen = launch(PERSONAL="kept", **dict.fromkeys(names, "made-up"))
    assert "PERSONAL=kept" in seen
    assert "made-up" not in seen


def test_a_missing_ssh_is_named(launch, tmp_path):
    (tmp_path / "bin/ssh").unlink()
    assert launch() == "etcd-ssh: ssh is not installed\n"
