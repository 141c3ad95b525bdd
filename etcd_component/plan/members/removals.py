"""The members that an update removes, and refusals of unintended removals.

To Pulumi, renaming a cluster means destroying it and creating another.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import groupby

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import REPEAT_LATER, Action, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.model import Cluster, Instance
from etcd_component.plan.engine import review_scope
from etcd_component.plan.members import immutable_fields
from etcd_component.plan.observations import Occupants
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.text.words import join_words


def find_contested(stack: StackPlan) -> list[Instance]:
    """Return the joining instances at an address that the state gives to another member."""
    leaving = _members_by_address(
        find_undeclared(review_scope.records_under_review(stack), stack.configuration.clusters)
    )
    found = []
    for plan in stack.clusters:
        taken = {*leaving, *_members_by_address(plan.previous.instances.values())}
        found += [each.instance for each in plan.joining if each.instance.node.address in taken]
    return found


def successor(recorded: InstanceRecord, occupants: Occupants) -> str:
    """Return the other instance that was seen on a recorded instance's machine, or ""."""
    seen = occupants.get((recorded.cluster, recorded.address), "")
    return "" if seen == recorded.name else seen


def find_undeclared(previous: StackRecord, clusters: Sequence[Cluster]) -> list[InstanceRecord]:
    """Return the instances of the last update that are missing from the inventory."""
    declared = {instance.name for cluster in clusters for instance in cluster.instances}
    return [instance for instance in previous.instances.values() if instance.name not in declared]


def refuse_unsafe(plan: StackPlan) -> list[Message]:
    """Refuse each member or cluster that is renamed, moved, or removed though protected."""
    previous, clusters = review_scope.records_under_review(plan), plan.configuration.clusters
    occupants = plan.observed.occupants
    errors = [
        *_refuse_renumbering(plan.clusters, occupants),
        *_refuse_renaming(previous, clusters, whole_stack=plan.run.whole_stack),
        *_refuse_change_of_cluster(previous, clusters, occupants),
    ]
    # One refusal for each instance or cluster is enough, so the safeguard is checked last.
    refused = {error.place for error in errors}
    errors += immutable_fields.refusals(plan.clusters, refused)
    errors += _refuse_protected(previous, clusters, refused, occupants)
    errors += _refuse_protected_by_default(previous, clusters, refused)
    return errors or [*_refuse_protected_lost(previous, clusters)]


def _refuse_renumbering(plans: Iterable[ClusterPlan], occupants: Occupants) -> Iterable[Message]:
    """Refuse a new number for an address that belongs to another member of the same cluster."""
    for plan in plans:
        record, cluster = plan.previous, plan.cluster
        holders = _members_by_address(record.instances.values())
        moving = [each.name for each in plan.staying if each.begins_move]
        for instance in cluster.instances:
            holder = holders.get(instance.node.address)
            seen = occupants.get((cluster.name, instance.node.address), "")
            if holder is None or instance.name in {holder.name, seen}:
                continue
            advice = ""
            if holder.name in moving:
                if _may_be_another_machine(record, holder, instance):
                    continue
                advice = f"; if {holder.name} has moved, delete this address from known_hosts"
            held = f"this machine is {seen}"
            if not seen:
                held = f"according to the state, this machine is {holder.name}"
            if not seen and instance.name not in record.members:
                advice += Text(
                    ". If the state is outdated and the machine holds {name},"
                    " {pulumi:up --skip-preview} accepts that once it can log in there",
                    name=instance.name,
                )
            yield Message.refusal(
                holder.address,
                Coded(
                    "member-renumbered",
                    "{held}, a member of cluster {cluster}, and not {name}; the number of a member"
                    " cannot change, since that would remove it together with its data",
                    held=held,
                    cluster=cluster.name,
                    name=instance.name,
                ),
                by_hand(
                    Action.UNDO_EDIT,
                    Text(
                        "restore {etcd_seq:{seq}}; to have the machine join as a new member,"
                        " {remove}, then add it again with {etcd_seq:{new}}",
                        remove=immutable_fields.removal_advice(cluster, instance),
                        seq=record.instance(seen or holder.name).seq,
                        new=instance.seq,
                    )
                    + advice,
                ),
            )


def _may_be_another_machine(
    previous: ClusterRecord, holder: InstanceRecord, instance: Instance
) -> bool:
    """Return whether the host key fails to prove that `holder` still has this address.

    If so, the caller does not refuse, and leaves the decision to the later check of the data on the
    machine.
    """
    former, own = holder.claimed_with, previous.instance(instance.name).claimed_with
    if former is None:
        return False
    is_shared = former.host_key is None or (own is not None and own.host_key == former.host_key)
    return is_shared or former.host_key != instance.node.login.host_key


def _refuse_renaming(
    previous: StackRecord, clusters: Sequence[Cluster], *, whole_stack: bool
) -> Iterable[Message]:
    """Refuse to drop a cluster from the inventory while a new one has its addresses."""
    # Advise `pulumi destroy` only for the stack's last cluster, which no update can remove because
    # an inventory without a cluster is refused. In any other case, that command would destroy more
    # than this cluster.
    is_last = whole_stack and len({each.cluster for each in previous.instances.values()}) == 1
    command = Text("{pulumi:destroy} before this edit") if is_last else Text("{pulumi:up}")
    for name, instances in _missing_clusters(previous, clusters).items():
        used = {instance.address for instance in instances}
        for cluster in clusters:
            shared = [each.node.address for each in cluster.present if each.node.address in used]
            if previous.cluster(cluster.name).present or not shared:
                continue
            yield Message.refusal(
                f"cluster {name}",
                Coded(
                    "cluster-renamed",
                    "missing from the {inventory}, which has a new cluster {name} on its machines"
                    " {shared}; this would destroy {former} with its data, and create an empty"
                    " {name}",
                    name=cluster.name,
                    shared=join_words(shared),
                    former=name,
                ),
                by_hand(
                    Action.UNDO_EDIT,
                    Text(
                        "a cluster cannot be renamed: {undo}; to replace it by an empty {name},"
                        " delete {former} first with {command}, then add {name}",
                        undo=either(
                            f"restore etcd_cluster: {name}", f'name the resource "{name}" again'
                        ),
                        name=cluster.name,
                        former=name,
                        command=command,
                    ),
                ),
            )


def _refuse_change_of_cluster(
    previous: StackRecord, clusters: Sequence[Cluster], occupants: Occupants
) -> Iterable[Message]:
    """Refuse to move a machine from one cluster to another in one update."""
    missing = _missing_clusters(previous, clusters)
    leaving = _members_by_address(find_undeclared(previous, clusters))
    for cluster in clusters:
        members = previous.cluster(cluster.name).present
        for instance in cluster.instances:
            holder = leaving.get(instance.node.address)
            if holder is None or holder.cluster == cluster.name or instance.name in members:
                continue
            if occupants.get((cluster.name, holder.address)) == instance.name:
                # The machine already holds the new instance, so only the state is outdated.
                continue
            if holder.cluster in missing and not members:
                continue  # `_refuse_renaming` refuses this case.
            yield Message.refusal(
                holder.address,
                Coded(
                    "machine-changes-cluster",
                    "according to the state, this machine is {former}, a member of cluster"
                    " {former_cluster}, and cannot become {name} of cluster {cluster} in one"
                    " update",
                    former=holder.name,
                    former_cluster=holder.cluster,
                    name=instance.name,
                    cluster=cluster.name,
                ),
                by_hand(
                    Action.UNDO_EDIT,
                    Text(
                        "restore {name}, or use two updates: delete {name}, run {pulumi:up}, then"
                        " add {new}",
                        name=holder.name,
                        new=instance.name,
                    ),
                ),
            )


def _refuse_protected(
    previous: StackRecord, clusters: Sequence[Cluster], refused: set[str], occupants: Occupants
) -> Iterable[Message]:
    """Refuse to remove members that `etcd_safeguard` protects. Pulumi would refuse that too."""
    missing = _missing_clusters(previous, clusters)
    for name, instances in group_by_cluster(find_undeclared(previous, clusters)).items():
        protected = [instance for instance in instances if instance.protected and not instance.lost]
        addresses = {instance.address for instance in protected}
        if f"cluster {name}" in refused or not protected or addresses & refused:
            continue
        names = join_words([instance.name for instance in protected])
        if all(successor(each, occupants) for each in protected):
            # These instances' machines hold other instances by now, and refuse the former ones'
            # steps. No update can lift the protection then, so advise repairing the state.
            yield Message.refusal(
                f"cluster {name}",
                Coded(
                    "safeguard-in-outdated-state",
                    "the state is older than the replacement of {names}, and protects it",
                    names=names,
                ),
                by_hand(
                    Action.DECIDE,
                    Text(
                        "import the newest state; or run {pulumi:state unprotect --all} and then"
                        " {pulumi:up}, which protects the present members again"
                    ),
                ),
            )
            continue
        subject = "the cluster" if name in missing else names
        verb = "is" if name in missing or len(protected) == 1 else "are"
        option = previous.cluster(name).has_protect_option
        lift = "remove protect=True from the component, " if option else ""
        yield Message.refusal(
            f"cluster {name}",
            Coded(
                "removal-with-safeguard",
                "{subject} {verb} missing from the {inventory}, but protected by {etcd_safeguard}",
                subject=subject,
                verb=verb,
            ),
            by_hand(
                Action.UNDO_EDIT,
                Text(
                    "restore the deleted {lines}; to remove them, first {lift}set"
                    " {etcd_safeguard:false} and run {pulumi:up}",
                    lift=lift,
                ),
            ),
        )


def _refuse_protected_by_default(
    previous: StackRecord, clusters: Sequence[Cluster], refused: set[str]
) -> Iterable[Message]:
    """Refuse to delete a cluster that is in use. Pulumi would refuse that too."""
    for name in _missing_clusters(previous, clusters):
        record, place = previous.cluster(name), f"cluster {name}"
        if record.blocks_destroy and not record.protected and place not in refused:
            yield Message.refusal(
                place,
                Coded(
                    "deletion-of-cluster-in-use",
                    "the cluster is missing from the {inventory}, but protected, because it has"
                    " clients, users or {etcd_pigsty_paths}, or was adopted",
                ),
                by_hand(
                    Action.UNDO_EDIT,
                    Text(
                        "restore the deleted {lines}; to delete the cluster, first set"
                        " {etcd_safeguard:false} and run {pulumi:up}"
                    ),
                ),
            )


def _refuse_protected_lost(previous: StackRecord, clusters: Sequence[Cluster]) -> Iterable[Message]:
    """Refuse to drop a lost instance that is still protected.

    An update records `etcd_lost` at once, but lifts the protection only after the removal.
    """
    for instance in find_undeclared(previous, clusters):
        if instance.lost and instance.protected:
            yield Message.refusal(
                f"cluster {instance.cluster}",
                Coded(
                    "lost-member-still-protected",
                    "{name} is missing from the {inventory}, but {etcd_safeguard} protects it until"
                    " the update with {etcd_lost:true} has finished",
                    name=instance.name,
                ),
                REPEAT_LATER,
            )


def group_by_cluster(instances: Iterable[InstanceRecord]) -> dict[str, list[InstanceRecord]]:
    """Group the instances by cluster, sorted by number."""
    ordered = sorted(instances, key=lambda each: (each.cluster, each.seq))
    return {name: [*group] for name, group in groupby(ordered, key=lambda each: each.cluster)}


def _present_members(instances: Iterable[InstanceRecord]) -> list[InstanceRecord]:
    return [instance for instance in instances if instance.is_present]


def _members_by_address(instances: Iterable[InstanceRecord]) -> Mapping[str, InstanceRecord]:
    """Return the members by address. Omit instances that never joined, whose address may change."""
    return {
        instance.address: instance for instance in _present_members(instances) if instance.address
    }


def _missing_clusters(
    previous: StackRecord, clusters: Iterable[Cluster]
) -> dict[str, list[InstanceRecord]]:
    """Return the members of clusters that are missing from the inventory, by cluster."""
    declared = {cluster.name for cluster in clusters}
    members = _present_members(previous.instances.values())
    return group_by_cluster(member for member in members if member.cluster not in declared)
