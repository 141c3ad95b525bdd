"""What the steps of the running update have done, from their outputs. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass

from etcd_component.model import Cluster, resource_names
from etcd_component.model.resource_names import Step
from etcd_component.shared.protocol.result import Result
from etcd_component.state import results
from etcd_component.state.last_update import LastUpdate


@dataclass(frozen=True, slots=True)
class RunResults:
    """The results of one update in one cluster."""

    joins: Mapping[str, Result]
    """By instance, like `rollouts`; only those that ran in this update."""
    rollouts: Mapping[str, Result]
    restores: tuple[tuple[str, Result], ...]
    """Instance and result of each switch to restored data, also in earlier updates."""


def read(previous: LastUpdate, cluster: Cluster, outputs: Mapping[str, str | None]) -> RunResults:
    """`outputs` are those of the cluster's Commands after the update, by logical name."""

    def new(step: Step) -> dict[str, Result]:
        # A Command that failed or did not run has the result of an earlier update.
        return {
            each.name: result
            for each in cluster.instances
            if (
                result := results.decode(outputs.get(resource_names.of_step(each.name, step)) or "")
            )
            and result != previous.result(each.name, step)
        }

    steps: tuple[Step, ...] = ("restore-switch", "restore-reset")
    switches = {step: new(step) for step in steps}
    restores = (
        (each.name, result)
        for each in cluster.present
        for step, by_instance in switches.items()
        for result in (by_instance.get(each.name), previous.result(each.name, step))
        if result
    )
    return RunResults(new("member"), new("rollout"), tuple(restores))
