"""The record of the users and roles that the stack has removed, and its use in a restore.

A backup or a snapshot file may be kept for ever, so a name leaves the record only when it is
declared again. The record costs one name and one time for each removal.
"""

from collections.abc import Sequence

from etcd_component.advice.clients import PATRONI
from etcd_component.etcd_api.auth import CERT_SUFFIX, declared_name
from etcd_component.model import Cluster, backup, defrag
from etcd_component.plan.access.types import AccessEntry, RemovedAccessPlan
from etcd_component.render import access
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.removed import UNKNOWN_TIME, RemovedAccess
from etcd_component.shared.restore.access_rules import AccessRules
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(
    previous: ClusterRecord, cluster: Cluster, dropped: Sequence[AccessEntry]
) -> RemovedAccessPlan:
    """Tell the finished removals from the pending ones. `dropped` is no longer declared."""
    declared = Names(
        tuple(each.name for each in cluster.all_users),
        tuple(each.name for each in cluster.all_roles),
    )
    hold, recorded = previous.access.rotations.hold, previous.removed_access
    # A user or role that Pulumi retains stays in etcd, as an unmanaged one.
    entries = [each for each in dropped if each not in previous.access.retained]
    users, roles = (tuple(e.name for e in entries if e.kind == kind) for kind in ("user", "role"))
    pending = Names((*users, *hold.users), (*roles, *hold.roles)).excluding(declared)
    known = {*map(declared_name, (*recorded.users, *pending.users)), *declared.users}
    clients = [name for name in previous.pki.revocations.ended if name not in known]
    finished = (recorded | _logins_of(clients)).excluding(declared).excluding(pending)
    rules = _rules(previous, cluster, finished) if cluster.settings.restore else AccessRules()
    return RemovedAccessPlan(finished, Names(users, roles), pending, rules)


def _rules(previous: ClusterRecord, cluster: Cluster, removed: RemovedAccess) -> AccessRules:
    patronis = [each for each in cluster.settings.clients if each.kind == PATRONI]
    delivered = {e.permission.key for e in patronis if e.delivery and e.name in previous.deliveries}
    return AccessRules(
        users={user.name: user.roles for user in cluster.all_users},
        roles=access.grants(cluster.all_roles),
        removed=removed,
        former_clients=[name for name in removed.users if name in previous.pki.revocations.ended],
        timer_users=[backup.USER, defrag.USER],
        has_hosts={each.permission.key: each.permission.key in delivered for each in patronis},
        prunes=cluster.settings.unmanaged_access == "remove",
    )


def _logins_of(clients: Sequence[str]) -> RemovedAccess:
    """Return the users and roles of clients that a release without this record has removed.

    Their revoked certificates show their names, but neither the time nor the kind of login.
    """
    users = [name + suffix for name in clients for suffix in ("", CERT_SUFFIX)]
    return RemovedAccess.at(UNKNOWN_TIME, Names(tuple(users), tuple(clients)))
