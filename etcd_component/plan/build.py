"""The pure functions that plan an update from the recorded state and the declared clusters.

Planning never refuses an update. `plan.checks` does that, from the finished plan.
"""

from collections.abc import Collection
from dataclasses import replace

from etcd_component.inventory import Configuration
from etcd_component.model import Cluster
from etcd_component.plan import operations
from etcd_component.plan.access import (
    cert_logins,
    client_needs,
    disconnects,
    former_files,
    root_password,
    users,
)
from etcd_component.plan.access.types import AccessPlan
from etcd_component.plan.adoption import adopted_cluster
from etcd_component.plan.delivery import rotations
from etcd_component.plan.destroy import unfinished_destroy
from etcd_component.plan.members import bootstrap, hidden_learners, membership
from etcd_component.plan.pki import (
    ca_renewal,
    ca_rotation,
    certificates,
    permanent_revocations,
    revocations,
    trust_bundle,
    trust_change,
)
from etcd_component.plan.pki.types import PermanentRevocations, PkiPlan
from etcd_component.plan.restore import fencing, progress
from etcd_component.plan.settings import backup_first, changed_settings, preferred_leaders, timers
from etcd_component.plan.types import AdoptionPlan, ClusterPlan, Mode, StackPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord


def plan_stack(previous: StackRecord, configuration: Configuration, now: float) -> StackPlan:
    """Plan each cluster of a configuration. `now` is in seconds since 1970."""
    plans = (
        plan_cluster(previous.cluster(each.name), each, now) for each in configuration.clusters
    )
    return StackPlan(configuration, previous, now, tuple(plans))


def replan(plan: StackPlan, configuration: Configuration) -> StackPlan:
    """Return the plan for `configuration`, planning only the clusters whose model was replaced."""
    plans = (
        former if cluster is former.cluster else plan_cluster(former.previous, cluster, plan.now)
        for former, cluster in zip(plan.clusters, configuration.clusters, strict=True)
    )
    return replace(plan, configuration=configuration, clusters=tuple(plans))


def plan_cluster(previous: ClusterRecord, cluster: Cluster, now: float) -> ClusterPlan:
    """Decide what the update does to get from the recorded cluster to the declared one."""
    plan = _plan_cluster(previous, cluster, now, postponed=())
    if postponed := hidden_learners.find_postponed(plan):
        plan = _plan_cluster(previous, cluster, now, postponed)
    return replace(plan, hides_learners_first=hidden_learners.may_go_first(plan))


def _plan_cluster(
    previous: ClusterRecord, cluster: Cluster, now: float, postponed: Collection[str]
) -> ClusterPlan:
    cluster, permanent = permanent_revocations.apply(previous, cluster)
    destroy = unfinished_destroy.build_plan(previous, cluster)
    adopted = adopted_cluster.build_plan(previous, cluster, destroy)
    restoring = progress.build_plan(previous, cluster)
    restore_number = progress.last_number(previous, cluster, destroy)
    mode = _mode(previous, adopted)
    founding = bootstrap.build_plan(previous, cluster, adopted, restore_number, destroy)
    pki, access = _plan_credentials(previous, cluster, permanent, now)
    declared = membership.build_plan(
        previous, cluster, mode, pki, restoring, restore_number, destroy, postponed
    )
    plan = ClusterPlan(
        cluster=cluster,
        previous=previous,
        now=now,
        mode=mode,
        bootstrap=founding,
        members=declared,
        undeclared=membership.find_undeclared(previous, cluster),
        lost_removals=membership.find_lost_removals(previous, cluster, restoring),
        unjoined_removals=bootstrap.find_unjoined_removals(previous, cluster, restoring, destroy),
        deletes_instances=bool(previous.instances.keys() - declared.keys()),
        restore=restoring,
        restore_number=restore_number,
        abandoned_restore=0 if restoring else previous.restoring,
        deletes_former_data=not restoring and progress.deletes_former_data(previous, cluster),
        fencing=fencing.build_plan(previous, cluster, restoring),
        unfinished_destroy=destroy,
        adoption=adopted,
        pki=pki,
        access=access,
        settings=changed_settings.build_plan(previous, cluster),
        zones=preferred_leaders.build_plan(previous, cluster),
        timers=timers.build_plan(previous, cluster),
        backup_first=backup_first.build_plan(previous, cluster, founding),
        delivery=rotations.build_plan(previous, cluster, pki.revocations),
    )
    plan = replace(
        plan,
        operations=tuple(operations.list_requested(plan)),
        client_needs=tuple(client_needs.build_plan(plan)),
        trust_change=trust_change.build_plan(plan),
        reads_clock=_reads_clock(plan),
    )
    return replace(plan, disconnects=disconnects.build_plan(plan))


def _plan_credentials(
    previous: ClusterRecord, cluster: Cluster, permanent: PermanentRevocations, now: float
) -> tuple[PkiPlan, AccessPlan]:
    """Plan PKI and access together: logins depend on the CAs, and certificates on the logins."""
    trusted = trust_bundle.build_plan(previous, cluster.settings, now)
    logins = cert_logins.build_plan(previous, cluster, trusted)
    access = users.build_plan(
        previous, cluster, root_password.build_plan(previous, cluster), logins
    )
    revoked = revocations.build_plan(previous, cluster, permanent)
    switching = access.switching_clients
    issued = certificates.build_plan(previous.pki, cluster, trusted, revoked, switching, now)
    pki = PkiPlan(
        trust=trusted,
        expired_ca=ca_renewal.find_expired(previous.pki, cluster.settings, now),
        rotation=ca_rotation.build_plan(previous.pki, cluster),
        certificates=issued,
        revocations=revoked,
        token_key=trust_bundle.plan_token_key(previous.pki, cluster),
        former_files=former_files.build_plan(previous, cluster, issued),
    )
    return pki, access


def _reads_clock(plan: ClusterPlan) -> bool:
    """Return whether the update needs the current time.

    Each attempt to bootstrap, set up a new node, restore, or recover from an unfinished destroy
    does.
    """
    bootstraps = plan.previous.founders is None or plan.bootstrap.is_corrected
    has_new_node = any(each.node.is_new for each in plan.present)
    return bool(bootstraps or has_new_node or plan.restore or plan.unfinished_destroy)


def _mode(previous: ClusterRecord, adopted: AdoptionPlan | None) -> Mode:
    if adopted and adopted.is_pending:
        return Mode.ADOPT
    return Mode.UPDATE if previous.members else Mode.CREATE
