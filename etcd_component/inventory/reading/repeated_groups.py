"""Finds the groups that only repeat the lines of a cluster, as `hosts: *members` does.

For Ansible such lines are the same hosts. Two clusters may share their lines too, but then each has
its own name and ports.
"""

from collections.abc import Collection
from typing import Any

from etcd_component.inventory.reading import limits, variables
from etcd_component.inventory.reading.group_graph import ALL, Graph, GraphNode
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.schema.parameters import PARAMETERS


def find(graph: Graph, numbered: Collection[GraphNode]) -> list[GraphNode]:
    """Return those of the groups with an `etcd_seq` that are no clusters. `graph` is closed."""
    repeating = []
    clusters_of: dict[str, list[GraphNode]] = {}
    for node in sorted(numbered, key=_likeliest_cluster_first):
        lines = _numbered_lines(node)
        candidates = clusters_of.get(next(iter(lines)), [])[: limits.MAX_NEIGHBOURS]
        if any(_repeats(graph, node, cluster, numbered) for cluster in candidates):
            repeating.append(node)
        else:
            for host in lines:
                clusters_of.setdefault(host, []).append(node)
    return repeating


def _likeliest_cluster_first(node: GraphNode) -> tuple[Any, ...]:
    parameters = sum(name.startswith("etcd_") for _, name in node.ranked)
    members = len(_numbered_lines(node))
    return node.name == ALL, node.name != "etcd", -members, -parameters, len(node.hosts), node.name


def _numbered_lines(node: GraphNode) -> dict[str, Vars]:
    return {host: line.vars for host, line in node.hosts.items() if "etcd_seq" in line.vars}


def _repeats(
    graph: Graph, node: GraphNode, cluster: GraphNode, numbered: Collection[GraphNode]
) -> bool:
    """Return whether a group adds nothing to a cluster, and cannot be a cluster beside it."""
    lines = _numbered_lines(node)
    if not all(
        host in cluster.hosts and _are_same(line, cluster.hosts[host].vars)
        for host, line in lines.items()
    ):
        return False
    own = graph.with_ancestors([node]) - graph.with_ancestors([cluster])
    if any(name.startswith("etcd_") for each in own for name in (*each.vars, *each.file_vars)):
        return False

    def would_clash(host: str) -> bool:
        others = [each for each in graph.listing[host] if each not in numbered]
        first, second = (
            {**graph.vars_of([each, *others]), **lines[host]} for each in (node, cluster)
        )
        return any(
            variables.agree(name, _value(first, name), _value(second, name))
            for name in ("etcd_cluster", "etcd_peer_port")
        )

    return all(map(would_clash, lines))


def _are_same(first: Vars, second: Vars) -> bool:
    return all(
        name in first
        and name in second
        and variables.agree(name, first[name].value, second[name].value)
        for name in (*first, *second)
        if name.startswith("etcd_")
    )


def _value(vars_: Vars, name: str) -> Any:
    return vars_[name].value if name in vars_ else PARAMETERS[name].default
