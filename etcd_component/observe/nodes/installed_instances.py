"""Asks a machine which instance it holds, if the state and the declaration disagree about that.

Either may be wrong: a number was mistyped, or a state from before a replacement was imported.
"""

from collections.abc import Mapping

from etcd_component.model import Instance
from etcd_component.plan.members import removals
from etcd_component.plan.observations import Occupants
from etcd_component.plan.types import StackPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import nodes


def observe(plan: StackPlan) -> Occupants:
    """Return the name of the instance that each contested machine holds, by cluster and address.

    A machine is contested if a new instance is declared at the address of a member in the state.
    Usually there is no such machine.
    """

    def occupant(instance: Instance) -> str:
        if not (owner := plan.previous.cluster(instance.cluster).owner):
            return ""
        facts = nodes.inspect(instance.cluster, instance.data_dir, instance.node.login)
        return facts.instance if isinstance(facts, Facts) and facts.owner == owner else ""

    asked = removals.find_contested(plan)
    return {
        (instance.cluster, instance.node.address): name
        for instance, name in zip(asked, for_each(occupant, asked), strict=True)
        if name
    }


def from_facts(previous: StackRecord, facts: Mapping[str, Facts]) -> Occupants:
    """Return the instance that each recorded machine holds, from `facts` by instance name."""
    return {
        (each.cluster, each.address): facts[name].instance
        for name, each in previous.instances.items()
        if name in facts and facts[name].owner == previous.cluster(each.cluster).owner
    }
