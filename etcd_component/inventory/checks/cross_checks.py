"""Checks that compare instances and clusters with each other, and warnings about settings."""

import itertools
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from etcd_component.advice.text import Text, either, parameter
from etcd_component.etcd_api import minors
from etcd_component.inventory.building.builder import NO_SEQ, ClusterBuilder, InstanceBuilder
from etcd_component.inventory.building.monitor import MonitorBuilder
from etcd_component.inventory.building.options import known_keys
from etcd_component.inventory.checks import client_advice, option_advice
from etcd_component.inventory.reading import limits
from etcd_component.inventory.values.quantities import nanoseconds
from etcd_component.model import Cluster, Node, quorum
from etcd_component.model.errors import ConfigurationError, Diagnostics
from etcd_component.shared.machine.paths import overlap
from etcd_component.shared.values.parsing import without_port

_METRICS_URLS: Final = "listen-metrics-urls"
_ALL_ADDRESSES: Final = frozenset({"", "0.0.0.0", "[::]"})  # noqa: S104
PIGSTY_PASSWORD: Final = "Etcd.Root"  # noqa: S105 - published, which is the point
MANY_VOTERS: Final = 7
RECOMMENDED_QUOTA: Final = 8 * 1024**3
"""The maximum that etcd's documentation suggests, in bytes."""


def check_names(clusters: Iterable[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Check that the names of clusters are unique, and differ from the names of instances."""
    ordered = sorted(clusters, key=lambda cluster: cluster.group.location)
    instances = {each.instance.name: each for cluster in ordered for each in cluster.instances}
    by_name: dict[str, ClusterBuilder] = {}
    for cluster in ordered:
        name, location = cluster.name, f"{cluster.group.location}.vars.etcd_cluster"
        if (first := by_name.setdefault(name, cluster)) is not cluster:
            problem = f"the cluster at {first.group.location} is named {name} too"
            fix = "give each cluster a unique name, or list all hosts of one cluster in one group"
            diagnostics.error(location, problem, fix)
        elif name in instances:
            problem = f"the instance at {instances[name].location} is named {name} too"
            diagnostics.error(location, problem, "choose a name that does not end in a number")


def check_instances(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    """Check that numbers and addresses are unique in a cluster, and ports on an instance."""
    by_seq: dict[int, InstanceBuilder] = {}
    by_address: dict[str, InstanceBuilder] = {}
    used = {builder.instance.seq for builder in cluster.instances}
    free_seq = next(seq for seq in itertools.count(1) if seq not in used)
    for builder in sorted(cluster.instances, key=lambda builder: builder.location):
        instance = builder.instance
        first = by_seq.setdefault(instance.seq, builder)
        if first is not builder and instance.seq != NO_SEQ:
            diagnostics.error(
                f"{builder.location}.etcd_seq",
                f"{first.instance.node.address} has the number {instance.seq} too",
                f"use a unique number, such as {free_seq}",
            )
        if (first := by_address.setdefault(instance.node.address, builder)) is not builder:
            diagnostics.error(
                builder.location,
                f"{first.location} has the same address",
                "keep only one of them",
            )
        _check_ports(builder, diagnostics)


def _check_ports(builder: InstanceBuilder, diagnostics: Diagnostics) -> None:
    instance = builder.instance
    if instance.client_port == instance.peer_port:
        diagnostics.error(
            f"{builder.location}.etcd_peer_port",
            Text(
                "{etcd_port} and {etcd_peer_port} are both {peer_port}",
                peer_port=instance.peer_port,
            ),
            "use two ports, such as 2379 and 2380",
        )
    if instance.exporter_port in {instance.client_port, instance.peer_port}:
        diagnostics.error(
            f"{builder.location}.etcd_exporter_port",
            f"etcd itself uses port {instance.exporter_port}",
            "use another port, such as 2381, or 0 for none",
        )


def check_members(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    """Check that members can reach each other, at least one votes, and learners are few enough."""
    instances = [builder.instance for builder in cluster.instances]
    for builder in cluster.instances:
        if len(instances) > 1 and _is_loopback(builder.instance.node.address):
            diagnostics.error(
                builder.location,
                "other members cannot reach a loopback address",
                "write the address that the other members connect to",
            )
    if instances and not cluster.cluster().voters:
        diagnostics.error(cluster.group.location, *_explain_no_voter(cluster.cluster()))
    learners = [instance for instance in instances if instance.learner and not instance.lost]
    allowed = int(cluster.settings.options.get("max-learners", 1))
    if len(learners) > allowed:
        minor = cluster.settings.minor
        fix = "promote the learners one after the other"
        if "max-learners" in known_keys(minors.record_or_newest(minor).name):
            fix += ", or set " + either(
                f"etcd_options: {{max-learners: {len(learners)}}}",
                parameter("etcd_options", {"max-learners": len(learners)}),
            )
        problem = f"{len(learners)} learners; etcd {minor} allows {allowed}"
        diagnostics.error(cluster.group.location, problem, fix)


def _explain_no_voter(cluster: Cluster) -> tuple[str, str]:
    """Return the problem and the fix for a cluster without a voter.

    A learner cannot be promoted without a quorum, so a cluster with lost voters needs a restore.
    """
    if all(instance.learner for instance in cluster.instances) and cluster.present:
        problem = "the cluster has no voter: all instances are learners"
        return problem, Text("remove {etcd_learner} from at least one")
    restore = Text(
        "add a new {host} with a new {etcd_seq}, and set {etcd_restore} to a backup"
        " (see `etcd-cluster help restore/all-machines-are-gone`)"
    )
    if cluster.present:
        restore = Text(
            "remove {etcd_learner} from {name}, and set {etcd_restore} to it or to a backup",
            name=cluster.present[0].name,
        )
    return (
        Text("the cluster has no voter: each is marked {etcd_lost}, so none can remove the others"),
        Text("if a machine comes back, delete its {etcd_lost}; otherwise ") + restore,
    )


def _is_loopback(address: str) -> bool:
    return address in {"::1", "localhost"} or address.startswith("127.")


def check_machines(builders: Iterable[InstanceBuilder], diagnostics: Diagnostics) -> None:
    """Check that instances on one machine have different clusters, ports and data directories."""
    ordered = sorted(
        (builder for builder in builders if not builder.instance.lost),
        key=lambda builder: builder.location,
    )
    machines: dict[object, list[InstanceBuilder]] = {}
    for second in ordered:
        node, before = second.instance.node, len(diagnostics.errors)
        shared = [machines.setdefault(key, []) for key in node.machine_keys]
        for first in {id(each): each for earlier in shared for each in earlier}.values():
            _check_neighbours(first, second, diagnostics)
            if len(diagnostics.errors) > before:
                break
        if any(len(earlier) == limits.MAX_NEIGHBOURS for earlier in shared):
            diagnostics.errors.append(limits.too_many_neighbours(second.location))
            return
        for earlier in shared:
            earlier.append(second)


def check_metrics_ports(
    clusters: Sequence[ClusterBuilder], monitor: MonitorBuilder | None, diagnostics: Diagnostics
) -> None:
    """Check that nothing else listens where `listen-metrics-urls` makes a member listen."""
    listeners: dict[tuple[object, int], list[tuple[str, str]]] = {}
    """Address and owner, by machine and port."""

    def add(node: Node, host: str, port: int, owner: str) -> None:
        for key in node.machine_keys:
            listeners.setdefault((key, port), []).append((host, owner))

    members = [(each, member) for each in clusters for member in each.cluster().present]
    for _, member in members:
        for name, port in member.ports.items():
            hosts = {
                "etcd_port": member.client_listen_hosts,
                "etcd_peer_port": (member.listen_host,),
            }.get(name, (member.node.listen_host,))
            for host in hosts:
                add(member.node, host, port, parameter(name) + f" of {member.name}")
    if monitor:
        model = monitor.monitor
        add(model.node, without_port(model.listen), model.port, "the monitor")
        add(model.node, "127.0.0.1", model.alerts_port, "the monitor's vmalert")
    for cluster, member in members:
        urls = cluster.settings.options.get(_METRICS_URLS, "").replace("localhost", "127.0.0.1")
        for host, digits in re.findall(r"https?://([^/,]*):([0-9]{1,5})\b", urls):
            port = int(digits)
            known = (listeners.get((key, port), ()) for key in member.node.machine_keys)
            for other, owner in itertools.chain(*known):
                if host == other or not _ALL_ADDRESSES.isdisjoint((host, other)):
                    diagnostics.error(
                        cluster.option_location(_METRICS_URLS),
                        Text("{owner} uses port {port} too", owner=owner, port=port),
                        "use another port for one of them",
                    )
                    break
            add(member.node, host, port, f"{_METRICS_URLS} of {member.name}")


def find_conflicts_between_loads(
    own: Sequence[Cluster], known: Iterable[Cluster]
) -> list[ConfigurationError]:
    """Return the conflicts between `own` and the clusters that the program loaded separately."""
    found = Diagnostics()
    others = [each for cluster in known if cluster not in own for each in cluster.instances]
    for pair in itertools.product(others, (each for cluster in own for each in cluster.instances)):
        for instance, other in (pair, pair[::-1]):
            if instance.cluster == other.name:
                problem = f"an instance of cluster {other.cluster} is named {other.name} too"
                found.error(other.name, problem, "choose a name that does not end in a number")
        first, second = pair
        if not (first.lost or second.lost) and _route(first.node) == _route(second.node):
            neighbour = InstanceBuilder(first.node.address, first, None)
            _check_neighbours(neighbour, InstanceBuilder(second.name, second, None), found)
    return [
        replace(each, location=each.location.replace(".etcd_", ": etcd_")) for each in found.errors
    ]


def _route(node: Node) -> tuple[object, ...]:
    """Return the SSH host, port and bastion that identify a machine.

    The address is not enough, because machines in two private networks may share one.
    """
    login, bastion = node.login, node.login.bastion
    return login.host or node.address, login.port, bastion and (bastion.host, bastion.port)


def _check_neighbours(
    first: InstanceBuilder, second: InstanceBuilder, diagnostics: Diagnostics
) -> None:
    """Report conflicts of two instances on one machine at the location of the second."""
    instance, other = second.instance, first.instance
    if instance.cluster == other.cluster:
        if instance.node.address != other.node.address:
            login = instance.node.login
            diagnostics.error(
                second.location,
                f"it has the same SSH host and port as {_describe(first)}"
                f" ({login.host} port {login.port}), but two members of a cluster cannot share a"
                " machine",
                Text("correct {ansible_host} or {ansible_port}"),
            )
        return
    for name, port in instance.ports.items():
        if port in other.ports.values():
            diagnostics.error(
                f"{second.location}.{name}",
                f"{_describe(first)} uses port {port} on the same machine",
                "use other ports for one of the clusters",
            )
    if overlap(instance.data_dir, other.data_dir):
        diagnostics.error(
            f"{second.location}.etcd_data",
            f"{instance.data_dir} overlaps with {other.data_dir}, the data directory of"
            f" {_describe(first)} on the same machine",
            "use separate directories",
        )


def _describe(builder: InstanceBuilder) -> str:
    return f"{builder.instance.name} at {builder.location}"


# --- warnings


def advice(builder: ClusterBuilder) -> Iterator[str]:
    """Yield warnings about the disadvantages of a cluster's valid settings."""
    cluster, settings = builder.cluster(), builder.settings
    voters = len(cluster.voters)
    tolerance = f"{cluster.fault_tolerance} failure{'s' if cluster.fault_tolerance != 1 else ''}"
    arithmetic = f"{voters} voters have a quorum of {cluster.quorum} and tolerate {tolerance}"
    if voters % 2 == 0:
        yield (
            f"{arithmetic}, as {voters - 1} with a quorum of {quorum(voters - 1)} do:"
            f" use {voters - 1} or {voters + 1}"
        )
    if voters > MANY_VOTERS:
        yield (
            f"{arithmetic}, but every write waits for {cluster.quorum} of them:"
            f" 5 tolerate 2 failures, {MANY_VOTERS} tolerate 3"
        )
    yield from option_advice.warnings(settings.options, builder.option_path)
    yield from client_advice.warnings(settings)
    if not nanoseconds(settings.compaction_retention):
        yield Text(
            "{etcd_compaction_retention} is 0, so etcd keeps all revisions and refuses writes"
            ' once they fill the quota. Set one such as "24h", unless a client compacts'
        )
    if settings.root_password == PIGSTY_PASSWORD:
        yield Text("{etcd_root_password} is Pigsty's published default; change it")
    if settings.quota_bytes > RECOMMENDED_QUOTA:
        yield (
            f"a quota of {settings.quota_bytes / 1024**3:g} GiB is more"
            " than the 8 GiB that etcd's documentation suggests"
        )
