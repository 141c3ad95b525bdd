"""The services that an update installs, changes or removes on a node.

A service is an optional part of a node, such as the backup timer or the exporter.
"""

from etcd_component.model import Cluster, Instance
from etcd_component.plan.settings.types import Switch
from etcd_component.render.services import renderer
from etcd_component.shared.machine.node_services import SERVICES, NodeService
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.state.records.instance import InstanceRecord


def build_plan(applied: InstanceRecord, cluster: Cluster, instance: Instance) -> dict[str, Switch]:
    """Return the changes to a node's services, by name.

    Only services with an `announcement`, which is their wording in the preview, are included.
    """
    announced = (each for each in SERVICES if each.announcement)
    switches = {each.name: _switch(each, applied, cluster, instance) for each in announced}
    return {name: switch for name, switch in switches.items() if switch}


def _switch(
    service: NodeService, applied: InstanceRecord, cluster: Cluster, instance: Instance
) -> Switch | None:
    module, before = renderer(service), applied.services.get(service.name)
    is_due = module.is_due(cluster, instance)
    if before is None or not is_due:
        return Switch.between(before is not None, is_due)
    given = module.step_input(cluster, instance)
    if given.stdin is None or given.needs:
        return None  # The plan lacks the secrets in this input, so report no change.
    return None if before == split_sections(given.stdin()) else Switch.RECONFIGURE
