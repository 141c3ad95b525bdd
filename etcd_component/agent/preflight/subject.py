"""The instance to check, and what already exists on the machine.

An installed instance has a claim: a file that records its stack, name, address, ports and data
directory. An instance's number is its `etcd_seq`, which is part of its name.
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.decide import claiming
from etcd_component.agent.decide.claiming import MachineUse
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.peers import is_unknown_to_peers
from etcd_component.agent.member.process import failed_join
from etcd_component.agent.probes import data_disk
from etcd_component.agent.runtime import claim_file, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.options import PreflightOptions


@dataclass(frozen=True)
class Subject:
    """An instance that is to run on this machine."""

    options: PreflightOptions
    """The instance's declared name, address, ports and data directory."""
    paths: Paths
    state: NodeState
    real: Path
    """The data directory with links resolved."""
    claimed: claim_file.Claim | None
    held: claiming.Held
    holding: MachineUse | MachineFinding
    """Who uses the machine, or a finding if another instance occupies it."""
    succeeds: bool = False
    """Whether this stack adopts the instance from another stack that installed it."""
    differs_from_claim: bool = False
    """Whether the address, a port or the data directory is not the claimed one."""
    is_corrected: bool = False
    """Whether the options correct a failed attempt to install the same instance.

    That attempt had another address, port or data directory, and no cluster depends on its data.
    """

    @classmethod
    def from_options(cls, options: PreflightOptions) -> Subject:
        """Collect what exists on the machine for these options.

        Peers are queried only if an instance with another number has claimed the machine, or if
        this instance has not joined and its claim has other settings.
        """
        data_disk.require_answer(options.name or options.cluster, Path(options.data))
        paths = Paths(options.cluster)
        state = node_state.read(paths)
        held, claimed = claim_file.read_holder(paths), claim_file.read(paths)
        other = held.name not in {"", options.name} and not held.is_of_another(options.owner)
        occupant = classify_occupant(paths, state, options.peers) if other else MachineUse.UNKNOWN
        succeeds = bool(options.adopt) and held.name == options.name and held.owner != options.owner
        holding = (
            MachineUse.OURS
            if succeeds
            else claiming.decide_use(held, options.name, options.owner, occupant)
        )
        differs = _differs_from_claim(claimed, options)
        is_corrected = holding == MachineUse.OURS and differs and _was_only_tried(paths, state)
        real = Path(os.path.realpath(options.data))
        return cls(
            options, paths, state, real, claimed, held, holding, succeeds, differs, is_corrected
        )

    @property
    def data(self) -> Path:
        """The declared data directory."""
        return Path(self.options.data)

    @property
    def is_adopted(self) -> bool:
        """Whether the ports, the data and the unit are those of another tool's running member."""
        is_first = bool(self.options.adopt) and not self.held.name
        return is_first or self.state.awaits_switch

    @property
    def replaces(self) -> bool:
        """Whether this instance replaces one that never joined or was removed from its cluster."""
        return self.holding in {MachineUse.NEVER_JOINED, MachineUse.REMOVED}

    @property
    def moves_from(self) -> str:
        """The member's former address if this run gives it a new one; otherwise empty."""
        if self.claimed is None:
            return self.options.moved_from  # Its data disk is in another machine.
        is_member = self.holding == MachineUse.OURS and self.state.has_joined and not self.succeeds
        former = self.claimed.address
        return former if is_member and former != self.options.address else ""

    @property
    def is_ours(self) -> bool:
        """Whether the data directory and the unit belong to this instance."""
        if self.claimed is None:
            configured = value_in(files.read_text(self.paths.configuration), "data-dir")
            return bool(configured) and configured == self.options.data
        return (
            self.claimed.data == self.options.data
            and (self.held.name == self.options.name or self.replaces)
            and (self.succeeds or self.options.owner in {"", self.held.owner})
        )

    @property
    def is_occupied(self) -> bool:
        """Whether another instance uses the machine, and so perhaps its ports and data."""
        return isinstance(self.holding, MachineFinding)

    @property
    def has_joined(self) -> bool:
        """Whether this instance is already a member here.

        For a member, the checks only warn of problems that do not keep it from working, since the
        update may fix them.
        """
        return self.is_adopted or (
            self.is_ours
            and not self.is_occupied
            and self.state.has_membership
            and node_state.holds_member(self.data)
        )


def _differs_from_claim(claimed: claim_file.Claim | None, options: PreflightOptions) -> bool:
    """Return whether the declared settings differ from those of the claim."""
    if claimed is None:
        return False
    before = (claimed.address, claimed.client_port, claimed.peer_port, claimed.data)
    desired = (options.address, options.client_port, options.peer_port, options.data)
    return bool(claimed.data and options.owner) and before != desired


def _was_only_tried(paths: Paths, state: NodeState) -> bool:
    """Return whether the instance is a failed attempt that no cluster depends on."""
    instance = Instance.find(paths)
    return instance is not None and not failed_join.objection(
        instance, state, EtcdClient(paths.pki)
    )


def classify_occupant(paths: Paths, state: NodeState, peers: str) -> MachineUse:
    """Return the state of the instance with another number that has claimed this machine.

    `peers` is the option --peers.
    """
    if _never_joined(paths, state):
        return MachineUse.NEVER_JOINED
    instance = Instance.find(paths)
    if instance is None or not files.has_content(paths.pki / "server.key"):
        return MachineUse.UNKNOWN
    client = EtcdClient(paths.pki)
    # Without a usable certificate no peer can be queried, so the instance may still be a member.
    if client.fault():
        return MachineUse.UNKNOWN
    if client.takes_part(instance.client_url):
        return MachineUse.TAKES_PART
    return (
        MachineUse.REMOVED if is_unknown_to_peers(client, instance, peers) else MachineUse.UNKNOWN
    )


def _never_joined(paths: Paths, state: NodeState) -> bool:
    """Return whether the claimed instance never joined and has no data.

    A first run with a wrong number leaves such an instance.
    """
    claimed = claim_file.read(paths)
    return (
        claimed is not None
        and bool(claimed.data)
        and not state.has_membership
        and not state.has_left
        and not os.path.lexists(Path(claimed.data) / "member")
        and not systemd.is_active(paths.unit)
    )
