"""The steps that move members whose machines have new addresses.

The steps stay in the state afterwards, and do nothing on a node whose move is finished.
"""

from collections.abc import Mapping, Sequence

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance


def register(
    context: ClusterContext, instances: Mapping[str, Instance], after: Sequence[pulumi.Resource]
) -> list[pulumi.Resource]:
    """Start all moved members, and then let one after another announce its new peer URL."""
    models = [each.instance for each in context.plan.present if each.move]
    peers = ("--peers", ",".join(f"{each.name}={each.peer_url}" for each in models))
    version = ("--version", context.cluster.settings.version)
    moved = [instances[each.name] for each in models if each.name in instances]
    done: list[pulumi.Resource] = []
    for instance in moved:
        steps = instance.steps
        opts = ordering.after(after, steps.depending_on(instance.installed))
        done.append(steps.run("move-start", version, peers, *steps.move, opts=opts))
    for steps, started in zip([each.steps for each in moved], list(done), strict=True):
        opts = ordering.after(done, steps.depending_on([started]))
        done.append(steps.run("move", peers, *steps.move, stdin=context.root.logins, opts=opts))
    return done
