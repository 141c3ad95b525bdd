"""These sentences say what a restore does to the data."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.text import Text, parameter
from etcd_component.model import Cluster, Restore
from etcd_component.model.words import join_words
from etcd_component.plan.types import ClusterPlan, RestorePlan
from etcd_component.preview.changes.phrases import located, sentence
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.values.times import how_old, utc


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Describe a restore that the update performs, gives up or cleans up after."""
    if plan.deletes_former_data:
        yield "each node DELETES ITS DATA FROM BEFORE THE RESTORE (rm_former_data)"
    restore = plan.restore
    if restore and restore.wanted.done_on:
        yield from _done_on_nodes(plan.cluster, restore.wanted)
        yield from fence_warnings(restore)
    elif restore:
        yield from _replacement(plan, restore)
        yield from _clients(plan.cluster, restore.wanted)
    elif number := plan.abandoned_restore:
        # The state lacks a switch that was interrupted, but the nodes know of it.
        yield (
            f"restore {number} is given up, and the members run with their former data; the nodes"
            " refuse that if one serves the restored data already"
        )


def _replacement(plan: ClusterPlan, restore: RestorePlan) -> Iterator[str]:
    wanted, has_data = restore.wanted, plan.previous.is_formed
    if wanted.backup:
        wanted = replace(wanted, backup=restore.begun_source or wanted.backup)
    yield Text(
        "ALL DATA IS REPLACED by {source}: later writes are lost, clients' watches end,"
        " users and passwords become those of the {inventory}{keeps}",
        source=_source(wanted, plan.now),
        keeps=", and each node that has data keeps a copy" if has_data else "",
    )
    yield from fence_warnings(restore)
    if has_data and plan.cluster.settings.backup:
        yield (
            "the current data is backed up before that"
            if restore.backs_up_first
            else "THE CURRENT DATA IS NOT BACKED UP (skip_backup)"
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


def _source(restore: Restore, now: float) -> str:
    if restore.survivor:
        return f"that of {restore.survivor}"
    if restore.kept:
        return f"the data kept in {restore.kept}"
    if restore.file:
        return f"the snapshot {restore.file}"
    name = BackupName.parse(restore.backup)
    if name is None:
        return "the newest backup"
    age = how_old(now - name.taken)
    return f"the backup of {utc(name.taken)}, {age}, at revision {name.revision}"


def fence_warnings(restore: RestorePlan) -> Iterator[str]:
    """Say what the operator must do about the members that the restore cannot stop."""
    if lost := located(restore.to_fence):
        yield (
            f"YOU MUST FENCE {join_words(lost)}: keep lost machines powered off or away from"
            " clients, because one that returns serves the former data with the same credentials"
            " unless it reaches a former peer in the restored cluster"
            " (see `etcd-cluster help fencing`)"
        )
