"""Members and clusters that an update removes, in words. Pure.

Pulumi shows that `etcd-3-member` is deleted, but not that this deletes the data in /data/etcd.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from etcd_component.agent.install import final_snapshot
from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.plan.removals import by_cluster, refusals, undeclared
from etcd_component.state.last_update import LastUpdate, RecordedInstance


@dataclass(frozen=True, slots=True)
class Removals:
    """The removals of an update, from the state and the inventory."""

    refusals: tuple[ConfigurationError, ...] = ()
    """Why the update must not run."""
    leaving: tuple[str, ...] = ()
    """The removed members, and whether their data is deleted: a sentence for each cluster."""
    safeguards: tuple[str, ...] = ()
    """A sentence for each cluster that `etcd_safeguard` protects."""


def removals(previous: LastUpdate, clusters: Sequence[Cluster]) -> Removals:
    """Compare the state after the last update with the clusters of the inventory."""
    safeguards = tuple(
        _safeguard(cluster, previous) for cluster in clusters if cluster.settings.safeguard
    )
    errors, gone = refusals(previous, clusters), undeclared(previous, clusters)
    leaving = [] if errors else _leaving(gone, {cluster.name for cluster in clusters})
    return Removals(tuple(errors), tuple(leaving), safeguards)


def destroyed(previous: LastUpdate) -> tuple[str, ...]:
    """What `pulumi destroy` removes, a sentence for each cluster."""
    return tuple(_leaving(previous.instances.values(), set()))


def _leaving(gone: Iterable[RecordedInstance], clusters: set[str]) -> list[str]:
    sentences = []
    for name, instances in by_cluster(gone):
        # An instance whose node was never contacted has nothing to remove.
        removed = [instance for instance in instances if instance.contacted and not instance.lost]
        lost = [instance for instance in instances if instance.lost]
        if removed:
            sentences.append(_removal(name, removed, whole=name not in clusters))
        if lost:
            verb, nodes = ("are", "their nodes") if lost[1:] else ("is", "its node")
            sentences.append(
                f"{_named(lost)} of cluster {name}, marked etcd_lost, {verb} removed from the state"
                f" only; nothing changes on {nodes}"
            )
    return sentences


def _removal(cluster: str, leaving: Sequence[RecordedInstance], *, whole: bool) -> str:
    if whole:
        removal = f"cluster {cluster} is destroyed: {_named(leaving)} {_verb(leaving, 'stop')}"
    else:
        removal = f"{_named(leaving)} {_verb(leaving, 'leave')} cluster {cluster}"
    data = [
        _data(
            [instance for instance in leaving if instance.removes_data is removes], removes=removes
        )
        for removes in (True, False)
    ]
    if whole and any(instance.removes_data for instance in leaving):
        data.append(_final_snapshot(leaving))
    return "; ".join([removal, *filter(None, data)])


def _final_snapshot(instances: Sequence[RecordedInstance]) -> str:
    if any(instance.final_snapshot for instance in instances):
        return f"a final snapshot stays in {final_snapshot.DIRECTORY} on each node"
    return "no final snapshot is taken (that needs a `pulumi up` with etcd_final_snapshot: true)"


def _data(instances: Sequence[RecordedInstance], *, removes: bool) -> str:
    if not instances:
        return ""
    directories = sorted({instance.data_dir for instance in instances if instance.data_dir})
    if len(directories) > 1:
        directories = [
            f"{instance.data_dir} on {instance.address}"
            for instance in instances
            if instance.data_dir
        ]
    possessive = "their" if len(instances) > 1 else "its"
    where = f" in {join_words(directories)}" if directories else ""
    if removes:
        return f"{possessive} data{where} is deleted (etcd_rm_data)"
    return f"{possessive} data{where} is kept (etcd_rm_data: false)"


def _safeguard(cluster: Cluster, previous: LastUpdate) -> str:
    sentence = (
        f"cluster {cluster.name}: etcd_safeguard is on; neither a member nor the cluster can be"
        " removed"
    )
    if cluster.name not in previous.protected:
        return sentence + " after this update"
    return sentence


def _named(instances: Sequence[RecordedInstance]) -> str:
    return join_words(
        [f"{instance.name} ({instance.address or 'address unknown'})" for instance in instances]
    )


def _verb(instances: Sequence[RecordedInstance], verb: str) -> str:
    return verb if len(instances) > 1 else f"{verb}s"
