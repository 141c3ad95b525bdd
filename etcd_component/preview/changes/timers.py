"""Sentences on what an update does to the timers for backups and defragmentation."""

from collections.abc import Iterator

from etcd_component.plan.settings import pruning
from etcd_component.plan.settings.types import Switch
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.backups.stores import is_pruned
from etcd_component.text.words import join_words


def announce_backup(plan: ClusterPlan) -> Iterator[str]:
    """Yield a clause if the update takes a backup first, which an expired CA prevents."""
    if plan.backup_first.is_due and not plan.pki.expired_ca:
        yield "a backup is taken first"


def describe_lost_backups(plan: ClusterPlan) -> Iterator[str]:
    """Yield a whole sentence on the backups that are lost with their voters."""
    if voters := plan.timers.unavailable_backups:
        yield f"Backups on the disks of {join_words(voters)} are no longer available for a restore."


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Yield the sentences on an existing cluster's backup and defragmentation settings."""
    yield from _backups(plan)
    yield from _defrag(plan)


def _backups(plan: ClusterPlan) -> Iterator[str]:
    change, backup = plan.timers.backup, plan.cluster.settings.backup
    if backup and change.switch is Switch.ON:
        yield f"backups are turned on (to {join_words(each.name for each in backup.targets)})"
        is_pruning = any(is_pruned(each.options) for each in backup.targets)
        if plan.previous.declines_backups and is_pruning:
            yield "any earlier ones beyond the retention ARE DELETED at the first backup"
    elif change.switch is Switch.OFF:
        yield "backups are turned off; those in the targets are kept"
    elif change.switch is Switch.RECONFIGURE:
        yield f"backups get other settings ({join_words(change.settings)})"
    if plan.timers.ends_encryption:
        yield "new backups are no longer encrypted"
    yield from pruning.describe(plan.timers.pruning)


def _defrag(plan: ClusterPlan) -> Iterator[str]:
    change, defrag = plan.timers.defrag, plan.cluster.settings.defrag
    if defrag and change.switch is Switch.ON:
        window = f" ({defrag.window} {defrag.time_zone})" if defrag.window else ""
        yield f"defragmentation by rule is turned on{window}"
    elif change.switch is Switch.OFF:
        yield "defragmentation by rule is turned off"
    elif change.switch is Switch.RECONFIGURE:
        yield f"defragmentation gets other settings ({join_words(change.settings)})"
    if defrag and defrag.compact and "compact" in change.settings:
        yield "all history is dropped whenever it fills the quota"
