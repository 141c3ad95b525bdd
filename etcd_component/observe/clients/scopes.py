"""Reading Patroni's scopes from etcd, for the checks before an update or a destroy."""

from collections.abc import Mapping
from dataclasses import replace

from etcd_component.etcd_api.errors import ApiError
from etcd_component.model import Cluster, Login
from etcd_component.model.errors import ReportedError
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import judge
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect import desired, scopes
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember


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
    with_health: bool = False,
    with_learners: bool = False,
    root_password: str = "",
) -> PatroniView:
    """Read the scopes like `read`, and optionally the health, learners, users and roles.

    `with_health` adds the alarms and the voters that are down. `with_users` adds etcd's users and
    roles only if a scope is in use. `root_password` replaces the recorded ones.
    """
    try:
        cluster, logins = find_members(record, declared)
    except ReportedError as error:
        return PatroniView(ScopesReading(error=str(error)))
    if root_password:
        cluster = replace(cluster, root_passwords=(root_password,))
    with scopes.ScopeReader(cluster, logins) as reader:
        seen = PatroniView(reader.read(scopes.role_prefixes(cluster), leases=leases))
        # An update needs to know whether it is a recovery. A destroy asks only for Patroni's sake.
        if with_health and (declared or seen.reading.scopes) and not seen.is_unread:
            seen = replace(seen, alarms=reader.alarms(), down=_find_down_voters(cluster, logins))
        if with_learners:
            seen = replace(seen, learners=reader.query_visible_learners())
        if not (with_users and judge.in_use(seen.reading)):
            return seen
        try:
            access = reader.fetch_users_and_roles()
        except ApiError as refusal:
            return PatroniView(ScopesReading(error=f"its users cannot be listed ({refusal})"))
        return replace(seen, users=access.users, roles=access.roles)


def find_members(
    record: ClusterRecord, declared: Cluster | None = None
) -> tuple[DesiredCluster, dict[str, Login]]:
    """Return a recorded cluster without the members that are declared lost, and the SSH logins.

    Raises ReportedError if the state has no usable credentials.
    """
    cluster = desired.build_if_formed(record)
    if cluster is None:
        raise ReportedError("the state has no credentials for it")
    if declared is None:
        return cluster, {}
    lost = {each.name for each in declared.instances if each.lost}
    members = tuple(each for each in cluster.members if each.name not in lost)
    logins = {each.name: each.node.login for each in declared.present}
    return replace(cluster, members=members), logins


def _find_down_voters(cluster: DesiredCluster, logins: Mapping[str, Login]) -> frozenset[str]:
    """Return the voters that accept no login, in a cluster whose keys were just read."""

    def is_down(member: DesiredMember) -> bool:
        with scopes.ScopeReader(replace(cluster, members=(member,)), logins) as reader:
            return not reader.can_log_in()

    voters = [each for each in cluster.members if not each.learner]
    answers = zip(voters, for_each(is_down, voters), strict=True)
    down = frozenset(each.name for each, answer in answers if answer)
    # A quorum has just answered the reading of the keys. So if no voter accepts a login now, an
    # election is in progress, and no voter counts as down.
    return down if len(down) < len(voters) else frozenset()
