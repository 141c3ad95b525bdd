"""Restores that could replace the wrong data, or leave two clusters serving."""

from collections.abc import Iterator, Sequence

from etcd_component.model import Cluster, Restore
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.plan import fencing
from etcd_component.plan.restore import begun_at, done, last_done, pending
from etcd_component.state.last_update import LastUpdate


def refusals(previous: LastUpdate, clusters: Sequence[Cluster]) -> Iterator[ConfigurationError]:
    """An error for each restore that could replace the wrong data, or not all of them."""
    for cluster in clusters:
        location = f"cluster {cluster.name}"
        wanted = pending(previous, cluster)
        if wanted is None:
            yield from _reused_number(location, previous, cluster)
            yield from _abandoned(location, previous, cluster)
            yield from fencing.refusals(previous, cluster, done(previous, cluster))
            continue
        if wanted.rm_former_data:
            last = done(previous, cluster)
            older = f"to delete the data from before restore {last}, set number: {last}; "
            yield ConfigurationError(
                location,
                "etcd_restore: rm_former_data would delete the former data before the restored data"
                " has been checked",
                f"{older if last else ''}delete rm_former_data, and set it once restore"
                f" {wanted.number} is done",
            )
        yield from _lost_seed(location, previous, cluster, wanted)
        yield from _other_survivor(location, begun_at(previous, cluster), wanted)
        present = [instance.name for instance in cluster.present]
        if wanted.survivor and wanted.survivor not in present:
            yield ConfigurationError(
                location,
                f"etcd_restore: {wanted.survivor} is lost or not in the inventory",
                f"choose one of {join_words(present)}",
            )
        if leaving := previous.leaving(cluster):
            yield ConfigurationError(
                location,
                f"{join_words(leaving)} would go on serving the former data while the cluster is"
                " restored",
                "put its line back until the restore is done, with etcd_lost: true if its machine"
                " is gone",
            )


def _lost_seed(
    location: str, previous: LastUpdate, cluster: Cluster, wanted: Restore
) -> Iterator[ConfigurationError]:
    """An error for a restore whose data may be on a lost machine only."""
    for instance in cluster.instances:
        if (
            instance.lost
            and previous.result(instance.name, "restore-prepare").number == wanted.number
        ):
            yield ConfigurationError(
                location,
                f"etcd_restore: restore {wanted.number} began on {instance.name}, which is lost",
                f"set number: {wanted.number + 1} to begin with another member",
            )


def _other_survivor(location: str, seed: str, wanted: Restore) -> Iterator[ConfigurationError]:
    """An error for a second seed: the first may have switched, and would go on serving."""
    if seed and wanted.survivor not in {"", seed}:
        yield ConfigurationError(
            location,
            f"etcd_restore: restore {wanted.number} began on {seed}, not on {wanted.survivor}",
            f"set number: {wanted.number + 1} to begin with another member",
        )


def _abandoned(
    location: str, previous: LastUpdate, cluster: Cluster
) -> Iterator[ConfigurationError]:
    """An error for a restore that can no longer be given up: two clusters would serve."""
    last = done(previous, cluster)
    for instance in cluster.instances:
        number = previous.result(instance.name, "restore-switch").number
        if number > last and not instance.lost:
            yield ConfigurationError(
                location,
                f"etcd_restore was deleted, but {instance.name} serves the restored data already",
                f"put etcd_restore back with number: {number}, until the restore is done",
            )


def _reused_number(
    location: str, previous: LastUpdate, cluster: Cluster
) -> Iterator[ConfigurationError]:
    """An error for another restore under a number that was used: it would do nothing."""
    wanted, last = cluster.settings.restore, last_done(previous, cluster)
    if wanted and wanted.rm_former_data and wanted.number == last[0]:
        return
    if wanted and (wanted.number, wanted.source) != last:
        yield ConfigurationError(
            location,
            f"etcd_restore: restore {last[0]} was done before, so nothing would be restored",
            f"set number: {last[0] + 1} for another restore, or delete etcd_restore",
        )
