"""The units on the nodes that a destroy would stop, or leave unable to start."""

from collections.abc import Collection

from etcd_component.agent.decide.facts import Facts
from etcd_component.agent.system.parallel import for_each
from etcd_component.observe.hand_backs import facts_of
from etcd_component.state.last_update import LastUpdate


def warnings(previous: LastUpdate, reachable: Collection[str]) -> list[str]:
    """A line for each such unit on the nodes of these instances."""
    asked = [each for each in previous.instances.values() if each.name in reachable]
    answers = for_each(lambda instance: facts_of(previous, instance), asked)
    return [
        f"warning: {instance.name}: {dependent}."
        for instance, facts in zip(asked, answers, strict=True)
        if isinstance(facts, Facts)
        for dependent in facts.dependents
        if dependent.needs_the_unit
    ]
