"""The refusal to cure a CA that is out of date only by this machine's clock."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.plan.pki import ca_renewal
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import StackPlan
from etcd_component.shared.values.times import utc


def valid_on_nodes(stack: StackPlan) -> Iterator[Problem]:
    """Refuse if most nodes accept the CA: its cure would restart them without Patroni's guards."""
    for plan in stack.clusters:
        pki, settings = plan.previous.pki, plan.cluster.settings
        times = [time for name, time in stack.observed.clocks.items() if name in plan.members]
        valid = [time for time in times if not ca_renewal.expired(pki, settings, time)]
        if plan.pki.expired_ca and 2 * len(valid) > len(times):
            text = Coded(
                "ca-expired-by-local-clock",
                "its CA is valid by the nodes' clocks ({on_nodes}), but this machine's ({here})"
                " would have it replaced",
                on_nodes=utc(valid[0]),
                here=utc(plan.now),
            )
            yield Problem(plan.place, text, by_hand(Action.SET_CLOCK, "set the wrong clock first"))
