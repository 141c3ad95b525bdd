"""Which members an update restarts, adds and removes. Pure."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from etcd_component import render
from etcd_component.model import Cluster, Instance
from etcd_component.plan import ca_renewal, restore, trust
from etcd_component.plan.types import MemberFiles
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class PlannedChanges:
    """The members that an update restarts, adds and removes, by name."""

    version: str
    restarts: Sequence[str] = ()
    joins: Sequence[str] = ()
    leaves: Sequence[str] = ()
    quota: int = field(default=0, compare=False)
    """The declared one in bytes; 0 if unknown."""
    restores: bool = False
    """Whether a restore replaces the cluster first, whatever its health is."""
    replaces_expired_ca: bool = False
    """Whether all members restart first, because none accepts a connection."""
    lost: Collection[str] = ()
    """The members that another one removes before any joins or restarts."""
    voters: Collection[str] = field(default=(), compare=False)
    """The declared voters: they join or are promoted before any member leaves."""
    starts: Collection[str] = field(default=(), compare=False)
    """The members that, if their etcd is stopped, start before any restarts, joins or leaves."""
    rejoins: Collection[str] = field(default=(), compare=False)
    """The members that, if their data is lost or corrupt, get that of the others as early."""


def planned_changes(previous: ClusterRecord, cluster: Cluster) -> PlannedChanges:
    """What the update will change, from the last update to the inventory."""
    members = {each.name: (each, member_files(cluster, each)) for each in cluster.present}
    joined = [each for each in cluster.present if each.name in previous.members]
    return PlannedChanges(
        cluster.settings.version,
        restarts=[name for name, each in members.items() if restarts(previous, cluster, *each)],
        joins=[instance.name for instance in previous.joining(cluster)],
        leaves=[name for name in previous.leaving(cluster) if not previous.of(name).stays_member],
        quota=cluster.settings.quota_bytes,
        restores=restore.pending(previous, cluster) is not None,
        replaces_expired_ca=ca_renewal.replaces_expired(previous, cluster),
        lost=tuple(instance.name for instance in cluster.instances if instance.lost),
        voters=[voter.name for voter in cluster.voters],
        starts=[name for name, each in members.items() if _is_started(previous, cluster, *each)],
        rejoins=[each.name for each in joined if previous.rejoins(each)],
    )


def member_files(cluster: Cluster, instance: Instance) -> MemberFiles:
    """The files that the update installs for a member."""
    return MemberFiles(render.etcd_config(cluster, instance), render.unit(cluster, instance))


def _is_started(
    previous: ClusterRecord, cluster: Cluster, instance: Instance, files: MemberFiles
) -> bool:
    """The steps that install a member's version, configuration and unit start it if it is down."""
    applied = previous.of(instance.name)
    return (
        previous.repairs(instance)
        or (applied.binary is not None and applied.binary.version != cluster.settings.version)
        or (applied.etcd_config, (applied.config or {}).get(cluster.unit)) != files
    )


def restarts(
    previous: ClusterRecord, cluster: Cluster, instance: Instance, files: MemberFiles
) -> bool:
    """Whether a member gets another version or other files than at its last rollout."""
    rollout = previous.of(instance.name).rollout
    if instance.is_absent or rollout is None:
        return False
    bundle, key = trust.bundle(previous, cluster), trust.token_key(previous, cluster)
    if bundle is None or key is None or rollout.version != cluster.settings.version:
        return True
    return rollout.fingerprint != render.fingerprint(*files, bundle, key)
