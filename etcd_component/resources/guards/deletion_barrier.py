"""The guard that deletes members and clusters only after their possible replacements are ready."""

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


def require_finished(run: EngineRun, plan: ClusterPlan, steps: Sequence[pulumi.Resource]) -> None:
    """Prevent the deletion of members and of other clusters if one of `steps` was left out.

    `--target` and `--exclude` leave out steps without an error. This guard then fails the program,
    after which the engine deletes nothing. `failed_steps` covers the steps that fail.
    """
    previous, cluster = run.previous, plan.cluster
    # After a failed update that changed a cluster's parent, the state has the cluster's name twice,
    # and Pulumi deletes one copy. So count the names instead of using a set.
    recorded = Counter(
        each.name for each in previous.resources if each.kind == resource_types.CLUSTER
    )

    def deletes() -> bool:
        gone = plan.deletes_instances or recorded - Counter(run.state(Declarations).names)
        return bool(not previous.available or gone)

    def check(unfinished: Sequence[pulumi.Resource]) -> None:
        # Call `deletes` again, because the program has registered its other clusters by now.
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
        ordering.find_unfinished(steps).apply(check)
