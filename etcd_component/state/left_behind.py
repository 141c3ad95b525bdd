"""The machines that missed a restore, as the state remembers them. Pure.

Each has a Stash of its own, which outlives its line in the inventory and `etcd_restore`.
"""

from dataclasses import dataclass
from typing import Final

from etcd_component.model import resource_names, resource_types
from etcd_component.state.last_update import LastUpdate

_SUFFIX = " missed a restore, so wipe it or keep it off"


@dataclass(frozen=True, slots=True, order=True)
class LeftBehind:
    """A machine that may still have a member of the cluster from before a restore."""

    name: str
    address: str
    peer_url: str
    client_url: str

    def __str__(self) -> str:
        return f"{self.name} ({self.address})" if self.address else self.name


UNRECORDED: Final = LeftBehind("any machine that was lost at the time", "", "", "")
"""Stands for those whose lines were deleted under a release up to 0.4, which kept no record."""


def stash_name(cluster: str, machine: LeftBehind) -> str:
    """A sentence, because the preview of `pulumi destroy` shows only types and names."""
    return f"{cluster}: {resource_names.without_separator(machine.address) or machine}{_SUFFIX}"


def recorded(previous: LastUpdate, cluster: str) -> list[LeftBehind]:
    """The machines that have a Stash."""
    values = (
        previous.output(resource_types.STASH, name, "output")
        for name in previous.names(resource_types.STASH)
        if name.startswith(f"{cluster}: ") and name.endswith(_SUFFIX)
    )
    return sorted(LeftBehind(*value) for value in values if isinstance(value, list))


def is_kept(previous: LastUpdate, cluster: str) -> bool:
    """Whether the cluster has this record, even if no machine is in it."""
    return previous.is_stashed(resource_names.record(cluster, "left-behind"))


def member(previous: LastUpdate, name: str) -> LeftBehind:
    """The entry for a member of the last update."""
    return LeftBehind(
        name,
        previous.instances[name].address,
        previous.text_output(resource_types.INSTANCE, name, "peer_url"),
        previous.text_output(resource_types.INSTANCE, name, "client_url"),
    )
