"""Refusals of restores that could replace the wrong data, or leave two clusters serving.

The *seed* is the one instance that restores the data. The others then join it.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Restore
from etcd_component.plan.observations import SnapshotFile
from etcd_component.plan.restore import fencing
from etcd_component.plan.types import ClusterPlan, RestorePlan, StackPlan
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.restore.restoring import find_quota_problem
from etcd_component.text.words import join_words


def refuse_unsafe(stack: StackPlan) -> Iterator[Message]:
    """Refuse a restore that could use the wrong data, or leave some members with the old data."""
    for plan in stack.clusters if stack.run.can_check_restores else ():
        if plan.restore:
            yield from _check_pending(plan, plan.restore)
        else:
            yield from _refuse_used_number(plan)
            yield from fencing.refuse_return_with_former_data(plan)


def _check_pending(plan: ClusterPlan, restore: RestorePlan) -> Iterator[Message]:
    wanted, number = restore.wanted, restore.wanted.number
    if wanted.rm_former_data:
        last = plan.previous.restored
        older = f"to delete the data from before restore {last}, set number: {last}; "
        yield Message.refusal(
            plan.place,
            Coded(
                "former-data-deleted-too-early",
                "{etcd_restore}: rm_former_data would delete the former data before the restored"
                " data has been checked",
            ),
            Remedy(
                "{older}delete rm_former_data, and set it once restore {number} is done",
                edit=Edit("etcd_restore.rm_former_data", EditKind.DELETE),
                older=older if last else "",
                number=number,
            ),
        )
    anew = Remedy(
        "set number: {number} to begin with another member",
        edit=Edit("etcd_restore.number", number + 1),
        number=number + 1,
    )
    # Refuse to continue if the seed is lost, because the restored data may exist only on its
    # machine.
    for instance in plan.cluster.instances:
        if instance.lost and plan.previous.instance(instance.name).restore.prepared == number:
            yield Message.refusal(
                plan.place,
                Coded(
                    "restore-seed-lost",
                    "{etcd_restore}: restore {number} began on {name}, which is lost",
                    number=number,
                    name=instance.name,
                ),
                anew,
            )
    # Refuse to change the seed of a begun restore. The first seed may have switched to the restored
    # data, and would go on serving it beside the new seed.
    if (seed := restore.begun_at) and wanted.survivor not in {"", seed}:
        yield Message.refusal(
            plan.place,
            Coded(
                "restore-seed-changed",
                "{etcd_restore}: restore {number} began on {seed}, not on {survivor}",
                number=number,
                seed=seed,
                survivor=wanted.survivor,
            ),
            anew,
        )
    present = [instance.name for instance in plan.cluster.present]
    if wanted.survivor and wanted.survivor not in present:
        yield Message.refusal(
            plan.place,
            Coded(
                "restore-survivor-unavailable",
                "{etcd_restore}: {survivor} is lost or not in the {inventory}",
                survivor=wanted.survivor,
            ),
            by_hand(Action.DECIDE, f"choose one of {join_words(present)}"),
        )
    # etcd cannot demote a voter, so the update would fail after it has replaced the data.
    if any(each.name == wanted.survivor and each.learner for each in plan.cluster.present):
        yield Message.refusal(
            plan.place,
            Coded(
                "restore-survivor-is-learner",
                "{etcd_restore}: {survivor} is declared as a learner, but would be the first voter"
                " of the restored cluster",
                survivor=wanted.survivor,
            ),
            Remedy(
                "delete its {etcd_learner}",
                edit=Edit("etcd_learner", EditKind.DELETE, wanted.survivor),
            ),
        )


def _refuse_used_number(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an `etcd_restore` that would restore nothing, because its number was used.

    The number of the last restore may stay with the same source, or with `rm_former_data`.
    """
    wanted, last, source = (
        plan.cluster.settings.restore,
        plan.previous.restored,
        plan.previous.restored_from,
    )
    if wanted and not (
        wanted.number == last and (wanted.rm_former_data or wanted.source == source)
    ):
        yield Message.refusal(
            plan.place,
            Coded(
                "restore-number-used",
                "{etcd_restore}: restore {last} was done before, so nothing would be restored",
                last=last,
            ),
            Remedy(
                "set number: {number} for another restore, or delete {etcd_restore}",
                edit=Edit("etcd_restore.number", last + 1),
                number=last + 1,
            ),
        )


def refuse_unusable_snapshot(stack: StackPlan) -> Iterator[Message]:
    """Refuse a local snapshot that cannot be restored, before it is uploaded."""
    for name, file in stack.observed.snapshots.items():
        plan = stack.cluster(name)
        quota = plan.cluster.settings.quota_bytes
        if plan.restore and (fault := _fault(file, plan.restore.wanted, quota)):
            text = Coded(
                "snapshot-file-unusable", "{etcd_restore}: {problem}", problem=fault.problem
            )
            yield Message.refusal(plan.place, text, fault.fix)


def _fault(file: SnapshotFile, wanted: Restore, quota: int) -> MachineFinding | None:
    if not file.exists:
        return MachineFinding(
            Coded(
                "snapshot-file-missing",
                "{name} is neither latest, nor the name of a backup or an instance, nor a file",
                name=file.name,
            ),
            by_hand(Action.LOOK, Text("{etcd-cluster:backups} lists the backups")),
        )
    if not file.is_readable:
        fix = by_hand(Action.OTHER, "give your user access to it")
        return MachineFinding(
            Coded("snapshot-file-unreadable", "{path} cannot be read", path=file.path), fix
        )
    if file.is_encrypted:
        fix = by_hand(Action.OTHER, "add its passphrase or identity")
        text = Coded("snapshot-file-encrypted", "{name} is encrypted", name=file.name)
        return None if wanted.keys else MachineFinding(text, fix)
    if file.damage is not None:
        fix = by_hand(Action.OTHER, "copy it again, or set `from` to another snapshot")
        return MachineFinding(
            Coded(
                "snapshot-file-damaged",
                "{name} cannot be restored: {damage}",
                name=file.name,
                damage=file.damage,
            ),
            fix,
        )
    return find_quota_problem(file.name, file.size, quota)


def refuse_if_done_elsewhere(stack: StackPlan) -> Iterator[Message]:
    """Refuse to begin a restore on one node when others have done it: two clusters would serve."""
    for plan in stack.clusters:
        if not (plan.restore and plan.restore.wanted.done_on):
            continue
        wanted, seed = plan.restore.wanted, plan.restore.seed
        # A seed that did not answer needs no refusal, because its steps fail before any member
        # stops.
        if seed in stack.observed.not_restored:
            text = Coded(
                "restore-done-on-other-nodes",
                "{etcd_restore}: restore {number} is over on {done}, so it cannot begin with"
                " {seed}",
                number=wanted.number,
                done=join_words(wanted.done_on),
                seed=seed,
            )
            number = Edit("etcd_restore.number", wanted.last_on_nodes + 1)
            yield Message.refusal(
                plan.place, text, Remedy("set {number} to restore again", number=number)
            )
