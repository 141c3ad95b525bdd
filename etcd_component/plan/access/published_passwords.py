"""The refusal of a password that everybody knows, for a cluster whose data does not need it."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, parameter
from etcd_component.inventory.checks.cross_checks import PIGSTY_PASSWORD
from etcd_component.plan.access.unfilled_secrets import declared_passwords
from etcd_component.plan.types import ClusterPlan, Mode

_FIX = Text(
    "set another one, or delete it to have one generated. To take over a cluster that runs with it,"
    " set {etcd_adopt}"
)


def refuse_in_new_cluster(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a published password in a cluster that is created, and not restored or adopted."""
    if plan.mode is not Mode.CREATE or plan.restore or plan.cluster.settings.adopt:
        return
    for name, password in declared_passwords(plan.cluster).items():
        if password == PIGSTY_PASSWORD:
            text = Coded(
                "password-published", "{name} is Pigsty's published default", name=parameter(name)
            )
            yield Message.refusal(plan.place, text, by_hand(Action.OTHER, _FIX))
