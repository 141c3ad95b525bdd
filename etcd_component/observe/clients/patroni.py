"""Reading Patroni's keys for the checks before an update, where the edit could affect Patroni."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from etcd_component.model import Cluster
from etcd_component.observe.clients import scopes
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import demotions, logins, visible_learners
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.adoption.contents import Query
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.learners import is_visible_learner
from etcd_component.shared.patroni.scope import V3, ScopesReading
from etcd_component.status.discovery import patroni_scopes


def observe(stack: StackPlan) -> dict[str, PatroniView]:
    """Return Patroni's keys by cluster name, reading those that the checks need.

    Clusters that were read before are not read again. For a cluster that is being adopted, see
    `read_before_adoption`.
    """
    seen = {**stack.observed.patroni}
    if stack.configuration.unknown:
        return seen
    plans = [
        plan
        for plan in stack.clusters
        if not plan.adopting and plan.cluster.name not in seen and _needs_keys(stack, plan)
    ]
    views = for_each(partial(_read_view, stack), plans)
    seen |= zip((each.cluster.name for each in plans), views, strict=True)
    deleted = (each for each in demotions.deleted_clusters(stack) if each.name not in seen)
    return seen | {each.name: scopes.read_view(each) for each in deleted}


def read_before_adoption(cluster: Cluster, waiting: Mapping[str, Found]) -> PatroniView:
    """Read Patroni's keys through the node of a member that is still to be adopted.

    `waiting` holds these members by instance name.
    """
    instance = min(
        (each for each in cluster.present if each.name in waiting), key=lambda each: each.learner
    )
    found, password = waiting[instance.name], cluster.settings.root_password
    query = Query(
        (password,) if password else (), found.installed.cluster if found.installed else ""
    )
    (machine,) = patroni_scopes.read([instance.node], query)
    for store in machine.contents.stores:
        if store.pid == found.pid and not store.error and found.access.is_listed:
            reading = ScopesReading(tuple(each for each in store.scopes if each.api == V3))
            learners = _find_learners(waiting)
            return PatroniView(reading, found.access.users, found.access.roles, learners=learners)
    return PatroniView(ScopesReading(error=machine.error or "its member did not list the keys"))


def _find_learners(waiting: Mapping[str, Found]) -> list[ObservedMember]:
    """Return the learners among the running members that are still to be adopted."""
    return [
        replace(ObservedMember.from_entry(found.member), error="", version=found.version)
        for found in waiting.values()
        if found.member and is_visible_learner(found.member)
    ]


def _needs_keys(stack: StackPlan, plan: ClusterPlan) -> bool:
    is_preview = stack.run.is_preview
    may_announce_wait = is_preview and not all(each.delays_recovery for each in plan.departures)
    return (
        may_announce_wait
        or demotions.needs_keys(plan, is_preview=is_preview)
        or visible_learners.needs_member_list(stack, plan)
    )


def _read_view(stack: StackPlan, plan: ClusterPlan) -> PatroniView:
    return scopes.read_view(
        plan.previous,
        plan.cluster,
        with_users=logins.may_change(plan),
        with_alarms=True,
        with_learners=visible_learners.needs_member_list(stack, plan),
    )
