"""Observe the machines for the review, which is the set of checks before an update.

Most functions observe one subject, and return the plan with the result added. The observers of an
adoption and of a restore are imported where these begin, because few runs need them.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.model import Cluster
from etcd_component.observe.clients import known_members, patroni, reachability, stored_logins
from etcd_component.observe.connections import outdated_logins, sudo_settings, uploads
from etcd_component.observe.connections.ssh_banner import silent_ports
from etcd_component.observe.nodes import last_sound_data
from etcd_component.observe.nodes.unreachable import mark_absent, mark_kept_preferences
from etcd_component.plan.build import replan
from etcd_component.plan.machines import sudo_logs
from etcd_component.plan.monitor.build import plan_monitor
from etcd_component.plan.patroni.departures import find_guarded_removal
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.preview import dependent_units
from etcd_component.preview.changes.summary import summarize
from etcd_component.resources.engine import secret_inputs
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review.result import GuardedRemoval

if TYPE_CHECKING:
    from etcd_component.observe.restore.restore_source import FoundBackup

_Warn = Callable[[str], None]


def mark_absent_machines(stack: StackPlan) -> StackPlan:
    """Leave out the machines that are down, if the update must not wait for them."""
    if not _may_connect(stack):
        return stack
    clusters, listed = [], {}
    for plan in stack.clusters:
        cluster, members = mark_absent(plan)
        clusters.append(mark_kept_preferences(plan, cluster))
        if members:
            listed[cluster.name] = members
    seen = replace(stack.observed, beside_absent=listed)
    return replace(_with_clusters(stack, clusters), observed=seen)


def try_leaving_logins(plan: StackPlan) -> StackPlan:
    """Try the logins of the members that leave after an unfinished destroy."""
    outdated = outdated_logins.find_for_leaving_members(plan) if _may_connect(plan) else ()
    return replace(plan, observed=replace(plan.observed, outdated_logins=outdated))


def try_connections(plan: StackPlan) -> StackPlan:
    """Test the SSH ports, the uploads and sudo, and return the plan with the results."""
    hanging = () if _is_booting(plan) else silent_ports(plan.configuration)
    trials = uploads.observe(plan) if _may_connect(plan) and not hanging else {}
    plan = replace(plan, observed=replace(plan.observed, silent_ports=hanging, uploads=trials))
    # An adoption is inspected even by a preview that makes no other connection.
    if not ((_may_connect(plan) and not hanging) or any(each.adopting for each in plan.clusters)):
        return plan
    has_sudo = any(node.login.sudo for node in plan.configuration.nodes.values())
    plan = sudo_settings.observe_nodes(plan, has_changes=has_sudo and _has_changes(plan))
    secret_inputs.remember(plan.observed.sudo)
    return plan


def _has_changes(plan: StackPlan) -> bool:
    """Return whether any step of a member or of the monitor is known to run."""
    if plan.configuration.unknown:
        return False
    if any(each.has_operation or each.adopting for each in plan.clusters):
        return True
    monitor = plan.configuration.monitor
    if monitor is None:
        return summarize(plan).has_changes
    of_monitor = plan_monitor(plan.previous.monitor, monitor, plan.run.declared, plan.now)
    return summarize(plan, monitor_plan=of_monitor).has_changes


def inspect_adoptions(stack: StackPlan, warn: _Warn) -> StackPlan:
    """Inspect the members of each adopted cluster to complete its model.

    Connect even if `drift` is off, because the resources of an adoption depend on what runs on the
    nodes. Raises InvalidInventory.
    """
    clusters, waiting, healthy, views = [], {}, {}, {**stack.observed.patroni}
    stopped: list[str] = []
    for plan in stack.clusters:
        if not plan.adopting:
            clusters.append(plan.cluster)
            continue
        from etcd_component.observe.existing_etcd.adoption import inspect_cluster

        found = inspect_cluster(plan, stack.configuration.checksums)
        for warning in dependent_units.warnings(found.waiting.items()):
            warn(warning)
        clusters.append(found.cluster)
        waiting[plan.cluster.name] = found.waiting
        healthy[plan.cluster.name] = found.healthy
        stopped += found.stopped
        if found.waiting and _may_connect(stack) and not stack.configuration.unknown:
            views[plan.cluster.name] = patroni.read_before_adoption(found.cluster, found.waiting)
    seen = replace(
        stack.observed,
        to_adopt=waiting,
        healthy_in_adoption=healthy,
        stopped_in_adoption=stopped,
        patroni=views,
    )
    return replace(_with_clusters(stack, clusters), observed=seen)


def complete_restores(
    stack: StackPlan, run: EngineRun, announce: Callable[[str, "FoundBackup"], None]
) -> StackPlan:
    """Complete each pending restore with its progress and its backup. Raises InvalidInventory."""
    if not (_may_connect(stack) and any(plan.restore for plan in stack.clusters)):
        return stack
    from etcd_component.observe.restore.restore_progress import with_progress
    from etcd_component.observe.restore.restore_scopes import with_scopes
    from etcd_component.observe.restore.restore_source import locate

    with run.key_directory("etcd-restore-") as directory:
        progress = [with_progress(plan, directory) for plan in stack.clusters]
        stack = _with_clusters(stack, (cluster for cluster, _ in progress))
        located = [locate(plan, directory) or (plan.cluster, None) for plan in stack.clusters]
    stack = _with_clusters(stack, (cluster for cluster, _ in located))
    for cluster, backup in located:
        if backup:
            announce(cluster.name, backup)
    if stack.run.is_preview:
        backups = (backup for _, backup in located)
        stack = _with_clusters(stack, map(with_scopes, stack.clusters, backups))
    behind = {name for _, names in progress for name in names}
    return replace(stack, observed=replace(stack.observed, not_restored=behind))


def find_other_etcd(stack: StackPlan) -> StackPlan:
    """In a preview, look for an etcd that already runs on the machines of a new cluster."""
    if not (stack.run.is_preview and _may_connect(stack)) or stack.observed.silent_ports:
        return stack
    from etcd_component.observe.existing_etcd import running_etcd

    names = {name for plan in stack.clusters for name in running_etcd.observe(plan)}
    return replace(stack, observed=replace(stack.observed, other_etcd=names))


def try_patroni_logins(stack: StackPlan) -> StackPlan:
    """Test Patroni's stored logins if the update invalidates its auth tokens.

    Only the servers in a client's `hosts` are tested. Return the plan with the results.
    """
    if not _may_connect(stack):
        return stack
    pending = stored_logins.find_pending_restarts(stack)
    stack = replace(stack, observed=replace(stack.observed, restart_pending=pending))
    if pending:
        # A pending restart stops a voter, which was unknown when Patroni was first observed. So
        # observe it again, because the learners may not have been queried yet.
        names = {plan.cluster.name for plan in stack.clusters if {*pending} & {*plan.members}}
        kept = {name: each for name, each in stack.observed.patroni.items() if name not in names}
        stack = replace(stack, observed=replace(stack.observed, patroni=kept))
    stack = replace(stack, observed=replace(stack.observed, patroni=patroni.observe(stack)))
    stack = replace(stack, observed=replace(stack.observed, logins=stored_logins.observe(stack)))
    return known_members.observe_for_preview(stack)


def prepare_removal_check(stack: StackPlan, plan: ClusterPlan) -> GuardedRemoval | None:
    """Return the check to run before voters leave, or None if no check is needed.

    The review cannot run this check itself, because it must follow the joins.
    """
    if departure := find_guarded_removal(stack, plan):
        return GuardedRemoval(departure, partial(reachability.check_removal, plan, departure))
    return None


def inspect_deletions(plan: StackPlan) -> StackPlan:
    """Try the logins of Pulumi's deletions, and inspect the data of each cluster that shrinks."""
    if not (outdated := outdated_logins.find_for_deletions(plan)):
        plan = sudo_settings.ask(plan, sudo_logs.list_deletions(plan))
    seen = replace(plan.observed, outdated_logins=outdated)
    return last_sound_data.observe(replace(plan, observed=seen))


def _with_clusters(plan: StackPlan, clusters: Iterable[Cluster]) -> StackPlan:
    return replan(plan, replace(plan.configuration, clusters=tuple(clusters)))


def _may_connect(plan: StackPlan) -> bool:
    return not plan.run.is_preview or (plan.configuration.drift and not _is_booting(plan))


def _is_booting(plan: StackPlan) -> bool:
    """Return whether a preview has found a machine that is not ready.

    An update always gets False, because it has waited for its machines.
    """
    answers = plan.observed.machines.items()
    return plan.run.is_preview and any(
        machine.reason_to_wait(answer) for machine, answer in answers
    )
