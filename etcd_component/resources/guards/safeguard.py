"""The resource `Safeguard`, whose option `protect` makes the engine refuse to delete a cluster."""

from collections.abc import Sequence
from typing import Final

import pulumi

from etcd_component.model import resource_names, resource_types
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import run

_NOTICES: Final = frozenset({resource_types.DATA_DIRECTORY, resource_types.FINAL_SNAPSHOT})
"""The resources that only show their names in the preview of a destroy.

`Safeguard` must not depend on them, because an edit renames them by an alias. If `--target` renames
a dependency of an untargeted resource, the engine writes a state that has that dependency twice.
"""


def collect(descendants: list[pulumi.Resource]) -> pulumi.ResourceOptions:
    """Return options that append a component and each resource below it to `descendants`."""

    def append(args: pulumi.ResourceTransformationArgs) -> None:
        # The steps depend on the transport's mark, which a switch of the transport adds or drops.
        if args.type_ not in {*_NOTICES, resource_types.TRANSPORT}:
            descendants.append(args.resource)

    return pulumi.ResourceOptions(transformations=[append])


def register(
    parent: pulumi.Resource,
    plan: ClusterPlan,
    finished: pulumi.Resource,
    descendants: Sequence[pulumi.Resource],
) -> None:
    """Register the resource, which is protected if the plan blocks a destroy.

    `finished` waits for all steps, and `descendants` are the cluster's other resources. A failed
    create or adoption never reaches this resource, and so can still be destroyed.
    """
    needed: pulumi.Input[Sequence[pulumi.Resource]] = [finished]
    if plan.settings.lifts_default_safeguard and run.current().invoked.line.is_whole_update:
        # Wait for no step, because a dead machine or a lost quorum may fail one in every update.
        needed = []
    elif plan.settings.blocks_destroy or plan.settings.lifts_default_safeguard:
        # A refused destroy still deletes each resource that no protected resource depends on. With
        # `--target`, the engine fails if a resource is registered before a recorded dependency.
        needed = sdk.by_urn([finished, *descendants])
    opts = pulumi.ResourceOptions(
        parent=parent, protect=plan.settings.blocks_destroy, depends_on=needed
    )
    name = resource_names.safeguard(plan.cluster.name)
    pulumi.ComponentResource(resource_types.SAFEGUARD, name, None, opts)
