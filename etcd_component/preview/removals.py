"""Sentences on the members and clusters that an update removes.

Pulumi shows that `etcd-3-member` is deleted, but not that this deletes the data in /data/etcd.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType

from etcd_component.advice.text import Text, join
from etcd_component.plan.members.removals import find_undeclared, group_by_cluster, successor
from etcd_component.plan.observations import Occupants
from etcd_component.plan.restore import fence_warnings
from etcd_component.plan.types import ClusterPlan
from etcd_component.preview import kept_copies, retain_option
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.text.words import inflect, join_words, sentence


def describe_leaving(
    previous: StackRecord,
    plans: Sequence[ClusterPlan] = (),
    handed_back: Mapping[str, bool] = MappingProxyType({}),
    occupants: Occupants = MappingProxyType({}),
) -> Iterator[str]:
    """Yield sentences on each cluster's removed members, and whether their data is deleted.

    Without `plans`, the sentences describe `pulumi destroy`.

    `handed_back` says, for each instance whose node was asked, whether its adopted member was
    returned to the tool that ran it before. The state does not show that.
    """
    clusters = [plan.cluster for plan in plans]
    for name, instances in group_by_cluster(find_undeclared(previous, clusters)).items():
        # Skip an instance whose node was never contacted, because there is nothing to remove.
        installed = [each for each in instances if each.is_installed]
        yield from describe_replaced(installed, occupants)
        contacted = [each for each in installed if not successor(each, occupants)]
        plan = next((each for each in plans if each.cluster.name == name), None)
        whole = plan is None
        if kept := [each for each in contacted if (each.retained if whole else each.stays_member)]:
            contacted = [each for each in contacted if each not in kept]
            yield (
                retain_option.describe_members(plan, kept)
                if plan
                else retain_option.describe_cluster(name, kept)
            )
        returning = previous.cluster(name).adoption.returning
        if kept := [each for each in contacted if each.name in returning]:
            yield f"the unfinished adoption of cluster {name} is undone: " + sentence(
                _names_with_addresses(kept),
                "<is|are> handed back, and keep<s|> running with <its|their> data",
            )
        others = [each for each in contacted if each.name not in returning]
        if gone := [each for each in others if handed_back.get(each.name)]:
            yield sentence(
                _names_with_addresses(gone),
                f"of cluster {name} <was|were> handed back, and <is|are> removed from the state"
                " only; <it keeps|they keep> running with <its|their> data",
            )
        if removed := [each for each in others if each not in gone]:
            clauses = [*_removal_clauses(name, removed, whole=whole)]
            unasked = {each.name for each in removed} - handed_back.keys()
            if whole and unasked & {*previous.cluster(name).adoption.from_other_tool}:
                clauses.append("only members that were handed back keep running with their data")
            unless = retain_option.deleted_with_caveat(each.deleted_with for each in removed)
            yield join("; ", [*clauses, *unless])
            yield from kept_copies.describe_backups(previous.cluster(name), removed, whole=whole)
        if lost := [each for each in instances if each.lost]:
            yield sentence(
                _names_with_addresses(lost),
                Text(
                    "of cluster {name}, marked {etcd_lost}, <is|are> removed from the state only;"
                    " nothing changes on <its node|their nodes>",
                    name=name,
                ),
            )
        if whole:
            yield from fence_warnings.warn_of_destroy(previous.cluster(name))


def describe_replaced(instances: Iterable[InstanceRecord], occupants: Occupants) -> Iterator[str]:
    """Yield a sentence for each instance whose machine was seen to hold another instance."""
    for instance in instances:
        if other := successor(instance, occupants):
            yield (
                f"{instance.located} is removed from the state only, which is older than the"
                f" cluster: its machine holds {other}, which stays there with its data"
            )


def _removal_clauses(
    cluster: str, removed: Sequence[InstanceRecord], *, whole: bool
) -> Iterator[str]:
    """Yield the clauses of a sentence on who is removed, and what happens to the data."""
    if whole:
        yield (
            f"cluster {cluster} is destroyed:"
            f" {sentence(_names_with_addresses(removed), 'stop<s|>')}"
        )
    else:
        yield sentence(_names_with_addresses(removed), f"leave<s|> cluster {cluster}")
    if kept := [each for each in removed if each.retained]:
        yield f"{_name_data(kept)} is kept, and nothing is uninstalled (retain_on_delete)"
        removed = [each for each in removed if not each.retained]
    if deleted := [each for each in removed if each.removes_data]:
        yield Text("{data} is deleted ({etcd_rm_data})", data=_name_data(deleted))
    if kept := [each for each in removed if not each.removes_data]:
        yield Text("{data} is kept ({etcd_rm_data:false})", data=_name_data(kept))
    if whole and deleted and any(each.final_snapshot for each in removed):
        yield f"a final snapshot stays in {FINAL_SNAPSHOTS} on each node, until you delete it"
    elif whole and deleted:
        yield Text(
            "no final snapshot is taken (that needs an update with {etcd_final_snapshot:true})"
        )


def _name_data(instances: Sequence[InstanceRecord]) -> str:
    known = [instance for instance in instances if instance.data_dir]
    directories = sorted({instance.data_dir for instance in known})
    if len(directories) > 1:
        directories = [f"{instance.data_dir} on {instance.address}" for instance in known]
    where = f" in {join_words(directories)}" if directories else ""
    return inflect("<its|their> data", instances) + where


def announce_safeguards(plans: Sequence[ClusterPlan]) -> Iterator[str]:
    """Yield a sentence for each cluster that the update begins to protect."""
    for plan in plans:
        cluster, previous = plan.cluster, plan.previous
        if cluster.settings.safeguard and not previous.protected:
            yield Text(
                "cluster {name}: {etcd_safeguard} is on; neither a live member nor the cluster"
                " can be removed after this update",
                name=cluster.name,
            )
        elif plan.settings.blocks_destroy and not previous.blocks_destroy:
            yield Text(
                "cluster {name}: a destroy is refused after this update, because the cluster"
                " {reason}; {etcd_safeguard:false} would allow it",
                name=cluster.name,
                reason=_describe_use(plan),
            )


def _describe_use(plan: ClusterPlan) -> str:
    if plan.adoption:
        return "is adopted"
    if plan.cluster.settings.clients or plan.cluster.settings.users:
        return "has clients or users"
    return Text("has {etcd_pigsty_paths}")


def _names_with_addresses(instances: Sequence[InstanceRecord]) -> list[str]:
    return [instance.located for instance in instances]
