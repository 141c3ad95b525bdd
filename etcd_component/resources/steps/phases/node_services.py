"""The phase that installs the services which need a running cluster, such as backups."""

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import services
from etcd_component.resources.steps.phases.members import ChangedMembers
from etcd_component.resources.steps.phases.nodes import PreparedNodes
from etcd_component.resources.steps.phases.users import RolesAndUsers
from etcd_component.shared.machine.node_services import Moment


def install_services(
    context: ClusterContext, nodes: PreparedNodes, members: ChangedMembers, users: RolesAndUsers
) -> list[pulumi.Resource]:
    """Install each service after the users or after the rollouts, as its `Moment` requires."""
    declared = users.declared
    prerequisites = {
        Moment.USERS: declared.done[-1:],
        Moment.ROLLOUT: [*members.rollouts, declared.enabled],
    }
    steps: list[pulumi.Resource] = []
    for model in context.cluster.present:
        instance = nodes.instances[model.name]
        for moment, after in prerequisites.items():
            opts = ordering.after(after, instance.service_options)
            steps += services.register(instance.steps, moment, opts, declared.desired_passwords)
    return steps
