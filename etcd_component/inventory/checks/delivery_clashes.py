"""Finds clients whose files or systemd unit would clash with another client or a member.

An update copies each client's files to the servers in its `hosts` (the delivery). On a shared
machine, these paths must not overlap with the paths of another client or of an etcd member, and the
client's unit must not be etcd's.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from etcd_component.model import Cluster, ConfigurationError, Delivery, Node
from etcd_component.model.delivery import usual_directory
from etcd_component.shared.machine.paths import CONFIGURATIONS, overlap


@dataclass(frozen=True, slots=True)
class Clash:
    """A reason not to deliver a client's files to one server."""

    client: str
    server: Node
    problem: str
    fix: str


def errors(cluster: Cluster, others: Iterable[Cluster], location: str) -> list[ConfigurationError]:
    """Return the first clash of each client as an error.

    `location` is where the configuration defines the cluster's clients.
    """
    first: dict[str, Clash] = {}
    for clash in find(cluster, others):
        first.setdefault(clash.client, clash)
    return [
        ConfigurationError(f"{location}.{name}", each.problem, each.fix)
        for name, each in first.items()
    ]


def find(cluster: Cluster, others: Iterable[Cluster]) -> Iterator[Clash]:
    """Yield the clashes of a cluster's clients among each other and with other clusters."""
    clusters = [cluster, *(each for each in others if each.name != cluster.name)]
    # Skip a client whose `hosts` have unknown Outputs, because its servers are only assumed.
    known = [
        (each.name, name, delivery)
        for each in clusters
        for name, delivery in each.settings.deliveries.items()
        if delivery.is_complete
    ]
    tenants: dict[object, list[int]] = {}
    for index, (_, _, delivery) in enumerate(known):
        for key in (key for server in delivery.servers for key in server.machine_keys):
            tenants.setdefault(key, []).append(index)
    for index, (owner, name, delivery) in enumerate(known):
        for server in delivery.servers if owner == cluster.name else ():
            yield from _clashes_with_members(name, delivery, server, clusters)
            for other in sorted(
                {at for key in server.machine_keys for at in tenants[key]} - {index}
            ):
                of, rival, theirs = known[other]
                whose = f"the client {rival}" + (f" of the cluster {of}" if of != owner else "")
                yield from _overlaps(name, delivery, server, _paths(rival, theirs).values(), whose)


def _paths(client: str, delivery: Delivery) -> dict[str, str]:
    paths = {"directory": delivery.directory or usual_directory(client), "config": delivery.config}
    return {field: path for field, path in paths.items() if path}


def _clashes_with_members(
    client: str, delivery: Delivery, server: Node, clusters: Sequence[Cluster]
) -> Iterator[Clash]:
    for cluster in clusters:
        for member in (each for each in cluster.present if each.node.shares_machine_with(server)):
            paths = member.data_dir, str(CONFIGURATIONS / cluster.name)
            yield from _overlaps(client, delivery, server, paths, f"the member {member.name}")
            if delivery.unit == cluster.unit:
                problem = f"on {server.address}, its unit is that of the member {member.name}"
                yield Clash(client, server, problem, "name the unit of the client's own program")


def _overlaps(
    client: str, delivery: Delivery, server: Node, taken: Iterable[str], whose: str
) -> Iterator[Clash]:
    for other in taken:
        for field, path in _paths(client, delivery).items():
            if overlap(path, other):
                how = "is also used by" if path == other else f"overlaps with {other} of"
                problem = f"on {server.address}, its {field} {path} {how} {whose}"
                yield Clash(client, server, problem, f"set another {field}, or correct its hosts")
