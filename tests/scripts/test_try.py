"""`make try` in a new clone and a new environment, as a user without root or a network."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from tests.scripts.conftest import ROOT

pytestmark = pytest.mark.slow

NOBODY = 65534


def run(directory, *command):
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def home():
    """A directory that another user can reach, unlike `tmp_path`."""
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        yield Path(directory)


@pytest.fixture
def clone(home):
    """A clone with all that needs the network: its environment, Pulumi and the plugins."""
    if (pulumi := shutil.which("pulumi")) is None:
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')
    clone = home / "a clone"
    for name in (clone.name, "bin", "engine", "tmp", ".ssh"):
        (home / name).mkdir()
    run(ROOT, "cp", "-a", "--parents", "-t", clone, *run(ROOT, "git", "ls-files").splitlines())
    run(clone, "sh", "-c", "git init -q && git add .")
    # Copies, because the user becomes the owner of these files.
    variables = f"PATH=/usr/bin:{os.environ['PATH']}", "UV_LINK_MODE=copy"
    run(clone, "env", *variables, "scripts/python", "standin")
    run(clone, "dev/plugins/install", home / ".pulumi", ".venv/bin/python")
    hosts = Path(pulumi).parent.glob("pulumi-language-python*")
    run(home, "cp", pulumi, *hosts, shutil.which("uv"), "engine")
    return clone


def record_calls(home, program):
    """Put a wrapper of the program on the user's PATH, and return the file of its arguments."""
    wrapper, log = home / "bin" / program.name, home / f"{program.name}.log"
    wrapper.write_text(f'#!/bin/sh\necho "$*" >>{log}\nexec {program} "$@"\n')
    wrapper.chmod(0o755)
    log.touch()
    return log


@pytest.mark.root  # to become another user
def test_it_previews_without_a_login_and_leaves_nothing_behind(home, clone):
    ssh = record_calls(home, Path(shutil.which("ssh")))
    pulumi = record_calls(home, home / "engine/pulumi")
    (home / ".ssh/config").write_text("ProxyCommand false\n")
    run(home, "chown", "-R", str(NOBODY), ".")
    printed = run(
        clone,
        *("unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "-"),
        *("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"),
        *("env", "-i", f"HOME={home}", f"TMPDIR={home}/tmp"),
        f"PATH={home}/bin:{home}/engine:/usr/bin:/bin",
        # The shell is set up for another stack.
        *(f"PULUMI_BACKEND_URL=file://{home}/absent", "PULUMI_STACK=prod"),
        *("PULUMI_CONFIG_PASSPHRASE=other", f"ETCD_SITE={home}/absent"),
        *("make", "try"),
    )
    assert "a new cluster of etcd-1 (10.10.10.10), etcd-2" in printed
    assert "command:remote:Command etcd-3-member create" in printed
    assert "warning" not in printed

    # With these options, `ssh` only prints its configuration or its version.
    assert all({"-G", "-V"} & {*call.split()} for call in ssh.read_text().splitlines())
    assert {"preview", "login", "up"} & {*pulumi.read_text().split()} == {"preview"}
    assert not (home / ".pulumi/credentials.json").exists()
    assert not [*home.glob("tmp/*/key"), *home.rglob("three.json")]
    run(home, "chown", "-R", "0", ".")
    assert run(clone, "git", "ls-files", "--modified", "--others", "--exclude-standard") == ""


@pytest.mark.parametrize("stack", ["one", "three", "five"])
def test_a_stack_file_gives_the_passphrase_of_the_lab(stack):
    (passphrase,) = re.findall(r"lab_passphrase=(.*)", (ROOT / "scripts/lab.sh").read_text())
    assert f'passphrase is "{passphrase}"' in (ROOT / f"stacks/Pulumi.{stack}.yaml").read_text()
