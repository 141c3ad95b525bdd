"""What the first update after a migration from release 0.1 must not remove. Pure.

Pulumi deletes with the scripts in the state, and a converted one has none yet.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Monitor, resource_names
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.plan import access
from etcd_component.render.desired_state import cluster_document
from etcd_component.state import machines
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.release_0_1 import is_pending


def pending(previous: LastUpdate) -> list[str]:
    """The clusters that were converted, and whose first update has not finished."""
    recorded = {instance.cluster for instance in previous.instances.values()}
    return [name for name in sorted(recorded) if is_pending(previous, name)]


def refusals(
    previous: LastUpdate, clusters: Sequence[Cluster], monitor: Monitor | None, *, whole_stack: bool
) -> Iterator[ConfigurationError]:
    """An error if something is removed. Unless `whole_stack`, the monitor may be elsewhere."""
    declared = {cluster.name: cluster for cluster in clusters}
    names = pending(previous)
    removed = [text for name in names for text in _removed(previous, name, declared.get(name))]
    if names and whole_stack:
        removed += _removed_monitors(previous, monitor)
    if removed:
        yield ConfigurationError(
            "the first update after the migration from release 0.1",
            f"it cannot remove {join_words(removed)}",
            Text("restore the {inventory}, run `pulumi up`, then repeat this edit"),
        )


def _removed(previous: LastUpdate, name: str, cluster: Cluster | None) -> Iterator[str]:
    if cluster is None:
        yield f"cluster {name}"
        return
    declared = {instance.name for instance in cluster.instances}
    yield from (each.name for each in previous.installed(name) if each.name not in declared)
    before, after = access.recorded(previous, cluster), cluster_document(cluster)
    for kind in ("role", "user"):
        gone = before.get(f"{kind}s", {}).keys() - after[f"{kind}s"].keys()
        yield from (f"{kind} {each}" for each in sorted(gone))


def _removed_monitors(previous: LastUpdate, monitor: Monitor | None) -> Iterator[str]:
    current = resource_names.monitor_on(monitor.node.address) if monitor else ""
    for owner, recorded in machines.monitors(previous).items():
        if owner != current and not recorded.is_lost:
            yield f"the monitor on {resource_names.address_of_monitor(owner)}"
