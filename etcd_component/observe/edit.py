"""The observations that a preview, an update and a preflight make before they check an edit."""

from dataclasses import replace

from etcd_component.observe.clients import client_servers, patroni
from etcd_component.observe.connections import sudo_settings
from etcd_component.observe.nodes import clocks, installed_instances, unreachable
from etcd_component.observe.restore import restore_file
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.types import StackPlan


def observe(plan: StackPlan, *, may_connect: bool = True) -> StackPlan:
    """Return the plan with the observations that the checks of `CheckStage.EDIT` read."""
    if may_connect:
        plan = sudo_settings.observe_servers(plan)
    seen = plan.observed
    if plan.run.can_check_restores:
        seen = replace(seen, snapshots=restore_file.observe(plan))
    if may_connect:
        seen = replace(
            seen, occupants=installed_instances.observe(plan), patroni=patroni.observe(plan)
        )
        seen = replace(seen, clocks=clocks.observe(plan), servers=client_servers.observe(plan))
        replacing = (each for each in plan.clusters if replaced_members(plan) & {*each.members})
        listed = {each.cluster.name: unreachable.listed_members(each) for each in replacing}
        seen = replace(seen, before_replacement=listed)
    return replace(plan, observed=seen)
