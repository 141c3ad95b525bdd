"""Edits after which the fence may no longer stop a machine that missed a restore. Pure."""

from collections.abc import Iterator, Sequence
from urllib.parse import urlsplit

from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan import ca_rotation, fencing, moves, restore
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.left_behind import LeftBehind

_ADVICE = (
    "Wipe the disks of those machines, or keep them powered off, and take their addresses out of"
    " the configuration of clients"
)


def warnings(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """A warning if the cluster has left machines behind, and this update affects their fence."""
    machines = fencing.left_behind(previous, cluster)
    if machines and (effects := [*_effects(previous, cluster, machines)]):
        yield (
            f"cluster {cluster.name} is restored without {_named(machines)}, and lost machines that"
            f" return can form A SECOND CLUSTER with the former data. {' '.join(effects)}"
            f" {_ADVICE}. To forget a machine that is wiped, see `etcd-cluster help fencing`"
        )


def of_destroy(previous: ClusterRecord) -> Iterator[str]:
    """The same for a cluster that is destroyed, as a sentence without its full stop."""
    if machines := previous.left_behind:
        yield (
            f"cluster {previous.name} was restored without {_named(machines)}, and after the"
            f" destroy nothing stops lost machines from serving the former data. {_ADVICE}"
        )


def _named(machines: Sequence[LeftBehind]) -> str:
    return join_words([str(machine) for machine in machines])


def _effects(
    previous: ClusterRecord, cluster: Cluster, machines: Sequence[LeftBehind]
) -> Iterator[str]:
    if _changes_peer_port(previous, cluster):
        yield "With another peer port, they CANNOT BE FENCED any more."
    if ca_rotation.takes_a_step(previous, cluster):
        yield "Once another CA signs, they CANNOT BE FENCED any more."
    if changes := [*_of_members(previous, cluster, machines)]:
        yield (
            f"After {join_words(changes)}, they may not find the restored cluster by themselves:"
            " they can then take writes until one of its members reaches them, and some, such as"
            " those with the agent of release 0.4 or older, are NOT FENCED at all."
        )
    declared = {instance.name for instance in cluster.instances}
    if any(each.name in previous.instances.keys() - declared for each in machines):
        yield "Removing them from the stack does not stop them, so the stack remembers them."


def _changes_peer_port(previous: ClusterRecord, cluster: Cluster) -> bool:
    installed = ((previous.of(each.name).peer_url, each) for each in cluster.present)
    return any(url and urlsplit(url).port != each.peer_port for url, each in installed)


def _of_members(
    previous: ClusterRecord, cluster: Cluster, machines: Sequence[LeftBehind]
) -> Iterator[str]:
    """The changes that take away an address at which the lost machines look for their cluster."""
    if moving := [each.name for each in moves.unfinished(previous, cluster)]:
        yield f"the move of {join_words(moving)}"
    members, staying = previous.present, {each.name for each in cluster.present}
    missed = {each.name for each in machines}
    if removed := [name for name in members if name not in staying | missed]:
        yield f"the removal of {join_words(removed)}"
    if restore.pending(previous, cluster):
        if staying.isdisjoint(members):
            yield "a restore on other machines"
        elif previous.restored:
            yield "another restore"
