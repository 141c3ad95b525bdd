"""The record of the machines that missed a restore.

Each machine has its own Stash, which stays after the machine and `etcd_restore` are removed from
the inventory.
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
        """Return the name of the machine's Stash, which is a warning sentence.

        The preview of `pulumi destroy` shows only types and names, so the name carries the warning.
        """
        place = resource_names.without_separator(self.address) or self
        return f"{cluster}: {place}{STASH_SUFFIX}"


UNRECORDED: Final = LeftBehind("any machine that was lost at the time", "", "", "")
"""A placeholder for machines that were removed from the inventory without a record.

Releases up to 0.4 kept no such record.
"""
