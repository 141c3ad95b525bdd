"""The output `removed_access`, which records the users and roles that the stack has removed.

Pulumi saves a component's outputs before it deletes resources, so no removal precedes its record.
`state/decoding/cluster.py` reads it.
"""

from dataclasses import asdict
from typing import Any

import pulumi

from etcd_component.plan.types import ClusterPlan
from etcd_component.render.desired_state import cluster_document
from etcd_component.resources.engine.placeholders import mask_derived
from etcd_component.shared.access.removed import RemovedAccess


def output(plan: ClusterPlan) -> Any:
    """Return the value of the output. It is registered even if empty, as a saved plan needs it."""
    removals = plan.access.removals
    if removals.pending and pulumi.runtime.is_dry_run():
        # The time of the removal is that of the update, which a saved plan must not pin.
        return pulumi.UNKNOWN
    record = asdict(removals.finished | RemovedAccess.at(plan.now, removals.pending))
    return mask_derived(str(cluster_document(plan.cluster)), record)
