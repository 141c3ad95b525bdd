"""What the peers of an instance answered on their peer ports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_component.shared.members.peer import Peer

FORMED, FORMING, NOT_RUNNING, UNREACHABLE = "formed", "forming", "not-running", "unreachable"


@dataclass(frozen=True)
class PeerState:
    """The state of a peer, from its peer port, which needs neither a login nor a quorum."""

    kind: str
    """formed, forming, not-running or unreachable."""
    reason: str = ""

    def __str__(self) -> str:
        return f"{self.kind} ({self.reason})" if self.reason else self.kind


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
