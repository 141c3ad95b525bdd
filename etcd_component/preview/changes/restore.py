"""Sentences on what a restore does to the data."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.text import Text, join, parameter
from etcd_component.model import Cluster, Restore
from etcd_component.plan.access.client_needs import may_have_patroni
from etcd_component.plan.types import ClusterPlan, RestorePlan
from etcd_component.preview import kept_copies
from etcd_component.preview.changes.phrases import names_with_addresses
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.io.printable import printable
from etcd_component.shared.values.times import format_utc, how_old
from etcd_component.text.words import join_words, sentence, some_of

_NAMED_SCOPES = 5


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Describe a restore that the update finds done, gives up or cleans up after."""
    if plan.deletes_former_data:
        yield "each node DELETES ITS DATA FROM BEFORE THE RESTORE (rm_former_data)"
        yield from kept_copies.describe_earlier_backups(plan.previous)
    restore = plan.restore
    if restore and restore.wanted.done_on:
        yield from _describe_done_restore(plan.cluster, restore.wanted)
        yield from fence_warnings(restore)
    elif not restore and (number := plan.abandoned_restore):
        # If an update was interrupted while a member switched to the restored data, the state does
        # not show that. The nodes know it, so the sentence mentions their refusal.
        yield (
            f"restore {number} is given up, and the members run with their former data; the nodes"
            " refuse that if one serves the restored data already"
        )


def describe_replacement(plan: ClusterPlan, restore: RestorePlan, others: Sequence[str]) -> str:
    """Say what a restore does, what is lost and what to do. `others` are the other changes."""
    wanted = restore.wanted
    if wanted.backup:
        wanted = replace(wanted, backup=restore.begun_source or wanted.backup)
    rows = [
        ("Also", others),
        ("Lost", [*_losses(plan, restore)]),
        ("Removed again", [*_removals(plan, wanted)]),
        ("Kept", [*_copies(plan, restore)]),
        ("PostgreSQL", [*_effects_on_patroni(restore)] if may_have_patroni(plan) else []),
        *(("To do", [each]) for each in fence_warnings(restore)),
    ]
    lines = (f"{label}: " + join("; ", parts) for label, parts in rows if parts)
    return join(".\n  ", [f"ALL DATA IS REPLACED by {_describe_source(wanted, plan.now)}", *lines])


def _losses(plan: ClusterPlan, restore: RestorePlan) -> Iterator[str]:
    if survivor := restore.wanted.survivor:
        yield f"any write that had not reached {survivor}"
    else:
        yield "all later writes"
        yield Text("users and passwords become those of the {inventory}")
        yield "other programs' locks and keys on a lease return for one TTL"
    if _has_data(plan) and plan.cluster.settings.backup and not restore.backs_up_first:
        yield "THE CURRENT DATA IS NOT BACKED UP (skip_backup)"


def _removals(plan: ClusterPlan, wanted: Restore) -> Iterator[str]:
    backup = BackupName.parse(wanted.backup)
    removed = plan.access.removals.in_restore.removed
    if names := removed.removed_since(backup.taken if backup else 0):
        yield f"{printable(str(names))}, unless created again by hand or needed by Patroni"


def _copies(plan: ClusterPlan, restore: RestorePlan) -> Iterator[str]:
    if _has_data(plan):
        yield "each node that has data keeps a copy"
        if plan.cluster.settings.backup and restore.backs_up_first:
            yield "the current data is backed up first"


def _has_data(plan: ClusterPlan) -> bool:
    return plan.previous.is_formed and bool(plan.staying)


def _effects_on_patroni(restore: RestorePlan) -> Iterator[str]:
    scopes = restore.known_scopes
    if not scopes:
        yield "Patroni's keys, if there are any, do not go back in time"
        if restore.wanted.current_scopes is None:
            yield "without current keys, its election is blocked"
        return
    where = f"{', '.join(scopes[:_NAMED_SCOPES])} and any other scope"
    yield f"Patroni's keys in {where} do NOT GO BACK IN TIME"
    yield "a running primary takes its lock again"
    if blocked := restore.expected_blocks:
        yield Text(
            "THE ELECTION IS BLOCKED in {scopes}, whose current keys are lost or may be outdated,"
            " so that no lagging replica becomes the primary. Afterwards, {etcd-cluster:status}"
            " says how to name the leader",
            scopes=some_of(blocked, _NAMED_SCOPES),
        )


def _describe_done_restore(cluster: Cluster, wanted: Restore) -> Iterator[str]:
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


def _describe_source(restore: Restore, now: float) -> str:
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
    return f"the backup of {format_utc(name.taken)}, {age}, at revision {name.revision}"


def fence_warnings(restore: RestorePlan) -> Iterator[str]:
    """Say what the operator must do about the members that the restore cannot stop."""
    if lost := names_with_addresses(restore.to_fence):
        yield (
            f"YOU MUST FENCE {join_words(lost)}: keep lost machines powered off or away from"
            " clients, or they may serve the former data"
            " (`etcd-cluster help restore/fencing-after-a-restore`)"
        )
