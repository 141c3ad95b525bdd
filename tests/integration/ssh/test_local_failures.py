"""A full or read-only directory of the workstation is named, and no machine is blamed for it."""

import contextlib
import os
import socket
import subprocess
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.cli.commands import destroy
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Login, Transport
from etcd_component.observe.nodes import unreachable
from etcd_component.ssh import launcher
from etcd_component.ssh.diagnosis.plugin_errors import explanation
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.editing import Uninstall
from etcd_component.status.collect import nodes, visit
from tests.support.running.small_disk import FAULTS, mounted
from tests.support.running.waiting import NEVER

pytestmark = pytest.mark.root
HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"


@pytest.fixture
def own(tmp_path, monkeypatch):
    """The launcher's directory, moved away from the one that real runs use."""
    monkeypatch.setenv("HOME", str(tmp_path))
    # The path of a socket must be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as parent:
        script = launcher.script().replace("=/tmp/etcd-ssh-", f"={parent}/etcd-ssh-")
        (directory := Path(parent, f"etcd-ssh-{os.geteuid()}")).mkdir()
        monkeypatch.setattr(launcher, "script", lambda: script)
        monkeypatch.setattr(launcher, "own_directory", lambda: directory)
        yield directory


@pytest.fixture(params=Transport)
def login(request, own):
    """A login on a port of the loopback interface that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        yield Login("127.0.0.1", port, "root", host_key=HOST_KEY, transport=request.param)


def find_unreachable(login):
    return destroy.find_unreachable([Uninstall("etcd-1", "urn", login)])


OBSERVERS = {
    "destroy": find_unreachable,
    "urgent update": lambda login: unreachable._is_up(
        SimpleNamespace(node=SimpleNamespace(login=login))
    ),
    "member": lambda login: nodes.inspect("etcd", "/data/etcd", login),
    "database server": lambda login: visit.visit(login, []),
}


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("observer", OBSERVERS)
def test_no_machine_counts_as_unreachable(login, own, monkeypatch, fault, observer):
    if not login.uses_openssh:
        monkeypatch.setattr(tempfile, "tempdir", str(own))
    with mounted(own, fault), pytest.raises(ReportedError) as raised:
        OBSERVERS[observer](login)
    assert not isinstance(raised.value, InspectionError)
    assert f"this machine cannot write to {own}" in str(raised.value)
    assert "Fix: " in str(raised.value)


def test_a_machine_that_is_down_still_counts_as_unreachable(login):
    assert "Connection refused" in find_unreachable(login)["etcd-1"][1]


@pytest.mark.parametrize("fault", FAULTS)
def test_a_recorded_step_names_the_directory(own, fault):
    login = Login("127.0.0.1", 1, "root", host_key=HOST_KEY, transport=Transport.OPENSSH)
    argv = [*launcher.interpreter(login, pauses=""), "true"]
    with mounted(own, fault):
        done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=NEVER)
    last = done.stderr.splitlines()[-1]
    assert done.returncode == 255
    assert last.startswith(f"etcd-ssh: this machine cannot write to {own}. Fix: free space")
    assert "no login" not in done.stderr


@pytest.mark.parametrize("is_full", [True, False])
def test_the_error_of_an_earlier_launcher_is_put_down_to_a_full_disk(own, is_full):
    error = 'exit status 255: running "true":\netcd-ssh: no login as root@127.0.0.1 port 22'
    with mounted(own, "full") if is_full else contextlib.nullcontext():
        text = explanation("etcd-1-node", "127.0.0.1", 22, error, lambda _: "")
    assert (f"cannot write to {own}" in text, "firewall" in text) == (is_full, not is_full)


def test_no_line_runs_with_a_configuration_that_was_cut_off(own, tmp_path):
    """The name of the shared connection would lack the machine, so another one might answer."""
    ssh = tmp_path / "ssh"
    ssh.write_text('#!/bin/sh\ncase "$*" in *-TG*) echo controlpath 1f; exit 0;; esac; echo ran\n')
    ssh.chmod(0o755)
    argv = [*launcher.interpreter(Login("127.0.0.1", 1, "root")), "true"]
    variables = os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    with mounted(own, "fills during the run"):
        done = subprocess.run(argv, env=variables, capture_output=True, check=False, timeout=NEVER)
    assert (done.returncode, done.stdout) == (255, b"")
