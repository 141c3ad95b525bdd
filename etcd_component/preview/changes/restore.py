"""What a restore does to the data, in words."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.text import Text, parameter
from etcd_component.model import Cluster, Restore
from etcd_component.model.words import join_words
from etcd_component.plan.restore import begun_source, deletes_former_data, pending
from etcd_component.preview.changes.phrases import located, sentence
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.values.times import how_old, utc
from etcd_component.state.records.cluster import ClusterRecord


def changes(previous: ClusterRecord, cluster: Cluster, now: datetime) -> Iterator[str]:
    """What happens to data."""
    if deletes_former_data(previous, cluster):
        yield "each node DELETES ITS DATA FROM BEFORE THE RESTORE (rm_former_data)"
    wanted = pending(previous, cluster)
    if wanted and wanted.done_on:
        yield from _done_on_nodes(cluster, wanted)
        yield from fence_warnings(previous, cluster)
    elif wanted:
        if wanted.backup:
            wanted = replace(wanted, backup=begun_source(previous, cluster) or wanted.backup)
        is_formed = previous.is_formed
        keeps = ", and each node that has data keeps a copy" if is_formed else ""
        yield Text(
            "ALL DATA IS REPLACED by {source}: later writes are lost, clients' watches end,"
            " users and passwords become those of the {inventory}{keeps}",
            source=_source(wanted, now),
            keeps=keeps,
        )
        yield from fence_warnings(previous, cluster)
        if is_formed and cluster.settings.backup:
            yield (
                "THE CURRENT DATA IS NOT BACKED UP (skip_backup)"
                if wanted.skip_backup
                else "the current data is backed up before that"
            )
        yield from _clients(cluster, wanted)
    elif number := previous.restoring:
        # The state lacks a switch that was interrupted, but the nodes know of it.
        yield (
            f"restore {number} is given up, and the members run with their former data; the nodes"
            " refuse that if one serves the restored data already"
        )


def _clients(cluster: Cluster, wanted: Restore) -> Iterator[str]:
    yield _patroni(cluster, wanted)
    if wanted.scopes and any(each.lost for each in cluster.instances):
        yield (
            "if the remaining members were cut off while the lost ones still served, their keys"
            " of Patroni are outdated: read `etcd-cluster help restore` first"
        )
    yield "other programs' locks and keys on a lease return for one TTL"


def _patroni(cluster: Cluster, wanted: Restore) -> str:
    # The nodes may be new or not asked, and the source may be too large to look into.
    declared = {each.permission.key for each in cluster.settings.clients if each.kind == PATRONI}
    unseen = (key for key in declared if not any(each.startswith(key) for each in wanted.scopes))
    names = sorted([*wanted.scopes, *unseen])
    if not names:
        return "Patroni's keys, if there are any, are not taken back"
    return (
        f"Patroni's keys in {', '.join(names)} and any other scope are NOT TAKEN BACK: the current"
        " `config` with its pause, `sync`, `initialize`, `status`, `history`, `failsafe` and"
        " members stay, or are left to Patroni where the current data lacks them, and `leader` and"
        " `failover` are dropped"
    )


def _done_on_nodes(cluster: Cluster, wanted: Restore) -> Iterator[str]:
    yield Text(
        "restore {number} is NOT REPEATED, because it is over on {done} (another needs {again})",
        number=wanted.number,
        done=join_words(wanted.done_on),
        again=parameter("etcd_restore.number", wanted.last_on_nodes + 1),
    )
    if others := [each.name for each in cluster.present if each.name not in wanted.done_on]:
        yield sentence(
            others,
            "set<s|> any data aside and join<s|> that cluster, unless <it has|they have> done so",
        )
    else:
        yield "the current data stays, and only the state is brought up to date"


def _source(restore: Restore, now: datetime) -> str:
    if restore.survivor:
        return f"that of {restore.survivor}"
    if restore.kept:
        return f"the data kept in {restore.kept}"
    if restore.file:
        return f"the snapshot {restore.file}"
    name = BackupName.parse(restore.backup)
    if name is None:
        return "the newest backup"
    age = how_old(now.timestamp() - name.taken)
    return f"the backup of {utc(name.taken)}, {age}, at revision {name.revision}"


def fence_warnings(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """What the operator must do about the lost members of a cluster that is being restored."""
    members = previous.members
    if lost := located(each for each in cluster.instances if each.lost and each.name in members):
        yield (
            f"YOU MUST FENCE {join_words(lost)}: keep lost machines powered off or away from"
            " clients, because one that returns serves the former data with the same credentials"
            " unless it reaches a former peer in the restored cluster"
            " (see `etcd-cluster help fencing`)"
        )
