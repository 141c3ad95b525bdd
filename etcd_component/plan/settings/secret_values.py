"""The refusal of a secret where the state and previews would show it in plain text."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.plan import recovery
from etcd_component.plan.types import StackPlan


def refuse_exposed(stack: StackPlan) -> Iterator[Message]:
    """Refuse each secret that would become visible. A recovery only gets a warning."""
    if not stack.run.is_update:
        return
    is_warning = recovery.may_be_exempt(stack)
    for place in stack.configuration.exposed_places:
        if is_warning:
            text = Coded(
                "secret-exposed-in-recovery",
                "it is a secret, but this recovery writes it to the state in plain text",
            )
            fix: str = "if it is confidential, replace it afterwards"
        else:
            text = Coded(
                "secret-exposed",
                "it is a secret, but the state and previews would show it in plain text, because"
                " only passwords and private keys stay encrypted",
            )
            fix = Text("use a value that is not confidential, and {how}", how=_how_to_unmark(place))
        yield Message.refusal(place, text, by_hand(Action.OTHER, fix), only_warns=is_warning)


def _how_to_unmark(place: str) -> str:
    return either(
        Text(
            "set it with {pulumi:config set --plaintext {flag}'{place}'}",
            flag="--path " if "." in place or "[" in place else "",
            place=place,
        ),
        "pass it through `Output.unsecret`",
    )
