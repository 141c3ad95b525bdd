"""Inventories whose SSH port is on this machine, and is closed or never answers."""

from __future__ import annotations

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


def inventory(port: int, **variables: Any) -> dict[str, Any]:
    """A stack's configuration: one instance, its SSH at a port of this machine."""
    hosts = {"127.0.0.10": {"etcd_seq": 1, "ansible_host": "127.0.0.1", "ansible_port": port}}
    group = {"hosts": hosts, "vars": {"etcd_cluster": "etcd", **variables}}
    key = subprocess.run(
        ["sh", "-euc", 'd=$(mktemp -d); ssh-keygen -q -t ed25519 -N "" -f "$d/k"; cat "$d/k"'],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    return {"inventory": {"etcd": group}, "sshPrivateKey": key, "sshHostKeyChecking": "false"}


@contextmanager
def listener() -> Iterator[socket.socket]:
    """A port that accepts connections, as the kernel of a machine that hangs does."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server
