"""The health of a cluster whose keys Patroni may use, which tells a recovery from an edit."""

from collections.abc import Callable
from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Cluster
from etcd_component.model.errors import ReportedError
from etcd_component.observe.clients import scopes
from etcd_component.observe.nodes.unreachable import listed_members
from etcd_component.plan.machines.unreachable import may_raise_quota
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.types import ClusterPlan
from etcd_component.ssh.errors import WorkstationError
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect import stored_scopes
from etcd_component.status.collect.scopes import ScopeReader, lack_quorum, may_serve_unseen


def read_with_health(plan: ClusterPlan, read: Callable[..., PatroniView]) -> PatroniView:
    """Return the view that `read` gives, with the cause of a failure and the effect of a quota.

    `read` is `scopes.read_view` with all arguments but `root_password`.
    """
    view = read()
    if view.is_unread:
        view = explain_failure(view, plan.previous, plan.cluster)
    if view.is_unread and not (view.lacks_quorum or view.lacks_certificate):
        view = _read_again(plan, view, read)
    return replace(view, raises_quota=_raises_quota(plan, view))


def explain_failure(
    view: PatroniView, record: ClusterRecord, declared: Cluster | None = None
) -> PatroniView:
    """Return a view whose keys could not be read, with what the voters say without a login."""
    try:
        with ScopeReader(*scopes.find_members(record, declared)) as reader:
            voters, alarms = reader.query_voters()
    except WorkstationError:
        raise
    except ReportedError:
        log_ignored()
        return replace(view, lacks_certificate=True)
    answering = {name: each for name, each in voters.items() if not each.error}
    has_quorum = any(each.healthy for each in answering.values())
    unknown = {name for name, each in voters.items() if may_serve_unseen(each)}
    running = {name for name, each in answering.items() if each.healthy or not has_quorum}
    recorded, _ = scopes.find_members(record)
    rejects_stack = any(voters[name].reached for name in unknown)
    lost = sum(not (each.learner or each.name in voters) for each in recorded.members)
    return replace(
        view,
        alarms=alarms,
        down=frozenset(voters.keys() - running - unknown),
        lacks_quorum=lack_quorum(voters, lost),
        has_healthy_voter=has_quorum,
        is_leaderless=bool(answering) and not (has_quorum or rejects_stack),
        lacks_certificate=rejects_stack and not has_quorum,
    )


def with_stored_scopes(view: PatroniView, record: ClusterRecord) -> PatroniView:
    """Return a view whose keys could not be read, with the scopes on the running voters' disks."""
    try:
        cluster, _ = scopes.find_members(record)
    except ReportedError:
        log_ignored()
        return view
    running = [each for each in cluster.members if each.name not in view.down]
    stored = stored_scopes.read_from(cluster, running)
    return replace(view, reading=replace(view.reading, scopes=stored.scopes)) if stored else view


def _read_again(
    plan: ClusterPlan, failed: PatroniView, read: Callable[..., PatroniView]
) -> PatroniView:
    """Read the keys of a cluster with a quorum, which may have elected a leader meanwhile.

    If root's password was changed by hand, the edit declares the one that etcd has now.
    """
    if not (view := read()).is_unread:
        return view
    password = plan.cluster.settings.root_password
    if password and plan.access.root.changes:
        view = replace(read(root_password=password), has_new_root_password=True)
    return failed if view.is_unread else view


def _raises_quota(plan: ClusterPlan, view: PatroniView) -> bool:
    if (view.alarms is not None and not view.alarms) or not may_raise_quota(plan):
        return False
    is_interrupted = not all(
        plan.previous.instance(each.name).is_rolled_out for each in plan.staying
    )
    return not is_interrupted or may_raise_quota(plan, listed_members(plan))
