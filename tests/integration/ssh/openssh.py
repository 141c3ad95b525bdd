"""A local server, a person's configuration for it, and a login of OpenSSH's transport."""

import subprocess
import tempfile
from pathlib import Path

import pytest

from dev.lab import cache
from etcd_component.model.login import OWN_PORT, OWN_USER, Login, Transport
from etcd_component.ssh import launcher
from tests.support.running.waiting import NEVER
from tests.support.servers import sshd


def public(path):
    return " ".join(path.with_suffix(".pub").read_text().split()[:2])


@pytest.fixture(scope="module")
def folder():
    with tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name:
        yield Path(name)


@pytest.fixture(scope="module")
def server(folder, request):
    """Its host certificate names `certified`, and it accepts every variable."""
    sshd.make_key(folder / "ca")
    sshd.make_key(folder / "signed")
    signing = ["ssh-keygen", "-qhs", "ca", "-I", "host", "-n", "certified", "signed.pub"]
    subprocess.run(signing, cwd=folder, check=True)
    settings = {"HostKey": str(folder / "signed"), "AcceptEnv": "*", "MaxStartups": "100"}
    with sshd.running(
        folder, request, HostCertificate=str(folder / "signed-cert.pub"), **settings
    ) as running:
        yield running


@pytest.fixture
def configure(tmp_path, folder, server, monkeypatch):
    """A function that writes the person's configuration, in which every name is the server."""
    home = tmp_path / "a home"
    (home / ".ssh").mkdir(parents=True)
    # Otherwise a further server would build the system of the nodes again, in the new home.
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache.cache_home().parent))
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    (home / "known").write_text(f"* {public(folder / 'signed')}\n")

    def write(first=""):
        file = home / ".ssh" / "config"
        file.write_text(
            f"{first}\nHost *\nHostName 127.0.0.1\nPort {server.port}\nIdentitiesOnly yes\n"
            f'IdentityFile {folder}/user\nUserKnownHostsFile "{home}/known"\n'
        )
        return file

    write()
    return write


@pytest.fixture
def login(folder, server):
    pin = public(folder / "signed")
    return Login("node", OWN_PORT, OWN_USER, host_key=pin, transport=Transport.OPENSSH)


def step(login, line, stdin="", **more):
    """Run a line as the plugin does, which returns only when both pipes are closed."""
    return subprocess.run(
        [*launcher.interpreter(login, **{"pauses": "", "seconds": "60"} | more), line],
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=NEVER,
    )
