"""Reading Patroni's keys for the checks before an update, where the edit could affect Patroni."""

import time
from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from etcd_component.model import Cluster
from etcd_component.observe.clients import scopes, voters
from etcd_component.plan import recovery
from etcd_component.plan.delivery import tokens
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import deletion, demotions, departures, logins
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan
from etcd_component.shared.adoption.contents import Query
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.learners import is_visible_learner
from etcd_component.shared.patroni.scope import V3, ScopesReading
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.discovery import patroni_scopes

_FRESH_SECONDS = 10
"""The age up to which a reading is reused. An update may wait minutes for new machines."""


def observe(stack: StackPlan) -> dict[str, PatroniView]:
    """Return Patroni's keys by cluster name, reading those that the checks need.

    A recent reading is reused. For a cluster that is being adopted, see `read_before_adoption`.
    """
    seen = {**stack.observed.patroni}
    if stack.configuration.unknown:
        return seen
    plans = [
        plan
        for plan in stack.clusters
        if _is_managed(stack, plan) and _is_due(stack, plan)
        if _needs_keys(stack, plan)
    ]
    views = for_each(partial(_read_view, stack), plans)
    seen |= zip((each.cluster.name for each in plans), views, strict=True)
    deleted = (each for each in deletion.deleted_clusters(stack) if each.name not in seen)
    return seen | {each.name: read_before_deletion(each) for each in deleted}


def read_before_adoption(cluster: Cluster, members: Mapping[str, Found]) -> PatroniView:
    """Read Patroni's keys through the node of a member, without a login from the state.

    `members` holds healthy members by instance name. If root's password was lost with a state, the
    keys come from the database file, which is current on a healthy member.
    """
    instance = min(
        (each for each in cluster.present if each.name in members), key=lambda each: each.learner
    )
    found, password = members[instance.name], cluster.settings.root_password
    query = Query(
        (password,) if password else (),
        found.installed.cluster if found.installed else "",
        may_read_file=True,
    )
    (machine,) = patroni_scopes.read([instance.node], query)
    store = next((each for each in machine.contents.stores if each.pid == found.pid), None)
    if store is None or store.error or not found.access.is_listed:
        error = store.error if store else machine.error
        return PatroniView(ScopesReading(error=error or "its member did not list the keys"))
    return PatroniView(
        ScopesReading(tuple(each for each in store.scopes if each.api == V3)),
        found.access.users,
        found.access.roles,
        learners=_find_learners(members),
        adopted_settings=[each.settings for each in members.values()],
    )


def read_before_deletion(record: ClusterRecord) -> PatroniView:
    """Read the keys and alarms of a cluster that an update or a destroy deletes."""
    view = scopes.read_view(record, with_health=True)
    if view.reading.is_stale:
        view = scopes.read_view(record, with_health=True)  # It may have met an election.
    if view.is_unread:
        view = voters.explain_failure(view, record)
    if view.reading.error and not view.lacks_quorum:
        return voters.with_stored_scopes(view, record)
    return view


def _find_learners(members: Mapping[str, Found]) -> list[ObservedMember]:
    """Return the learners among the running members of a cluster that is being adopted."""
    return [
        replace(ObservedMember.from_entry(found.member), error="", version=found.version)
        for found in members.values()
        if found.member and is_visible_learner(found.member)
    ]


def _is_managed(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether no member is left to adopt, so that the state's login is tried first."""
    return not plan.adopting or stack.observed.to_adopt.get(plan.cluster.name) == {}


def _is_due(stack: StackPlan, plan: ClusterPlan) -> bool:
    if (seen := stack.observed.patroni.get(plan.cluster.name)) is None:
        return True
    if not seen.is_unread:
        return time.monotonic() - seen.reading.ended > _FRESH_SECONDS
    # A failed reading is slow, so repeat it only if a voter's machine may have booted since.
    machines = (each for each in stack.observed.machines if each.name in plan.members)
    may_have_booted = any(each.is_new or each.is_replaced or each.moves for each in machines)
    return may_have_booted and not stack.run.is_preview


def _needs_keys(stack: StackPlan, plan: ClusterPlan) -> bool:
    if plan.mode is Mode.CREATE:
        return False
    if demotions.judges_edit(plan):
        return True
    if recovery.is_certain(plan):
        # Reading the keys of a cluster that is down only takes time.
        return bool(plan.leaving) or recovery.classify(stack, plan).has_ordinary
    return bool(plan.may_recover or tokens.may_end(stack, plan) or departures.find_all(stack, plan))


def _read_view(stack: StackPlan, plan: ClusterPlan) -> PatroniView:
    read = partial(
        scopes.read_view,
        plan.previous,
        plan.cluster,
        with_users=logins.may_change(plan),
        with_health=True,
        with_learners=tokens.may_end(stack, plan),
    )
    view = voters.read_with_health(plan, read)
    if view.is_unread and (healthy := stack.observed.healthy_in_adoption.get(plan.cluster.name)):
        # After a lost state, the stack's login works only once the adoption has reset it.
        through_node = read_before_adoption(plan.cluster, healthy)
        view = (
            replace(view, reading=through_node.reading) if through_node.is_unread else through_node
        )
    observed = replace(stack.observed, patroni={plan.cluster.name: view})
    if (
        view.reading.error
        and recovery.classify(replace(stack, observed=observed), plan).has_ordinary
    ):
        return voters.with_stored_scopes(view, plan.previous)
    return view
