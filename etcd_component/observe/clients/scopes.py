"""Reading Patroni's scopes from etcd, for the checks before an update or a destroy."""

from dataclasses import replace

from etcd_component.etcd_api.errors import ApiError
from etcd_component.model import Cluster
from etcd_component.model.errors import ReportedError
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect import desired, scopes


def read_before_update(stack: StackPlan, plan: ClusterPlan) -> ScopesReading:
    """Return Patroni's scopes as they were before the update changed anything.

    The reading of the earlier checks, or of an adoption's inspection, is reused if there is one.
    """
    seen = stack.observed.patroni.get(plan.cluster.name)
    return seen.reading if seen else read(plan.previous, plan.cluster)


def read(
    record: ClusterRecord, declared: Cluster | None = None, *, leases: bool = True
) -> ScopesReading:
    """Read the scopes of a recorded cluster. A failure becomes the reading's `error`.

    The SSH logins of `declared` replace those in the state.
    """
    return read_view(record, declared, leases=leases).reading


def read_view(
    record: ClusterRecord,
    declared: Cluster | None = None,
    *,
    leases: bool = True,
    with_users: bool = False,
    with_alarms: bool = False,
    with_learners: bool = False,
) -> PatroniView:
    """Read the scopes like `read`, and optionally the alarms, learners, users and roles.

    `with_users` adds etcd's users and roles only if a scope is in use.
    """
    try:
        cluster = desired.build_if_formed(record)
    except ReportedError as error:
        return PatroniView(ScopesReading(error=str(error)))
    if cluster is None:
        return PatroniView(ScopesReading(error="the state has no credentials for it"))
    logins = {each.name: each.node.login for each in declared.present} if declared else {}
    with scopes.ScopeReader(cluster, logins) as reader:
        seen = PatroniView(reader.read(scopes.declared_prefixes(cluster), leases=leases))
        if with_alarms and seen.reading.scopes:
            seen = replace(seen, alarms=reader.alarms())
        if with_learners:
            seen = replace(seen, learners=reader.query_visible_learners())
        if not (with_users and seen.in_use):
            return seen
        try:
            access = reader.fetch_users_and_roles()
        except ApiError as refusal:
            return PatroniView(ScopesReading(error=f"its users cannot be listed ({refusal})"))
        return replace(seen, users=access.users, roles=access.roles)
