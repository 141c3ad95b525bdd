"""The refusal of a secret where the state and previews would show it in plain text."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.plan.types import StackPlan


def refuse_exposed(stack: StackPlan) -> Iterator[Message]:
    """Refuse each secret that would become visible."""
    if not stack.run.is_update:
        return
    for place in stack.configuration.exposed_places:
        text = Coded(
            "secret-exposed",
            "it is a secret, but the state and previews would show it in plain text, because"
            " only passwords, private keys and access keys stay encrypted",
        )
        fix = Text(
            "{undo}use a value that is not confidential, and {how}",
            undo="undo that edit, or " if stack.previous.instances else "",
            how=_how_to_unmark(place),
        )
        yield Message.refusal(place, text, by_hand(Action.OTHER, fix))


def _how_to_unmark(place: str) -> str:
    return either(
        Text(
            "set it with {pulumi:config set --plaintext {flag}'{place}'}",
            flag="--path " if "." in place or "[" in place else "",
            place=place,
        ),
        "pass it through `Output.unsecret`",
    )
