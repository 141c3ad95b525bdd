"""The refusal of an update that omits a recorded choice, if the default would do harm.

The model has the recorded values (`inventory.building.recorded_choices`), so a recovery passes with
a warning and changes none of them.
"""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text, aside, join, parameter
from etcd_component.etcd_api.auth import declared_name
from etcd_component.model import Backup, backup, defrag
from etcd_component.model.omission import Omission
from etcd_component.plan import recovery
from etcd_component.plan.settings import pruning
from etcd_component.plan.settings.plain_backups import recorded_settings
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.render.desired_state import backup_document
from etcd_component.text.words import join_words, some_of

_TIMER_USERS: Final = frozenset({backup.USER, defrag.USER})
_EMPTY: Final = Text("an empty mapping, {{}}")


def refuse_unless_recovery(stack: StackPlan) -> Iterator[Message]:
    """Refuse each omission, or only warn of it if the update may be a recovery."""
    # A refusal for one cluster would also end the recovery of another.
    passes = recovery.is_idle_component(stack) or any(
        recovery.may_be_recovery(stack, plan) for plan in stack.clusters
    )
    for plan in stack.clusters:
        if stack.run.may_update(plan.cluster.name):
            yield from _check_settings(plan, passes=passes)
            yield from _refuse_removal_of_all(plan)
    if stack.run.is_update and (monitor := stack.configuration.monitor):
        for each in monitor.omissions:
            yield _problem("the monitor", each.parameter, *_describe(each), passes=passes)


def _check_settings(plan: ClusterPlan, *, passes: bool) -> Iterator[Message]:
    settings = plan.cluster.settings
    for each in settings.omissions:
        kept = settings.backup
        is_whole = kept and each.parameter == "etcd_backup"
        reason, remedy = _describe_backup(kept) if kept and is_whole else _describe(each)
        lacking = _find_lacking(plan) if is_whole or each.parameter == "etcd_backup.targets" else []
        if lacking:
            reason += f", and the state lacks the keys of {join_words(lacking)}"
        yield _problem(plan.place, each.parameter, reason, remedy, passes=passes and not lacking)


def _find_lacking(plan: ClusterPlan) -> list[str]:
    """Return the recorded backup targets that the model could not take from the state."""
    kept = plan.cluster.settings.backup
    names = {each.name for each in kept.targets} if kept else set()
    return sorted(recorded_settings(plan.previous).get("targets", {}).keys() - names)


def _refuse_removal_of_all(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse to remove the clients, users or roles only because their parameter is unset.

    The state cannot stand in for these, and a removal is never part of a recovery.
    """
    declared = plan.previous.declared
    known = {*map(declared_name, declared.get("users", ())), *declared.get("roles", ())}
    removed = [each for each in plan.access.removed if each.name in known - _TIMER_USERS]
    omitted = {
        name: names
        for kind in ("client", "user", "role")
        if (name := f"etcd_{kind}s") in plan.cluster.settings.unset
        if (names := [each.name for each in removed if each.kind == kind])
    }
    for name, names in omitted.items():
        # A user or a client may need its roles, so they come back together.
        needed = dict.fromkeys((name, *omitted.keys() & {"etcd_roles"}))
        reverts = (Remedy("{edit}", edit=Edit(each, EditKind.REVERT)) for each in needed)
        remedy = Remedy(
            "set {reverts} as before; or, to remove all, set {name} to {empty}",
            reverts=join(" and ", reverts),
            name=parameter(name) if len(needed) > 1 else "it",
            empty=_EMPTY,
        )
        reason = f"its default would remove {some_of(names)}"
        yield _problem(plan.place, name, reason, remedy, passes=False)


def _problem(place: str, name: str, reason: str, remedy: Remedy, *, passes: bool) -> Message:
    text = Coded(
        "choice-omitted",
        "{name} is not set, and {reason}{outcome}",
        name=parameter(name),
        reason=reason,
        outcome=". This update keeps the recorded choice" if passes else "",
    )
    return Message.refusal(place, text, remedy, only_warns=passes)


def _describe(omission: Omission) -> tuple[str, Remedy]:
    name, is_known = omission.parameter, omission.recorded is not None
    remedy = Remedy(
        "set {recorded} as before; or, if you intend that, set {default}",
        recorded=Edit(name, omission.recorded if is_known else EditKind.REVERT),
        default=aside(Remedy("{edit}", edit=Edit(omission.default_of or name, omission.default))),
    )
    return f"its default would {omission.harm}", remedy


def _describe_backup(kept: Backup) -> tuple[str, Remedy]:
    before, after = backup_document(kept), backup_document(Backup())
    differing = [name for name in after if before[name] != after[name]]
    names = ["encryption" if name == "recipients" else name for name in differing]
    effects = [*pruning.describe(pruning.find(before, after))]
    if kept.is_encrypted:
        effects.append("new backups are no longer encrypted")
    remedy = Remedy(
        "give {name} its mapping again. Or set {etcd_backup:false}, which"
        " takes no more backups, and keeps all stored ones. Or set {etcd_backup:true} for the"
        " default settings{effects}{passphrase}",
        name=Edit("etcd_backup", EditKind.REVERT),
        effects=f": {', and '.join(effects)}" if effects else "",
        passphrase=". Keep the passphrase, which the stored backups need" if kept.key else "",
    )
    return f"the backups have other than the default settings ({join_words(names)})", remedy
