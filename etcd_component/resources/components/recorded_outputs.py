"""The outputs that `EtcdCluster` stores in the state, for the next update and the command line."""

from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.model import resource_names
from etcd_component.plan.access.types import DisconnectPlan
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine.placeholders import mask, mask_derived
from etcd_component.resources.steps import removed_access_record, rotation_record
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.state import formats


def recorded_outputs(children: ClusterResources, *, protect: bool, retain: bool) -> dict[str, Any]:
    """Return the values to store that no child records, such as the key that decrypts backups."""
    model, plan = children.model, children.plan
    key = model.settings.backup.key if model.settings.backup else None
    outputs = {
        "format": formats.CURRENT,
        "endpoints": mask(children.endpoints),
        "desired": children.desired.apply(lambda known: mask_derived(str(known), known)),
        **rotation_record.outputs(plan.delivery, children.deliveries.left),
        "removed_access": removed_access_record.output(plan),
        "backup_key": key and pulumi.Output.secret(mask([key.recipient, key.identity])),
        "options": _options(plan, protect=protect, retain=retain),
    }
    if plan.disconnects != DisconnectPlan():
        outputs["disconnects"] = children.disconnects
    if not (model.settings.backup or model.settings.backup_is_default):
        outputs["declines_backups"] = True
    if model.terms is Terms.ARGUMENTS:
        outputs["terms"] = model.terms.value
    return outputs


def _options(plan: ClusterPlan, *, protect: bool, retain: bool) -> dict[str, list[str]]:
    """Return the names of the resources with `protect` and with `retainOnDelete`.

    `state.reading` reads these lists.
    """
    model = plan.cluster
    lost = [each.name for each in model.instances if each.lost]
    retained = [model.name, *lost] if retain else lost
    guarded = [model.name] if protect else []
    if plan.settings.blocks_destroy:
        guarded.append(resource_names.safeguard(model.name))
    if model.settings.safeguard:
        guarded += (resource_names.of_step(each.name, "member") for each in model.present)
    return {"protect": guarded, "retainOnDelete": retained}
