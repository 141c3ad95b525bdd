"""Advice for `retain_on_delete`, with which Pulumi shows a deletion but does not run it."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.plan.types import StackPlan
from etcd_component.text.words import join_words

STATE_ONLY = "removed from the state only (retain_on_delete)"


def advise_real_removal(subject: str = "it") -> Remedy:
    """Return the remedy that really removes a retained resource.

    It needs two updates, because Pulumi takes the option from the last update.
    """
    return Remedy(
        "To remove {subject} for real, {keep}, run {up} without retain_on_delete, and then remove"
        " {subject}",
        subject=subject,
        keep=Manual(Action.UNDO_EDIT, f"keep {subject} in the program"),
        up=UP,
    )


def warn_if_still_in_effect(stack: StackPlan) -> Iterator[Message]:
    """Warn of users, roles and services that Pulumi drops from the state but does not remove."""
    for plan in stack.clusters:
        declared = {each.name for each in plan.present}
        gone = tuple(f"{name}-" for name in plan.previous.instances.keys() - declared)
        names = [
            name
            for name in stack.previous.retained.get(plan.cluster.name, ())
            if name not in stack.run.commands and not name.startswith(gone)
        ]
        if names:
            are, stay, them = ("are", "STAY", "them") if names[1:] else ("is", "STAYS", "it")
            text = Coded(
                "retained-still-in-effect",
                "{names} {are} {removed}, and {stay} IN EFFECT.",
                names=join_words(names),
                are=are,
                removed=STATE_ONLY,
                stay=stay,
            )
            yield Message.warning(plan.place, text, advise_real_removal(them))
