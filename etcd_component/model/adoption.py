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
    """Whether etcd's authentication was on before the adoption."""
    named_peers: bool = True
    """Whether the certificates of all members included the cluster's name.

    If not, peers cannot require that name while the members keep these certificates.
    """
    backup_stack: str = ""
    """The stack ID that ends the names of the cluster's backups before the adoption.

    Empty if another tool installed the cluster.
    """
    upgraded_from: str = ""
    """The oldest release that a member ran, if the adoption upgrades members; else empty."""
