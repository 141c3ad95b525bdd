"""The rotation of CAs: records the steps that are complete."""

from collections.abc import Sequence

import pulumi

from etcd_component.model import Cluster
from etcd_component.plan import ca_rotation
from etcd_component.resources import ordering
from etcd_component.resources.commands import persisted_value
from etcd_component.state.last_update import LastUpdate


def record(
    previous: LastUpdate,
    cluster: Cluster,
    *,
    certified: Sequence[pulumi.Resource],
    rolled_out: Sequence[pulumi.Resource],
    opts: pulumi.ResourceOptions,
) -> list[pulumi.Resource]:
    """Record the step that this run completes; `plan.ca_rotation` reads it before the next one.

    `certified` are done when all certificates are installed, `rolled_out` when every member runs
    with the trusted CAs.
    """
    steps = {
        ca_rotation.certified(cluster): [*certified, *rolled_out],
        ca_rotation.signs(cluster): certified,
        ca_rotation.trusted(cluster): rolled_out,
    }
    return [
        persisted_value(previous, name, "done", opts=ordering.after(after, opts))
        for name, after in steps.items()
        if name
    ]
