"""Backs up, lists and wipes the data of a cluster."""

from __future__ import annotations

import re

from dev.clients.etcdctl import EtcdctlClient
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell

WIPE = (
    "systemctl disable -q --now etcd etcd_fence; rm -rf /etc/etcd /data /opt/etcd /run/etcd-node"
    " /usr/local/sbin/etcd* /etc/systemd/system/etcd*; systemctl daemon-reload;"
    " userdel etcd"
)


def back_up(nodes: Lab, number: int = FIRST) -> str:
    """Take a backup on a node; return its name."""
    stored = re.search(r"(\S+) is stored in local", shell(nodes, number, "etcd-node backup"))
    assert stored
    return stored[1]


def keys(client: EtcdctlClient) -> list[str]:
    return client("get", "/", "--prefix", "--keys-only").split()
