"""The units on the nodes that a destroy would stop, or leave unable to start."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from etcd_component.observe.existing_etcd.hand_backs import facts_of
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.records.stack import StackRecord


def observe(previous: StackRecord, reachable: Collection[str]) -> Iterator[tuple[str, Facts]]:
    """Yield the name and facts of each reachable instance.

    The facts' `dependents` are reduced to the units that need etcd's unit.
    """
    asked = [previous.instances[name] for name in sorted(previous.instances) if name in reachable]
    answers = for_each(facts_of, asked)
    for instance, facts in zip(asked, answers, strict=True):
        if isinstance(facts, Facts):
            needing = tuple(each for each in facts.dependents if each.needs_the_unit)
            yield instance.name, replace(facts, dependents=needing)
