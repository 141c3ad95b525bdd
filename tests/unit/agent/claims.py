"""Claims of a machine, and what the preflight checks before it grants one."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from etcd_component.agent.decide.claiming import Held, MachineUse
from etcd_component.agent.preflight.subject import Subject
from etcd_component.agent.runtime import claim_file, node_state
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import Paths

MINE, OTHER = "mine", "other"
HERE = Held("etcd", "etcd-1", MINE)
OPTIONS = PreflightOptions(owner="mine", name="etcd-1", address="10.0.0.1", data="/data/etcd")
CLAIM = claim_file.Claim("mine", "etcd-1", "10.0.0.1", 2379, 2380, "/data/etcd", "/data/etcd")
PACKAGED_ONLY = """\
allow perm=any uid=0 : dir=/var/tmp/
allow perm=any uid=0 trust=1 : all
deny_audit perm=any pattern=ld_so : all
allow perm=execute all : trust=1
allow perm=any all : ftype=text/x-shellscript
deny_audit perm=execute all : all
allow perm=open all : all
"""


def claim(node, more=""):
    """The command line; an option in `more` replaces the usual one."""
    return f"claim --owner ours --name etcd-1 --address 10.0.0.1 --data {node.data} {more}"


def subject(
    data: Path | str = "/data/etcd",
    *,
    claimed: claim_file.Claim | None = None,
    holding: MachineUse | MachineFinding | None = None,
    **options: Any,
) -> Subject:
    desired = OPTIONS.replace(data=str(data), **options)
    name, owner = (claimed.name, claimed.owner) if claimed else ("", "")
    return Subject(
        desired,
        Paths("etcd"),
        node_state.read(Paths("etcd")),
        Path(os.path.realpath(data)),
        claimed,
        Held("etcd", name, owner),
        holding or MachineUse.FREE,
    )
