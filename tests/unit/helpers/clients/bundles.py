"""The files that a stack exports for clients and for monitoring."""

from __future__ import annotations

import contextlib
import io
import re
from dataclasses import replace
from typing import Any

from etcd_component.cli.commands.client import run
from etcd_component.monitoring.monitored_cluster import MonitoredCluster, MonitoredMember
from etcd_component.render.client_files import ClientBundle

AWKWARD = [
    "it's",
    'double " quotes',
    "$HOME `id` $(id) ${x}",
    "back\\slash",
    "# no comment",
    "a: b",
    "- dash",
    "0o17",
    "0x1F",
    "1e3",
    "yes",
    "null",
    "~",
    " spaces around ",
    "%percent",
    "{brace: [bracket]}",
    "*star &and !bang",
    "пароль 密碼 🔑",
]
"""Values that YAML or a shell misreads without quotes."""
ADDRESSES = ["10.10.10.10", "fd00::1", "db.example"]
TARGETS = ["10.10.10.10:4379", "[fd00::1]:4379", "db.example:4379"]


def client_bundle(**changes: Any) -> ClientBundle:
    patroni = ClientBundle(
        cluster="etcd",
        user="pg-main",
        kind="patroni",
        keys="/pg/main/",
        endpoints=("10.10.10.10:2379", "[fd00::1]:2379"),
        password="secret password",
        ca="PEM of the CAs\n",
        cert="PEM of the certificate\n",
        key="PEM of the key\n",
    )
    return replace(patroni, **changes)


def write_client_bundle(stack, name, directory, target=None, cluster=None) -> list[str]:
    """Run the command; return the files that it reports as written."""
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        run(stack, name, directory, target, cluster)
    written = re.search(r"wrote (.*) \(", printed.getvalue())
    return written[1].split(", ") if written else []


def monitored(name: str = "etcd", **more: Any) -> MonitoredCluster:
    """A cluster with a member at each kind of address, one of them a learner."""
    members = tuple(
        MonitoredMember(f"{name}-{seq}", ip, target, "learner" if seq == 3 else "voter")
        for seq, (ip, target) in enumerate(zip(ADDRESSES, TARGETS, strict=True), start=1)
    )
    result = MonitoredCluster(
        name, "3.6.14", members, "CAs\n", "certificate\n", "key of a client\n"
    )
    return replace(result, **more)
