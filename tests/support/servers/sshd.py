"""OpenSSH's server on the loopback address, with a port and keys for one test."""

from __future__ import annotations

import contextlib
import functools
import os
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from dev.lab import base
from tests.support.servers.ports import free_port, wait_for

# In a mount namespace of its own, so that the mounts end with sshd.
_IN_BASE = """\
base=$1 folder=$2
mount -t tmpfs none "$base/tmp"
mkdir "$base$folder"
mount --bind "$folder" "$base$folder"
mount -t tmpfs none "$base/run"
mkdir "$base/run/sshd"
mount --rbind /dev "$base/dev"
mount --bind /proc "$base/proc"
exec chroot "$base" /usr/sbin/sshd -D -f "$folder/sshd_config"
"""


@dataclass(frozen=True)
class Sshd:
    """Port and keys of a running server, for logins as root."""

    port: int
    private_key: str
    host_key: str

    def target(self, directory: str, **settings: Any) -> dict[str, Any]:
        """Settings of a backup target on this server, without `kind`."""
        return {
            "host": "127.0.0.1",
            "port": self.port,
            "user": "root",
            "directory": directory,
            "private_key": self.private_key,
            "host_key": self.host_key,
            **settings,
        }


def make_key(path: Path, *options: str) -> str:
    """Write a pair of keys; return the private one."""
    subprocess.run(
        ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", *options, "-f", str(path)], check=True
    )
    return path.read_text()


@contextlib.contextmanager
def running(folder: Path, request: pytest.FixtureRequest, **settings: str) -> Iterator[Sshd]:
    """Run the server with its default settings and these.

    `folder` is directly below /tmp, and has the same path for the server.
    """
    if os.geteuid() != 0:
        pytest.skip("sshd needs root to log in as root")
    private_key = make_key(folder / "user")
    make_key(folder / "host")
    port = free_port()
    settings = {
        "Port": str(port),
        "ListenAddress": "127.0.0.1",
        "HostKey": str(folder / "host"),
        "AuthorizedKeysFile": str(folder / "user.pub"),
        "PidFile": "none",
        "StrictModes": "no",
        "KbdInteractiveAuthentication": "no",  # as distributions ship it
        "Subsystem": "sftp internal-sftp",
        **_quick_key_exchange(),
        **settings,
    }
    config = folder / "sshd_config"
    config.write_text("".join(f"{name} {value}\n" for name, value in settings.items()))
    with subprocess.Popen(_command(folder, request), stderr=subprocess.DEVNULL) as server:
        try:
            wait_for(port, server)
            yield Sshd(port, private_key, (folder / "host.pub").read_text())
        finally:
            server.terminate()


@functools.cache
def _quick_key_exchange() -> dict[str, str]:
    """Return the setting that avoids sntrup761, which takes most of the time of a login.

    A client that is new enough for ML-KEM keeps the default, because it may warn of any other.
    """
    known = subprocess.check_output(["ssh", "-Q", "kex"], text=True)
    return {} if "mlkem" in known else {"KexAlgorithms": "-sntrup*"}


def _command(folder: Path, request: pytest.FixtureRequest) -> list[str]:
    """The command that starts sshd: this machine's, or that of the lab's nodes if it has none.

    Installing sshd here would open a port of this machine.
    """
    path = shutil.which("sshd", path="/usr/sbin:/usr/bin")
    if path:
        Path("/run/sshd").mkdir(exist_ok=True)
        return [path, "-D", "-f", str(folder / "sshd_config")]
    request.getfixturevalue("lab_or_fail")
    root = base.ensure(print)
    return ["unshare", "--mount", "sh", "-euc", _IN_BASE, "sh", str(root), str(folder)]
