"""The state of the other members, from their peer ports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.decide import lifecycle
from etcd_component.agent.etcd.client import FORMED, FORMING, NOT_RUNNING, SHORT, PeerState
from etcd_component.agent.runtime.instance import Peer
from etcd_component.agent.system.output import doing

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.etcd.client import Client
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState
    from etcd_component.etcd_api.members import Member


@dataclass(frozen=True)
class PeerReport:
    """A peer and its state."""

    peer: Peer
    state: PeerState

    def __str__(self) -> str:
        return f"  - {self.peer.name} at {self.peer.url}: {self.state}"


@dataclass(frozen=True)
class PeerReports:
    """The states of all peers; empty if no peers are known."""

    all: tuple[PeerReport, ...] = ()

    @property
    def formed(self) -> tuple[Peer, ...]:
        """The peers that are in a formed cluster."""
        return tuple(report.peer for report in self.all if report.state.kind == FORMED)

    @property
    def unreachable(self) -> tuple[PeerReport, ...]:
        """The peers whose state is unknown, so that bootstrapping is not safe."""
        return tuple(
            report for report in self.all if report.state.kind not in {FORMED, FORMING, NOT_RUNNING}
        )

    @property
    def idle(self) -> tuple[PeerReport, ...]:
        """The peers that are waiting for others, or whose etcd is not running."""
        return tuple(report for report in self.all if report.state.kind in {FORMING, NOT_RUNNING})

    @property
    def urls(self) -> frozenset[str]:
        """The peer URLs of all queried peers."""
        return frozenset(report.peer.url for report in self.all)

    @property
    def not_running(self) -> tuple[Peer, ...]:
        """The peers whose etcd is not running; empty if any peer is in a cluster or unreachable."""
        if self.formed or self.unreachable:
            return ()
        return tuple(report.peer for report in self.all if report.state.kind == NOT_RUNNING)


def observe(client: Client, peers: Iterable[Peer]) -> PeerReports:
    """Query the peers one after the other; one that is down takes two or three seconds."""
    reports = []
    for peer in peers:
        doing(f"querying {peer.name} at {peer.url}")
        reports.append(PeerReport(peer, client.probe(peer.url)))
    return PeerReports(tuple(reports))


def members_by_any(client: Client, peers: Iterable[Peer]) -> tuple[Member, ...] | None:
    """The member list from the first peer that answers; None if none does."""
    for peer in peers:
        members = client.members_or_none(peer.url, SHORT)
        if members is not None:
            return members
    return None


def is_unknown_to_peers(client: Client, instance: Instance, named: str = "") -> bool:
    """Whether its cluster has removed it: every peer that answers, at least one, confirms it.

    `named` are peers in addition to the known ones. A removed member stops or fails once it learns
    of its removal.
    """
    confirmed = False
    for peer in instance.known_peers(named):
        if client.probe(peer.url).kind != FORMED:
            continue
        members = client.members_or_none(peer.url)
        if not members:
            continue
        if instance.own_among(members) or any(member.name == instance.name for member in members):
            return False
        confirmed = True
    return confirmed


def stage_in_cluster(instance: Instance, client: Client, unit: UnitState) -> str:
    """The state of its membership. If etcd is down, its peers are queried too."""
    stage = instance.stage
    if stage != lifecycle.JOINED or unit.is_active or client.fault():
        return stage
    return lifecycle.in_cluster(
        stage, is_active=False, is_unknown=is_unknown_to_peers(client, instance)
    )
