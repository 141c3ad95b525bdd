"""Detection of adopted members that were handed back.

A hand-back is done on the nodes, so the state does not record it.
"""

from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, Facts
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import nodes


def observe(previous: StackRecord) -> dict[str, bool]:
    """Return whether each instance adopted from another tool was handed back.

    Instances whose nodes do not answer are left out.
    """
    asked = [
        each
        for each in previous.instances.values()
        if each.name in previous.cluster(each.cluster).adoption.from_other_tool and not each.lost
    ]
    answers = for_each(facts_of, asked)
    return {
        instance.name: (facts.stage, facts.owner, facts.data) == (NO_CONFIGURATION, "", "whole")
        for instance, facts in zip(asked, answers, strict=True)
        if isinstance(facts, Facts)
    }


def facts_of(instance: InstanceRecord) -> Facts | str | None:
    """Inspect a node with its recorded login. A text or None means that it was not inspected."""
    if login := instance.claimed_with:
        return nodes.inspect(instance.cluster, instance.data_dir, login)
    return None
