"""Restores that could replace the wrong data, or leave two clusters serving."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, Change, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Restore
from etcd_component.model.words import join_words
from etcd_component.plan import fencing
from etcd_component.plan.restore import begun_at, pending
from etcd_component.shared.machine.finding import Finding
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The problems of a restore that could replace the wrong data, or not all of them."""
    if wanted := pending(previous, cluster):
        yield from _of_pending(previous, cluster, wanted)
    else:
        yield from _of_former(previous, cluster)
        yield from fencing.problems(previous, cluster, previous.restored)


def _of_pending(previous: ClusterRecord, cluster: Cluster, wanted: Restore) -> Iterator[Finding]:
    number = wanted.number
    if wanted.rm_former_data:
        last = previous.restored
        older = f"to delete the data from before restore {last}, set number: {last}; "
        yield Finding(
            Text(
                "{etcd_restore}: rm_former_data would delete the former data before the restored"
                " data has been checked"
            ),
            Remedy(
                "{older}delete rm_former_data, and set it once restore {number} is done",
                edit=Edit("etcd_restore.rm_former_data", Change.DELETE),
                older=older if last else "",
                number=number,
            ),
        )
    began = Text("{etcd_restore}: restore {number} began on", number=number)
    anew = Remedy(
        "set number: {number} to begin with another member",
        edit=Edit("etcd_restore.number", number + 1),
        number=number + 1,
    )
    # The data may be on a lost machine only.
    for instance in cluster.instances:
        if instance.lost and previous.of(instance.name).restore.prepared == number:
            yield Finding(
                Text("{began} {name}, which is lost", began=began, name=instance.name), anew
            )
    # The first seed may have switched, and would go on serving.
    if (seed := begun_at(previous, cluster)) and wanted.survivor not in {"", seed}:
        yield Finding(
            Text(
                "{began} {seed}, not on {survivor}",
                began=began,
                seed=seed,
                survivor=wanted.survivor,
            ),
            anew,
        )
    present = [instance.name for instance in cluster.present]
    if wanted.survivor and wanted.survivor not in present:
        yield Finding(
            Text(
                "{etcd_restore}: {survivor} is lost or not in the {inventory}",
                survivor=wanted.survivor,
            ),
            by_hand(Action.DECIDE, f"choose one of {join_words(present)}"),
        )


def _of_former(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The problem of a number that was used."""
    wanted, last, source = cluster.settings.restore, previous.restored, previous.restored_from
    if wanted and not (
        wanted.number == last and (wanted.rm_former_data or wanted.source == source)
    ):
        yield Finding(
            Text(
                "{etcd_restore}: restore {last} was done before, so nothing would be restored",
                last=last,
            ),
            Remedy(
                "set number: {number} for another restore, or delete {etcd_restore}",
                edit=Edit("etcd_restore.number", last + 1),
                number=last + 1,
            ),
        )
