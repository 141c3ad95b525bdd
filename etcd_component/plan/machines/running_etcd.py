"""The warning about a running etcd whose ports or data directory a new cluster would need."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Command, Remedy
from etcd_component.plan.types import StackPlan


def warn_if_in_the_way(stack: StackPlan) -> Iterator[Message]:
    """Warn of a running etcd that is in the way of a new cluster, and point to its adoption."""
    for plan in stack.clusters:
        present = plan.cluster.present
        occupied = [each.node.address for each in present if each.name in stack.observed.other_etcd]
        if not occupied:
            continue
        text = Coded(
            "other-etcd-running",
            "etcd already runs on {addresses}, with ports or data that a new cluster cannot share",
            addresses=", ".join(occupied),
        )
        hosts = " ".join(each.node.login.host for each in present)
        remedy = Remedy(
            "leave it running, and run {inspect}, which changes nothing. It prints the {inventory}"
            " to use: with {etcd_adopt} if that cluster can be adopted, else of a new cluster"
            " beside it (see `etcd-cluster help move-patroni`)",
            inspect=Command(f"etcd-cluster inspect {hosts}"),
        )
        yield Message.warning(plan.place, text, remedy, afterwards="")
