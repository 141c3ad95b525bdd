"""The outputs `handovers` and `held_passwords`, which `state/decoding/handovers.py` reads.

A component registers its outputs once. So Pki has the handovers that an update begins with, and the
cluster those that it leaves open.
"""

from dataclasses import asdict
from typing import Any

import pulumi

from etcd_component.plan.delivery.types import DeliveryPlan, Handovers


def outputs(plan: DeliveryPlan, handovers: pulumi.Input[Handovers]) -> dict[str, Any]:
    """Return the outputs by name; nothing for a cluster that has never had `hosts`."""
    if not (plan.clients or plan.handovers.number):
        return {}
    if plan.hold and pulumi.runtime.is_dry_run():
        # A password that a preview does not know may turn out to be the former one.
        return dict.fromkeys(("handovers", "held_passwords"), pulumi.UNKNOWN)
    known = pulumi.Output.from_input(handovers)
    passwords = known.apply(lambda it: {each.client: [*each.passwords] for each in it.unfinished})
    return {"handovers": known.apply(_public), "held_passwords": pulumi.Output.secret(passwords)}


def _public(handovers: Handovers) -> dict[str, Any]:
    unfinished = [
        {
            "client": each.client,
            "kind": each.kind,
            "keys": each.keys,
            "hold": {part: [*names] for part, names in asdict(each.hold).items()},
            "successors": [*each.successors],
        }
        for each in handovers.unfinished
    ]
    return {"number": handovers.number, "unfinished": unfinished}
