"""Which adopted members were handed back. That is done on the nodes, so the state lacks it."""

from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, Facts
from etcd_component.state import adoption, machines
from etcd_component.state.last_update import LastUpdate, RecordedInstance
from etcd_component.status import nodes


def observed(previous: LastUpdate) -> dict[str, bool]:
    """Whether it was, for each instance that has a former unit and whose node answers."""
    asked = [
        each
        for each in previous.instances.values()
        if each.name in adoption.from_other_tool(previous, each.cluster) and not each.lost
    ]
    answers = for_each(lambda instance: facts_of(previous, instance), asked)
    return {
        instance.name: (facts.stage, facts.owner, facts.data) == (NO_CONFIGURATION, "", "whole")
        for instance, facts in zip(asked, answers, strict=True)
        if isinstance(facts, Facts)
    }


def facts_of(previous: LastUpdate, instance: RecordedInstance) -> Facts | str | None:
    """Ask a node with its recorded login. A text or None means that it was not inspected."""
    if login := machines.claimed_with(previous, instance.name):
        return nodes.inspect(instance.cluster, instance.data_dir, login)
    return None
