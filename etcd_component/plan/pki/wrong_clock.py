"""The refusal to replace a CA that is out of date only by this machine's clock."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.plan.pki import ca_renewal
from etcd_component.plan.types import StackPlan
from etcd_component.shared.values.times import format_utc


def refuse_if_valid_on_nodes(stack: StackPlan) -> Iterator[Message]:
    """Refuse to replace a CA that is valid by the clocks of most nodes.

    The replacement would restart the members without the guards that protect Patroni.
    """
    for plan in stack.clusters:
        pki, settings = plan.previous.pki, plan.cluster.settings
        times = [time for name, time in stack.observed.clocks.items() if name in plan.members]
        valid = [time for time in times if not ca_renewal.find_expired(pki, settings, time)]
        if plan.pki.expired_ca and 2 * len(valid) > len(times):
            text = Coded(
                "ca-expired-by-local-clock",
                "its CA is valid by the nodes' clocks ({on_nodes}), but this machine's ({here})"
                " would have it replaced",
                on_nodes=format_utc(valid[0]),
                here=format_utc(plan.now),
            )
            yield Message.refusal(
                plan.place, text, by_hand(Action.SET_CLOCK, "set the wrong clock first")
            )
