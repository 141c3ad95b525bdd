"""The plan of how an update claims and prepares the machine of an instance.

The *claim* is the step that marks a machine as belonging to this stack and prepares it. A *service*
is an optional part of a node, such as the backup timer.
"""

from etcd_component.model import Cluster, Instance
from etcd_component.plan.members.immutable_fields import origin
from etcd_component.plan.types import NodePlan, RestorePlan, UnfinishedDestroy
from etcd_component.render import services
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord


def build_plan(
    previous: ClusterRecord,
    cluster: Cluster,
    instance: Instance,
    restore: RestorePlan | None,
    destroy: UnfinishedDestroy | None,
) -> NodePlan:
    """Plan the machine of a declared instance."""
    applied, address = previous.instance(instance.name), instance.node.address
    claimed_at = applied.first_address
    has_moved, may_correct = previous.has_moved(instance), is_correctable(previous, instance)
    is_half_removed = _is_half_removed(previous, applied, destroy)
    is_repaired = begins_repair(applied, instance) or previous.reinstalls(instance)
    return NodePlan(
        is_new=not (instance.lost or has_moved or claimed_at == address),
        is_reinstalled=_is_reinstalled(previous, instance, restore, destroy),
        is_half_removed=is_half_removed,
        prunes=_services_to_prune(
            applied, cluster, instance, is_due=is_half_removed or is_repaired
        ),
        needs_guard_first=not instance.lost and _is_unguarded(previous, instance, destroy),
        needs_age=_needs_age(cluster, instance, restore),
        claimed_agent=applied.claim.agent if applied.claim else "",
        first_address=claimed_at if has_moved and claimed_at else address,
        corrects_address=may_correct and applied.address != address,
        origin=tuple(origin(instance)),
        corrects_origin=may_correct and applied.origin not in (None, origin(instance)),
        changes_resource_ids=applied.resource_ids != instance.node.resource_ids,
        data_notices=applied.data_notices,
    )


def is_correctable(previous: ClusterRecord, instance: Instance) -> bool:
    """Return whether an instance's address, directory and role may still be corrected.

    They may if an update has tried to install the instance, and it has not joined yet.
    """
    was_tried = instance.name in previous.instances
    return was_tried and not (instance.lost or previous.is_permanent(instance.name))


def begins_repair(applied: InstanceRecord, instance: Instance) -> bool:
    """Return whether `etcd_repair` was raised since the node was last claimed."""
    return instance.repair > (applied.claim.counters.repair if applied.claim else 0)


def _is_half_removed(
    previous: ClusterRecord, applied: InstanceRecord, destroy: UnfinishedDestroy | None
) -> bool:
    # If the state has no etcd configuration for the instance, a destroy or a removal may have
    # stopped halfway on its node. Count an unfinished join too: if an update has declared the
    # instance again since its removal began, the state shows a join instead.
    if applied.config is None:
        return bool(destroy or previous.under_way & {Operation.SHRINK, Operation.GROW})
    # A removal that cannot reach the machine still deletes the rollout (the step that restarts the
    # member) and the services from the state. So a member without a rollout is half removed, unless
    # it has never had one.
    is_first = previous.is_migrating or previous.under_way & {Operation.CREATE, Operation.ADOPTION}
    return applied.is_present and applied.rollout is None and not is_first


def _services_to_prune(
    applied: InstanceRecord, cluster: Cluster, instance: Instance, *, is_due: bool
) -> tuple[str, ...]:
    """Return the services that the claim removes, because no other step manages them.

    Unless `is_due`, return only services that the recorded claim already lists, because any change
    of the list runs the claim again.
    """
    if applied.claim is None:
        return ()
    managed = {*applied.services, *(each.name for each in services.list_due(cluster, instance))}
    candidates = tuple(each.name for each in SERVICES) if is_due else applied.claim.prunes
    return tuple(name for name in candidates if name not in managed)


def _is_reinstalled(
    previous: ClusterRecord,
    instance: Instance,
    restore: RestorePlan | None,
    destroy: UnfinishedDestroy | None,
) -> bool:
    applied = previous.instance(instance.name)
    return (
        applied.claim is None
        or (destroy is not None and applied.config is None)
        or previous.reinstalls(instance)
        or begins_repair(applied, instance)
        or previous.moves(instance)
        or (restore is not None and restore.wanted.number != applied.claim.counters.restored)
    )


def _is_unguarded(
    previous: ClusterRecord, instance: Instance, destroy: UnfinishedDestroy | None
) -> bool:
    if destroy:
        return instance.name in destroy.survivors
    # If the first update never finished, only the node knows whether it has a member.
    applied = previous.instance(instance.name)
    return Operation.CREATE in previous.under_way and applied.is_claimed and not applied.has_guard


def _needs_age(cluster: Cluster, instance: Instance, restore: RestorePlan | None) -> bool:
    backup = cluster.settings.backup
    decrypts = restore and restore.wanted.keys and instance.name == restore.seed
    return bool(decrypts or (backup and backup.encrypted_for))
