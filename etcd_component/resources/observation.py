"""What a program asks its machines before it registers anything."""

from collections.abc import Callable
from dataclasses import dataclass, replace

import pulumi

from etcd_component.advice.text import Text
from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, releases
from etcd_component.observe import outdated_logins, running_etcd, uploads
from etcd_component.observe.absent import with_absent_marked, with_kept_preferences
from etcd_component.observe.adoption import inspected
from etcd_component.observe.drift import DriftObserver
from etcd_component.observe.restore_progress import with_progress
from etcd_component.observe.restore_scopes import with_scopes
from etcd_component.observe.restore_source import locate
from etcd_component.observe.ssh_banner import silent_ports
from etcd_component.plan import adoption
from etcd_component.preview import dependents
from etcd_component.preview.changes.adoption import changed_settings, former_stack
from etcd_component.resources import display, machines
from etcd_component.resources.run import Run

_Warn = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class Observed:
    """What the machines have added to a configuration."""

    configuration: Configuration
    """With new host keys, what adoptions have found, and the backups of pending restores."""
    details: tuple[str, ...] = ()
    """Sentences about the clusters that are adopted."""
    drift: DriftObserver | None = None
    """In a preview it goes on asking while the resources are registered."""


def observe(
    configuration: Configuration, run: Run, warn: _Warn, words: Callable[[str], str]
) -> Observed:
    """Connect to the machines. Raises InvalidInventory, and RunError if one hangs in an update."""
    is_preview = pulumi.runtime.is_dry_run()
    configuration, have_booted = machines.reached(configuration, run, warn)
    configuration = machines.with_moved_monitor(configuration, run)
    may_connect = (configuration.drift and have_booted) or not is_preview
    if may_connect:
        marked = (
            with_absent_marked(run.previous.cluster(each.name), each)
            for each in configuration.clusters
        )
        marked = (with_kept_preferences(run.previous.cluster(each.name), each) for each in marked)
        configuration = replace(configuration, clusters=tuple(marked))
        today = [node.login for node in configuration.nodes.values()]
        for cluster in configuration.clusters:
            if refusal := outdated_logins.refusal_to_leave(run.previous, cluster, today):
                raise display.run_error(words(refusal))
    # The provider would wait for ever at a port that accepts connections without answering.
    hanging = silent_ports(configuration) if have_booted else []
    obstacles = hanging
    if may_connect and not hanging:
        obstacles = uploads.obstacles(configuration, run.previous, is_preview=is_preview)
    if obstacles and not is_preview:
        raise display.run_error("\n".join([*map(words, obstacles), "No changes were made"]))
    for complaint in obstacles:
        warn(complaint + ". An update is refused until then")

    # Also without `drift`: the resources of an adoption depend on what runs.
    found = [_adopted(each, configuration, run, warn) for each in configuration.clusters]
    clusters = tuple(cluster for cluster, _ in found)
    details = tuple(sentence for _, sentences in found for sentence in sentences)
    if may_connect:
        clusters = tuple(_with_backup(cluster, run, warn) for cluster in clusters)

    drift = None
    if configuration.drift and is_preview and clusters:
        for cluster in clusters if have_booted and not hanging else ():
            if warning := running_etcd.warning(run.previous.cluster(cluster.name), cluster):
                warn(warning)
        drift = DriftObserver(clusters, run.previous)
        run.clean_ups.append(drift.clean_up)
    return Observed(replace(configuration, clusters=clusters), details, drift)


def _adopted(
    cluster: Cluster, configuration: Configuration, run: Run, warn: _Warn
) -> tuple[Cluster, list[str]]:
    """The cluster with what its pending adoption finds, and sentences about that."""
    record = run.previous.cluster(cluster.name)
    if not adoption.pending(record, cluster):
        return cluster, []
    found = inspected(record, cluster, configuration.checksums)
    version = found.cluster.settings.version
    if version != cluster.settings.version and (advice := releases.advice(version)):
        warn(f"cluster {cluster.name}: " + advice)
    if not found.waiting:
        return found.cluster, []
    for warning in dependents.warnings(found.waiting.items()):
        warn(warning)
    changed = changed_settings(found.cluster, found.waiting)
    return found.cluster, [changed, *former_stack(found.cluster, found.waiting)]


def _with_backup(cluster: Cluster, run: Run, warn: _Warn) -> Cluster:
    """The cluster with the backup of its pending restore. Raises InvalidInventory."""
    if not cluster.settings.restore:
        return cluster
    record = run.previous.cluster(cluster.name)
    with run.key_directory("etcd-restore-") as directory:
        cluster = with_progress(record, cluster, directory)
        located = locate(record, cluster, directory)
    cluster, backup = located or (cluster, None)
    if backup:
        warn(
            Text(
                "cluster {name}: {etcd_restore} brings back {backup}",
                name=cluster.name,
                backup=backup,
            )
        )
    return with_scopes(record, cluster, backup) if pulumi.runtime.is_dry_run() else cluster
