"""The outputs `handovers` and `held_passwords`, which record the rotations of clients' credentials.

A component can register its outputs only once. So `Pki` records the rotations that an update begins
with, and the cluster records the rotations that the update leaves open.
`state/decoding/credential_rotations.py` reads both records.
"""

from dataclasses import asdict
from typing import Any

import pulumi

from etcd_component.plan.delivery.types import CredentialRotations, DeliveryPlan


def outputs(plan: DeliveryPlan, rotations: pulumi.Input[CredentialRotations]) -> dict[str, Any]:
    """Return the outputs by name; none if no client has `hosts` and no rotation ever began."""
    if not (plan.clients or plan.rotations.number):
        return {}
    if plan.hold and pulumi.runtime.is_dry_run():
        # A password that the preview does not know may turn out to be unchanged, and then needs no
        # rotation. So leave both outputs unknown, which keeps a saved plan valid either way.
        return dict.fromkeys(("handovers", "held_passwords"), pulumi.UNKNOWN)
    known = pulumi.Output.from_input(rotations)
    passwords = known.apply(lambda it: {each.client: [*each.passwords] for each in it.unfinished})
    return {
        "handovers": known.apply(_without_passwords),
        "held_passwords": pulumi.Output.secret(passwords),
    }


def _without_passwords(rotations: CredentialRotations) -> dict[str, Any]:
    unfinished = [
        {
            "client": each.client,
            "kind": each.kind,
            "keys": each.keys,
            "hold": {part: [*names] for part, names in asdict(each.hold).items()},
            "successors": [*each.successors],
        }
        for each in rotations.unfinished
    ]
    return {"number": rotations.number, "unfinished": unfinished}
