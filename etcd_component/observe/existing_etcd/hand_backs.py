"""Detection of adopted members that were returned (handed back) to the tool that installed them.

Users run a hand-back on the nodes, so the state does not record it, and the nodes must be asked.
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
    """Inspect a node with the login in the state, and return its facts.

    If the inspection fails, the reason is returned as a text. Without a login, the result is None.
    """
    if login := instance.claimed_with:
        return nodes.inspect(instance.cluster, instance.data_dir, login)
    return None
