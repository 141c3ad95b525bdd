"""The instance of a cluster on this machine, read from its files."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import node_state
from etcd_component.etcd_api import members as api_members
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.members.configuration import client_url_in
from etcd_component.shared.members.peer import Peer, parse_peers
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.machine.paths import Paths


@dataclass(frozen=True)
class Instance:
    """An instance. Load it again after the configuration changes."""

    paths: Paths
    name: str
    data: Path
    """The data directory in the configuration."""
    real: Path
    """The data directory with links resolved."""
    peer_url: str
    """The peer URL in the member list."""
    new_peer_url: str
    """The configured peer URL; it differs while a change of the peer port is in progress."""
    client_url: str
    """The URL at which the member serves clients, even while it hides that URL."""

    @classmethod
    def load(cls, paths: Paths) -> Instance:
        """Load the instance of a cluster. Raises Refusal if this machine has none."""
        text = files.read_text(paths.configuration)
        if not text:
            refuse(
                f"this machine has no instance of cluster {paths.cluster} ({paths.configuration} is"
                " missing); run `pulumi up` to create it"
            )
        data = value_in(text, "data-dir")
        new = value_in(text, "initial-advertise-peer-urls")
        return cls(
            paths,
            value_in(text, "name"),
            Path(data),
            Path(os.path.realpath(data)),
            node_state.former_peer_url(paths) or new,
            new,
            client_url_in(text),
        )

    @classmethod
    def find(cls, paths: Paths) -> Instance | None:
        """Load the instance of a cluster; None if this machine has none."""
        return cls.load(paths) if files.has_content(paths.configuration) else None

    @property
    def peer_urls(self) -> tuple[str, ...]:
        """The current and the configured peer URL."""
        return (self.peer_url, self.new_peer_url)

    @property
    def cluster(self) -> str:
        """The name of its cluster."""
        return self.paths.cluster

    @property
    def holds_member(self) -> bool:
        """Whether its data directory contains a member's WAL."""
        return node_state.holds_member(self.data)

    def known_peers(self, named: str = "") -> list[Peer]:
        """Return the other members: those in `named`, and those that this node last recorded."""
        listed = [*parse_peers(named), *node_state.known_peers(self.paths)]
        by_url: dict[str, Peer] = {}
        for peer in listed:
            by_url.setdefault(peer.url, peer)
        return [peer for peer in by_url.values() if peer.url not in self.peer_urls]

    def find_own_entry(self, members: tuple[Member, ...]) -> Member | None:
        """Return this instance's entry in a member list, even while its peer URL is changing."""
        return api_members.find_by_peer_url(members, self.peer_urls)
