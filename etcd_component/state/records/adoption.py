"""The record of an adoption, in which this stack takes over a running cluster."""

from dataclasses import dataclass

from etcd_component.model.adoption import Adoption
from etcd_component.shared.adoption.found import OURS


@dataclass(frozen=True, slots=True)
class AdoptionRecord:
    """An adoption, finished or not; empty for a cluster that this stack created."""

    found: Adoption | None = None
    """What the inspection found on the nodes."""
    has_begun: bool = False
    """Whether the adoption has reserved a node for this stack.

    Until then, a new inspection may still replace the values in `found`.
    """
    is_finished: bool = False
    """Whether all members, users and backups are taken over.

    The nodes are told that the adoption has finished only after the state records it.
    """
    is_auth_off: bool = False
    """Whether the inspection found authentication off, and no update has turned it on."""

    @property
    def is_pending(self) -> bool:
        """Whether an update has recorded the adoption, and none has finished it."""
        return self.found is not None and not self.is_finished

    @property
    def returning(self) -> list[str]:
        """The instances that a destroy returns to their previous management, with their data.

        A destroy does that instead of uninstalling them while the adoption is unfinished.
        """
        return list(self.found.members) if self.found and self.is_pending else []

    @property
    def from_other_tool(self) -> list[str]:
        """The instances that were adopted from another tool.

        They may have been handed back to that tool's systemd unit since.
        """
        return list(self.found.members) if self.found and self.found.origin != OURS else []
