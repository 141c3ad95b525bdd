"""Whether a former instance with another number on this machine still matters."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import Occupant
from etcd_component.agent.etcd.client import Client
from etcd_component.agent.etcd.peers import is_unknown_to_peers
from etcd_component.agent.member import attempt
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import files, systemd

if TYPE_CHECKING:
    from etcd_component.agent.system.paths import Paths

UNKNOWN = Occupant()


def look(paths: Paths, peers: str) -> Occupant:
    """The state of the former instance; `peers` are those on the command line."""
    if _never_joined(paths):
        return Occupant(never_joined=True)
    if not files.has_content(paths.configuration):
        return UNKNOWN
    instance = Instance.load(paths)
    if not files.has_content(paths.pki / "server.key"):
        return UNKNOWN
    client = Client(paths.pki)
    # Without a usable certificate no peer can be queried, so it may still matter.
    if client.fault():
        return UNKNOWN
    if client.takes_part(instance.client_url):
        return Occupant(takes_part=True)
    return Occupant(removed=is_unknown_to_peers(client, instance, peers))


def _never_joined(paths: Paths) -> bool:
    """Whether it never joined and has no data: for example a first run with a wrong number."""
    claimed = claim_file.read(paths)
    return (
        claimed is not None
        and bool(claimed.data)
        and not files.has_content(paths.membership)
        and not paths.left.exists()
        and not os.path.lexists(Path(claimed.data) / "member")
        and not systemd.is_active(paths.unit)
    )


def was_only_tried(paths: Paths) -> bool:
    """Whether the instance is a failed attempt that no cluster depends on."""
    if not files.has_content(paths.configuration):
        return False
    instance = Instance.load(paths)
    return not attempt.objection(instance, Client(paths.pki))
