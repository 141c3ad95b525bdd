"""The instance to check, and what already exists on the machine."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import Free, Held, Holding, Occupied, Ours, holding
from etcd_component.agent.preflight import occupant
from etcd_component.agent.runtime import claim_file, instance
from etcd_component.agent.system import files
from etcd_component.agent.system.paths import Paths

if TYPE_CHECKING:
    from etcd_component.agent.runtime.options import PreflightOptions


@dataclass(frozen=True)
class Subject:
    """An instance that is to run on this machine."""

    options: PreflightOptions
    """Its name, address, ports and data directory."""
    paths: Paths
    real: Path
    """The data directory with links resolved."""
    claimed: claim_file.Claim | None
    held: Held
    holding: Holding
    is_corrected: bool = False
    """A failed attempt of the same instance with other settings; no cluster depends on it."""

    @classmethod
    def of(cls, options: PreflightOptions) -> Subject:
        """Collect what exists on the machine. Queries peers only if it holds another number."""
        paths = Paths(options.cluster)
        held, claimed = claim_file.held(paths), claim_file.read(paths)
        other = held.name not in {"", options.name} and not held.is_of_another(options.owner)
        current = holding(
            held,
            options.name,
            options.owner,
            occupant.look(paths, options.peers) if other else occupant.UNKNOWN,
        )
        return cls(
            options,
            paths,
            Path(os.path.realpath(options.data)),
            claimed,
            held,
            current,
            isinstance(current, Ours)
            and claimed is not None
            and _is_other(claimed, options)
            and occupant.was_only_tried(paths),
        )

    @property
    def data(self) -> Path:
        """The declared data directory."""
        return Path(self.options.data)

    @property
    def is_ours(self) -> bool:
        """Whether the data directory and the unit belong to this instance."""
        if self.claimed is None:
            configured = files.value_in(files.read_text(self.paths.configuration), "data-dir")
            return bool(configured) and configured == self.options.data
        replaces = isinstance(self.holding, Free) and bool(self.holding.former)
        return (
            self.claimed.data == self.options.data
            and (self.held.name == self.options.name or replaces)
            and (self.options.owner or self.held.owner) == self.held.owner
        )

    @property
    def is_occupied(self) -> bool:
        """Whether another instance uses the machine, and so perhaps its ports and data."""
        return isinstance(self.holding, Occupied)

    @property
    def has_joined(self) -> bool:
        """Whether this instance is already a member here.

        Problems that do not keep a running member from working are only warnings, since the change
        may fix them.
        """
        return (
            self.is_ours
            and isinstance(self.holding, (Ours, Free))
            and files.has_content(self.paths.membership)
            and instance.holds_member(self.data)
        )


def _is_other(claimed: claim_file.Claim, options: PreflightOptions) -> bool:
    """Whether the declared settings differ from those of the claim."""
    before = (claimed.address, claimed.client_port, claimed.peer_port, claimed.data)
    desired = (options.address, options.client_port, options.peer_port, options.data)
    return bool(claimed.data and options.owner) and before != desired
