"""The instance that the probes examine."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import node_state
from etcd_component.shared.io import files
from etcd_component.shared.members.configuration import client_url_in
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths
    from etcd_component.shared.members.peer import Peer


@dataclass(frozen=True)
class ProbeTarget:
    """An instance on this machine. In a preflight it may have no files and no certificate yet."""

    paths: Paths
    name: str
    data: Path
    peer_url: str
    client_url: str
    peers: tuple[Peer, ...]
    """The other members: as the update declares them, or else as the node last recorded them."""
    is_preflight: bool = False
    is_member: bool = True
    """Whether an etcd that runs here is this instance. False in the preflight of a new member."""

    @classmethod
    def find(cls, paths: Paths, peers: str = "") -> ProbeTarget | None:
        """Return the configured instance, or None.

        Unlike `Instance.find`, this does not touch the data disk.
        """
        text = files.read_text(paths.configuration)
        if not text:
            return None
        name = value_in(text, "name")
        others = parse_peers(peers) or node_state.known_peers(paths)
        return cls(
            paths,
            name,
            Path(value_in(text, "data-dir")),
            node_state.former_peer_url(paths) or value_in(text, "initial-advertise-peer-urls"),
            client_url_in(text),
            tuple(peer for peer in others if peer.name != name),
        )
