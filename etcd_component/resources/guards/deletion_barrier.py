"""Members and clusters are deleted only after an update has finished what may replace them."""

from collections import Counter
from collections.abc import Sequence

import pulumi

from etcd_component.advice.text import Text
from etcd_component.model import resource_types
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import display


def only_after(run: EngineRun, plan: ClusterPlan, steps: Sequence[pulumi.Resource]) -> None:
    """Delete none of its members, and no other cluster, if one of these steps was left out.

    `--target` and `--exclude` do that without an error; `failed_steps` covers all errors. The
    engine deletes nothing if the program fails.
    """
    previous, cluster = run.previous, plan.cluster
    # After a failed update with another parent, the state has a name twice.
    recorded = Counter(
        each.name for each in previous.resources if each.kind == resource_types.CLUSTER
    )

    def deletes() -> bool:
        gone = plan.deletes_instances or recorded - Counter(run.state(Declarations).names)
        return bool(not previous.available or gone)

    def check(unfinished: Sequence[pulumi.Resource]) -> None:
        # Asked again now, when the program has registered its other clusters.
        if unfinished and not run.failed and deletes():
            raise display.run_error(
                Text(
                    "the update of cluster {name} is not finished, so no member leaves and nothing"
                    " is deleted. Fix: correct the other errors and run {pulumi:up} for the whole"
                    " stack",
                    name=cluster.name,
                )
            )

    if deletes():
        ordering.unfinished(steps).apply(check)
