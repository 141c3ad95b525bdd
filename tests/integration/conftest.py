"""Fixtures of the integration tests: SSH keys and agents."""

import functools
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from dev.waiting import eventually
from etcd_component import ssh
from etcd_component.ssh import client
from etcd_component.ssh.credentials import trial
from tests.support.running.waiting import NEVER
from tests.support.servers.loopback import only_loopback  # noqa: F401 - a fixture


@functools.cache
def key_pair(name: str, kind: str, passphrase: str) -> tuple[str, str]:
    """A private and a public key for all tests that make one of this name."""
    size = ["-b", "1024"] if kind == "rsa" else []  # small, so that it is generated quickly
    # By default, deriving a key from the passphrase takes a tenth of a second.
    rounds = ["-a", "1"]
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "key")
        command = ["ssh-keygen", "-q", "-t", kind, *size, *rounds, "-N", passphrase]
        subprocess.run([*command, "-C", name, "-f", str(file)], check=True)
        return file.read_text(), file.with_suffix(".pub").read_text()


@pytest.fixture
def make_key(tmp_path: Path) -> Callable[..., Path]:
    """Makes key pairs; returns the path of the private key."""

    def make(name: str = "key", kind: str = "ed25519", passphrase: str = "") -> Path:
        file = tmp_path / name
        private, public = key_pair(name, kind, passphrase)
        file.touch(mode=0o600)
        file.write_text(private)
        file.with_name(f"{file.name}.pub").write_text(public)
        return file

    return make


@pytest.fixture
def patient_logins(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lift the short limits of a login, which a local server misses on a busy machine."""
    monkeypatch.setitem(client.prepare.__kwdefaults__, "dial_seconds", NEVER)
    monkeypatch.setattr(trial, "_SECONDS", NEVER)


@pytest.fixture
def agent(tmp_path: Path) -> Iterator[Path]:
    """The socket of a running ssh-agent without keys."""
    path = tmp_path / "agent"
    with subprocess.Popen(
        ["ssh-agent", "-D", "-a", str(path)], stdout=subprocess.DEVNULL
    ) as process:

        def answers():
            assert process.poll() is None
            return ssh.agent_answers(str(path))

        eventually("ssh-agent answers", answers, NEVER, pause=0.01)
        yield path
        process.terminate()
