"""The record of an adoption, in which a stack takes over an etcd cluster that already runs."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Adoption:
    """What an inspection of the members found before the adoption.

    It is kept in Pulumi's state, in the `Stash` resource `CLUSTER-adopted`.
    """

    cluster_id: str
    """Lower-case hex without leading zeros."""
    origin: str = "other"
    """What installed the cluster: `pigsty`, `ours` (this program) or `other`."""
    members: tuple[str, ...] = ()
    """The names of the instances that are adopted. Instances added later join as usual."""
    version: str = ""
    """The release that the members get; empty if they were not inspected, as under mocks."""
    auth: bool = True
    """Whether authentication was on."""
    named_peers: bool = True
    """Whether the certificates of all members had the cluster's name."""
    backup_stack: str = ""
    """The ID of the stack that took the cluster's backups, if this program took them."""
    upgraded_from: str = ""
    """The oldest release that ran, if the adoption upgrades members; else empty."""
