"""The refusal of backups that would leave the nodes unencrypted by omission."""

from collections.abc import Iterator, Mapping
from typing import Any

from etcd_component.advice.codes import Coded
from etcd_component.advice.encryption import advise_on_encryption
from etcd_component.advice.message import Message
from etcd_component.plan import recovery
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import join_words


def refuse_omission(stack: StackPlan) -> Iterator[Message]:
    """Refuse an S3 or SFTP target without a passphrase, recipients or `passphrase: false`.

    An idle component only gets a warning for a target that it has already.
    """
    for plan in stack.clusters:
        backup = plan.cluster.settings.backup
        if not backup or backup.allows_plain or not stack.run.may_update(plan.cluster.name):
            continue
        if targets := backup.plain_offsite_targets:
            is_warning = recovery.is_idle_component(stack) and not _begins_leak(plan, targets)
            yield _problem(plan, targets, is_warning=is_warning)


def recorded_settings(previous: ClusterRecord) -> Mapping[str, Any]:
    """Return the installed backup settings, or the declared ones if a destroy has deleted those."""
    return previous.installed_backup or previous.declared.get("backup") or {}


def _begins_leak(plan: ClusterPlan, targets: tuple[str, ...]) -> bool:
    """Return whether an edit has ended the encryption, or added a target."""
    before = recorded_settings(plan.previous)
    if before.get("recipients"):
        return True
    return any(name not in before.get("targets", {}) for name in targets)


def _problem(plan: ClusterPlan, targets: tuple[str, ...], *, is_warning: bool) -> Message:
    text = Coded(
        "backups-unencrypted",
        "backups {go} to {targets} unencrypted, with every key and password hash",
        go="go" if is_warning else "would go",
        targets=join_words(targets),
    )
    remedy = advise_on_encryption("before this cluster's next change, " if is_warning else "")
    return Message.refusal(plan.place, text, remedy, only_warns=is_warning)
