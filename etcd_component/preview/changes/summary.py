"""The summary of a preview: a paragraph on the plan, with a line below it for each client.

Of the secrets in the configuration, it reports changes only to the passwords of etcd's users and to
the login for the proxy.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from etcd_component.advice.text import Text, join
from etcd_component.plan.engine import from_0_1
from etcd_component.plan.monitor.types import MonitorPlan
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan
from etcd_component.preview import kept_copies, zones
from etcd_component.preview.changes import (
    access,
    adopted_settings,
    adoption,
    certificates,
    deliveries,
    instances,
    monitor,
    proxy,
    restore,
    timers,
    unfinished_destroy,
)

NO_CHANGES = "No changes to members, settings, certificates, users or roles"


class Summary(NamedTuple):
    """The paragraph of a preview."""

    text: str
    has_changes: bool


def summarize(
    plan: StackPlan,
    leaving: Sequence[str] = (),
    *,
    monitor_plan: MonitorPlan | None = None,
    up_to_date: Collection[str] = (),
) -> Summary:
    """Describe the clusters, and the monitor if it has a plan.

    `leaving` are the sentences about removed members, see `removals`.
    The members in `up_to_date` have restarted already, although the state may lack that.
    """
    previous, clusters = plan.previous, plan.configuration.clusters
    sentences: list[str] = [
        Text("Cluster {name}: {parts}.", name=each.cluster.name, parts=parts)
        for each in plan.clusters
        if (parts := _paragraph(each, [*_cluster_changes(each, up_to_date)]))
    ]
    sentences += [
        ("Then " if sentences and not text[0].isupper() else "") + text + "." for text in leaving
    ]
    sentences += (text for each in plan.clusters for text in timers.describe_lost_backups(each))
    if {cluster.name for cluster in clusters} & {*from_0_1.migrating_clusters(previous)}:
        sentences.append("The files of release 0.1 on the nodes are converted; all data stays.")
    elif updated := instances.outdated_agents(plan):
        is_all = len(updated) == sum(len(cluster.present) for cluster in clusters)
        nodes = "all nodes" if is_all else f"the nodes of {', '.join(updated)}"
        sentences.append(f"The agent on {nodes} is updated; no member restarts.")
    if monitor_plan:
        sentences += monitor.changes(monitor_plan)
    is_ambiguous = bool(clusters[1:]) or not plan.run.whole_stack
    of_clients = [
        line
        for each in plan.clusters
        for line in deliveries.changes(each, names_cluster=is_ambiguous)
    ]
    has_changes = bool(sentences or of_clients)
    if not has_changes:
        sentences.append(f"{NO_CHANGES}.")
        if any(each.access.has_uncompared_passwords for each in plan.clusters):
            sentences.append("Configured passwords are not compared.")
    separator = "\n" if any("\n" in each for each in sentences) else " "
    lines = filter(None, (join(separator, sentences), *of_clients))
    return Summary(join("\n", lines), has_changes)


def _paragraph(plan: ClusterPlan, clauses: Sequence[str]) -> str:
    if plan.restore and not plan.restore.wanted.done_on:
        return restore.describe_replacement(plan, plan.restore, clauses)
    return join("; ", clauses)


def _cluster_changes(plan: ClusterPlan, up_to_date: Collection[str]) -> Iterator[str]:
    if plan.adoption and plan.adoption.is_pending:
        yield from adoption.changes(plan, plan.adoption)
        return
    yield from unfinished_destroy.changes(plan)
    yield from restore.changes(plan)
    yield from instances.describe_moves(plan)
    yield from instances.describe_lost(plan)
    yield from instances.describe_joins(plan)
    if plan.mode is Mode.CREATE:
        yield from kept_copies.describe_destinations(plan.cluster)
        return
    yield from timers.announce_backup(plan)
    yield from certificates.changes(plan)
    yield from instances.describe_changes(plan, up_to_date)
    yield from access.changes(plan)
    yield from adopted_settings.changes(plan)
    yield from timers.changes(plan)
    yield from zones.changes(plan)
    yield from proxy.changes(plan.settings.proxy)
    yield from _later_effects(plan)


def _later_effects(plan: ClusterPlan) -> Iterator[str]:
    """Name the changed settings that take effect with a later update."""
    settings = plan.cluster.settings
    if plan.settings.lifts_safeguard and plan.settings.blocks_destroy:
        yield Text(
            "{etcd_safeguard} no longer protects the members, but a destroy is still refused"
        )
    elif plan.settings.lifts_safeguard or plan.settings.lifts_default_safeguard:
        yield Text("{etcd_safeguard} is turned off")
    elif plan.previous.blocks_destroy and not (
        plan.previous.protected or plan.settings.blocks_destroy
    ):
        yield "without clients and users, a destroy is no longer refused"
    if plan.settings.changes_rm_data:
        yield Text(
            "from now on, the data of removed members is {action} ({etcd_rm_data})",
            action="deleted" if settings.rm_data else "kept",
        )
    if plan.settings.changes_final_snapshot:
        yield Text(
            "a destroy now keeps {keeps} final snapshot ({etcd_final_snapshot})",
            keeps="a" if settings.final_snapshot else "no",
        )
    if plan.settings.changes_rm_pkg:
        yield Text(
            "from now on, the software of removed members is {action} ({etcd_rm_pkg})",
            action="removed" if settings.rm_pkg else "kept",
        )
    if plan.settings.changes_checksum:
        yield Text("from now on, etcd's archive must have another checksum ({etcd_archive_sha256})")
