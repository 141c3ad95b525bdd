"""Pure functions that read from the steps' outputs what the running update has done."""

from collections.abc import Mapping
from dataclasses import dataclass

from etcd_component.model import Cluster, resource_names
from etcd_component.model.resource_names import Step
from etcd_component.shared.protocol.result import NOSPACE_ENDED, Result
from etcd_component.state import results
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class RunResults:
    """The results of one update in one cluster."""

    joins: Mapping[str, Result]
    """The results of the joins that ran in this update, by instance name."""
    rollouts: Mapping[str, Result]
    """The results of the rollouts that ran in this update, by instance name."""
    restores: tuple[tuple[str, Result], ...]
    """The instance and the result of each `restore-switch` and `restore-reset`.

    The results of earlier updates are included.
    """
    has_ended_nospace: bool
    """Whether a step of this update has disarmed the alarm NOSPACE."""


def read(
    previous: ClusterRecord, cluster: Cluster, outputs: Mapping[str, str | None]
) -> RunResults:
    """Return the results of this update in one cluster.

    `outputs` are the standard outputs of the cluster's Commands after the update, by logical name.
    """
    new_lines: list[str] = []

    def new(name: str, step: Step, former: Result) -> Result | None:
        # A Command that failed or did not run keeps the result of an earlier update, so ignore a
        # result that equals the recorded one.
        stdout = outputs.get(resource_names.of_step(name, step)) or ""
        result = results.decode(stdout)
        if result is None or result == former:
            return None
        new_lines.extend(stdout.splitlines())
        return result

    joins, rollouts = {}, {}
    restores: list[tuple[str, Result]] = []
    for instance in cluster.instances:
        name, former = instance.name, previous.instance(instance.name).reports
        if join := new(name, "member", former.join):
            joins[name] = join
        if rollout := new(name, "rollout", former.rollout):
            rollouts[name] = rollout
        if instance in cluster.present:
            switch = new(name, "restore-switch", former.switch)
            reset = new(name, "restore-reset", former.reset)
            restores += (
                (name, each) for each in (switch, former.switch, reset, former.reset) if each
            )
    return RunResults(joins, rollouts, tuple(restores), NOSPACE_ENDED in new_lines)
