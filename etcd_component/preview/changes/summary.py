"""The summary of a preview: compares the state after the last update with the inventory. Pure.

Of secrets, only the passwords of users are compared.
"""

from collections.abc import Collection, Iterator, Sequence
from datetime import UTC, datetime
from typing import NamedTuple

from etcd_component.advice.text import Text, join
from etcd_component.model import Cluster
from etcd_component.plan import ca_renewal, migration
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan
from etcd_component.preview import zones
from etcd_component.preview.changes import (
    access,
    adopted_settings,
    adoption,
    certificates,
    instances,
    monitor,
    proxy,
    restore,
    timers,
    unfinished_destroy,
)
from etcd_component.state.records.cluster import ClusterRecord

NO_CHANGES = "No changes to members, settings, certificates, users or roles"


class Summary(NamedTuple):
    """The paragraph of a preview."""

    text: str
    has_changes: bool


def planned(
    plan: StackPlan,
    leaving: Sequence[str] = (),
    *,
    with_monitor: bool = True,
    up_to_date: Collection[str] = (),
) -> Summary:
    """One paragraph.

    `leaving` are the sentences about removed members, see `removals`.
    The members in `up_to_date` have restarted already, although the state may lack that.
    """
    previous, clusters = plan.previous, plan.configuration.clusters
    sentences: list[str] = [
        Text("Cluster {name}: {parts}.", name=each.cluster.name, parts=join("; ", parts))
        for each in plan.clusters
        if (parts := [*_of_cluster(each, up_to_date)])
    ]
    if {cluster.name for cluster in clusters} & {*migration.pending(previous)}:
        sentences.append("The files of release 0.1 on the nodes are converted; all data stays.")
    elif updated := instances.outdated_agents(plan):
        is_all = len(updated) == sum(len(cluster.present) for cluster in clusters)
        nodes = "all nodes" if is_all else f"the nodes of {', '.join(updated)}"
        sentences.append(f"The agent on {nodes} is updated; no member restarts.")
    if with_monitor:
        sentences += monitor.changes(previous, plan.configuration.monitor, clusters)
    sentences += [("Finally, " if sentences else "") + text + "." for text in leaving]
    has_changes = bool(sentences)
    if not has_changes:
        sentences.append(f"{NO_CHANGES}.")
        if any(
            user.password
            and previous.cluster(cluster.name).access.given_passwords.get(user.name) is None
            for cluster in clusters
            for user in cluster.all_users
        ):
            sentences.append("Configured passwords are not compared.")
    return Summary(join(" ", sentences), has_changes)


def _of_cluster(plan: ClusterPlan, up_to_date: Collection[str]) -> Iterator[str]:
    previous, cluster, now = plan.previous, plan.cluster, datetime.fromtimestamp(plan.now, UTC)
    if plan.adoption and plan.adoption.is_pending:
        yield from adoption.changes(plan, plan.adoption)
        return
    yield from unfinished_destroy.changes(plan)
    yield from restore.changes(plan)
    yield from instances.moving(plan)
    yield from instances.lost(plan)
    yield from instances.joining(plan)
    if plan.mode is Mode.CREATE:
        return
    yield from timers.backup_first(previous, cluster)
    if ca_renewal.replaces_expired(previous, cluster):
        yield f"{ca_renewal.fault(previous)}: the data is kept"
    yield from certificates.authorities(previous, cluster)
    yield from certificates.certificates(previous, cluster, now)
    yield from certificates.revocations(previous, cluster)
    if certificates.token_keys(previous, cluster):
        yield "the keys that sign tokens are replaced"
    yield from instances.changed(plan, up_to_date)
    yield from access.changes(previous, cluster)
    yield from adopted_settings.changes(previous, cluster)
    yield from timers.changes(previous, cluster)
    yield from zones.changes(previous, cluster)
    yield from proxy.changes(previous, cluster)
    yield from _settings(previous, cluster)


def _settings(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Settings that take effect with a later update."""
    # `protect=True` on the component is the safeguard too, and the inventory does not show it.
    by_option = previous.has_protect_option
    if previous.protected and not (cluster.settings.safeguard or by_option):
        yield Text("{etcd_safeguard} is turned off")
    members = previous.installed
    if any(member.removes_data != cluster.settings.rm_data for member in members):
        action = "deleted" if cluster.settings.rm_data else "kept"
        yield Text(
            "from now on, the data of removed members is {action} ({etcd_rm_data})", action=action
        )
    guarded = [member for member in members if member.has_guard]
    keeps = cluster.settings.final_snapshot
    if cluster.settings.rm_data and any(
        member.removes_data and member.final_snapshot != keeps for member in guarded
    ):
        yield Text(
            "a destroy now keeps {keeps} final snapshot ({etcd_final_snapshot})",
            keeps="a" if keeps else "no",
        )
    claims = (member.claim for member in members)
    removals = (claim.uninstall_removes for claim in claims if claim)
    if any(("software" in removed) != cluster.settings.rm_pkg for removed in removals):
        action = "removed" if cluster.settings.rm_pkg else "kept"
        yield Text(
            "from now on, the software of removed members is {action} ({etcd_rm_pkg})",
            action=action,
        )
    if _is_another_checksum(previous, cluster):
        yield Text("from now on, etcd's archive must have another checksum ({etcd_archive_sha256})")


def _is_another_checksum(previous: ClusterRecord, cluster: Cluster) -> bool:
    # An installed binary is not downloaded again: this matters for new members and repairs.
    settings = cluster.settings
    binaries = (previous.of(each.name).binary for each in cluster.present)
    return any(
        binary.checksums != settings.archive_sha256
        for binary in binaries
        # An adopted member may have been installed without any.
        if binary
        and binary.checksums
        and (binary.method, binary.version) == (settings.install, settings.version)
    )
