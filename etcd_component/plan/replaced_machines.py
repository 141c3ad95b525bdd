"""Members whose machines are replaced: the edit that brings them back, or a refusal. Pure."""

from collections.abc import Container, Iterator, Mapping, Sequence

from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model import Cluster, Instance
from etcd_component.model.errors import ConfigurationError, Diagnostics
from etcd_component.model.words import NEW_ADDRESS, join_words
from etcd_component.plan import restore
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord


def is_replaced(previous: ClusterRecord, instance: Instance) -> bool:
    """Whether another resource has taken, or is about to take, the place of a recorded one."""
    before, now = previous.of(instance.name).resource_ids, instance.node.resource_ids
    return bool(before.difference(now) and now - before) and not instance.lost


def foresee(previous: StackRecord, clusters: Sequence[Cluster]) -> Diagnostics:
    """Warnings and refusals for a preview in which Pulumi is about to replace machines."""
    found = Diagnostics()
    for cluster in clusters:
        record = previous.cluster(cluster.name)
        replaced = [each for each in cluster.instances if is_replaced(record, each)]
        coming = [each for each in replaced if None in each.node.resource_ids]
        names = [each.name for each in replaced]
        if coming and (cost := _cost(record, cluster, names)):
            found.error(
                f"cluster {cluster.name}",
                f"Pulumi would replace the machine of {join_words(names)}, and {cost}",
                Text(
                    "undo that change. Replace one of three or more machines in each update, or"
                    " add new machines with a new {etcd_seq} each and remove the old ones. If the"
                    " data disks are kept, run `pulumi up --skip-preview`"
                ),
            )
            continue
        for each in coming:
            if not record.reinstalls(each):
                found.warn(
                    Text(
                        "Pulumi replaces the machine of {name}, and the update stops if its member"
                        " is gone then. If the address stays, {rejoin}. Otherwise {new_member}",
                        name=each.name,
                        rejoin=_rejoin(each),
                        new_member=new_member(each, each.node.address),
                    )
                )
    return found


def refusals(
    previous: ClusterRecord, cluster: Cluster, gone: Mapping[str, str], empty: Container[str]
) -> Iterator[ConfigurationError]:
    """Errors for the instances in `gone`, which says what shows that their machines are others.

    `empty` are all instances without data, also those that rejoin.
    """
    members = [each.name for each in _voters(previous, cluster)]
    names = [name for name in members if name in gone or name in empty]
    if names and (cost := _cost(previous, cluster, names)):
        left = [each for each in cluster.voters if each.name in {*members} - {*names}]
        source = left[0].name if left else "latest"
        yield ConfigurationError(
            f"cluster {cluster.name}",
            f"without {join_words(names)}, {cost}",
            Text(
                "correct addresses that have changed, or mount the former data disks; if that data"
                " is gone, set {etcd_restore} with `from` {source} and `number` {number}",
                source=source,
                number=previous.restored + 1,
            ),
        )
    for each in cluster.instances:
        if each.name in gone:
            fix = Text(
                "if the machine was replaced or reinstalled, {rejoin}; {new_address}",
                rejoin=_rejoin(each),
                new_address=NEW_ADDRESS,
            )
            yield ConfigurationError(each.name, gone[each.name], fix)


def new_member(instance: Instance, former_address: str) -> str:
    """The edit for a machine that is replaced by one with another address."""
    return Text(
        "give the node a new {etcd_seq}: the new member joins before {name} leaves, which needs"
        " {etcd_safeguard} to be off already. If it is on, and the others keep their quorum,"
        " switch the old machine off. If that is off or deleted, also add a node with the address"
        " {former_address}, {etcd_seq:{seq}} and {etcd_lost:true}",
        name=instance.name,
        former_address=former_address,
        seq=instance.seq,
    )


def _rejoin(instance: Instance) -> str:
    return Text("set {etcd_rejoin:{number}} on its node", number=instance.rejoin + 1)


def _voters(previous: ClusterRecord, cluster: Cluster) -> list[Instance]:
    """Those that count for the quorum now: no new ones, but those that are just marked lost."""
    names = previous.present
    return [each for each in cluster.instances if each.name in names and not each.learner]


def _cost(previous: ClusterRecord, cluster: Cluster, names: Container[str]) -> str:
    """What the loss of these members does to the cluster; empty if it can replace them."""
    voters = _voters(previous, cluster)
    left = sum(not (each.lost or each.name in names) for each in voters)
    if left == len(voters) or left >= quorum(len(voters)) or restore.pending(previous, cluster):
        return ""
    if left:
        return f"the quorum is lost ({left} of {len(voters)} voters left)"
    return "no voter has the cluster's data any more"
