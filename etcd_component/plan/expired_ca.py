"""Edits that must wait until an expired CA is replaced, because they need a connection to etcd."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.inventory.checks.trusted_cas import REPLACE_EXPIRED
from etcd_component.model import Cluster
from etcd_component.plan import access, ca_renewal
from etcd_component.plan.changes import planned_changes
from etcd_component.shared.machine.finding import Finding
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """A problem if the cluster has an expired CA and such an edit."""
    if not ca_renewal.has_expired(previous):
        return
    running = previous.release
    if running and running.version != cluster.settings.version:
        yield Finding(
            Text(
                "{fault}, so no backup can be taken before {etcd_version} changes",
                fault=ca_renewal.fault(previous),
            ),
            Remedy(
                'keep "{version}" until an update has replaced the CA',
                edit=Edit("etcd_version", running.version),
                version=running.version,
            ),
        )
    elif ca_renewal.stays_expired(cluster) and _needs_etcd(previous, cluster):
        yield Finding(
            "its CA has expired, so members, their settings and users cannot change",
            REPLACE_EXPIRED,
        )


def _needs_etcd(previous: ClusterRecord, cluster: Cluster) -> bool:
    step = planned_changes(previous, cluster)
    changes = (step.restarts, step.joins, step.leaves, step.restores)
    raised = (
        instance.repair > applied.repair or instance.rejoin > applied.rejoin
        for instance in cluster.present
        if (applied := previous.of(instance.name).joined_with)
    )
    return any(changes) or any(raised) or access.is_changed(previous, cluster)
