"""The machines that missed a restore.

Each has a Stash of its own, which outlives its line in the inventory and `etcd_restore`.
"""

from dataclasses import dataclass
from typing import Final

from etcd_component.model import resource_names

STASH_SUFFIX: Final = " missed a restore, so wipe it or keep it off"


@dataclass(frozen=True, slots=True, order=True)
class LeftBehind:
    """A machine that may still have a member of the cluster from before a restore."""

    name: str
    address: str
    peer_url: str
    client_url: str

    def __str__(self) -> str:
        return f"{self.name} ({self.address})" if self.address else self.name

    def stash_name(self, cluster: str) -> str:
        """Return a sentence, because the preview of `pulumi destroy` shows only types and names."""
        place = resource_names.without_separator(self.address) or self
        return f"{cluster}: {place}{STASH_SUFFIX}"


UNRECORDED: Final = LeftBehind("any machine that was lost at the time", "", "", "")
"""Stands for those whose lines were deleted under a release up to 0.4, which kept no record."""
