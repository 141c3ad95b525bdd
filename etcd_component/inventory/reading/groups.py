"""Finds the inventory's groups that are clusters, with their hosts and variables.

A group is a cluster if its hosts have an `etcd_seq`. A host's "line" is its entry below the `hosts`
of one group, so a host in several groups has several lines. Variables apply as in Ansible, except
that a machine in several clusters has separate variables for each cluster.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from etcd_component.inventory.reading import limits, logins, repeated_groups, variables
from etcd_component.inventory.reading.group_graph import ALL, UNGROUPED, Graph, GraphNode, Line
from etcd_component.inventory.reading.other_hosts import OtherHosts
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.reading.vars_folders import GROUPS, HOSTS, VarsFolders
from etcd_component.inventory.schema import former_variables, parameters
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import Located, as_list, format_value
from etcd_component.model.errors import ConfigurationError, Diagnostics, InvalidInventory
from etcd_component.text.words import some_of


@dataclass(frozen=True, slots=True)
class Host:
    """A line below the `hosts` of a cluster."""

    key: Any
    """The address as written."""
    location: str
    vars: Vars
    """The variables on this line, those on its lines in other groups, and those of `host_vars`."""
    group_vars: Vars = field(default_factory=dict)
    """The variables of all groups that contain the host, except those of other clusters."""


@dataclass(frozen=True, slots=True)
class Group:
    """The group of a cluster with its variables, inherited ones included."""

    location: str
    hosts: tuple[Host, ...]
    vars: Vars
    own: frozenset[str] = frozenset()
    """The locations of the variables that the group sets itself, rather than inherits."""
    others: OtherHosts | None = field(default=None, repr=False, compare=False)
    """A lookup of all groups and hosts of the inventory, which a client's `hosts` may name.

    None if the cluster is declared with Python arguments.
    """


def read_groups(
    tree: Mapping[Any, Any],
    source: str,
    diagnostics: Diagnostics,
    folders: VarsFolders | None = None,
) -> list[Group]:
    """Return the groups that have an `etcd_seq`, with all variables that apply to each host.

    `source` is the file that locations begin with; empty for the stack's own configuration. Raises
    InvalidInventory if a limit is exceeded.
    """
    if exceeded := limits.find_violation(tree):
        raise InvalidInventory([ConfigurationError(source or "etcd:inventory", *exceeded)])
    graph = Graph(diagnostics, is_file=bool(source))
    for name, body in tree.items():
        graph.read(str(name), f"{source}: {name}" if source else str(name), body)
    if not (groups := _Clusters(graph, folders, diagnostics).groups()):
        problem = "no host has an etcd_seq, so there is no cluster"
        diagnostics.error(source or "etcd:inventory", problem, _how_to_begin(graph))
    others = OtherHosts(graph, folders, diagnostics)
    return [replace(group, others=others) for group in groups]


def _how_to_begin(graph: Graph) -> str:
    # Look for a group with `etcd` in its name first: Autobase and Kubespray have such groups, but
    # their hosts have no etcd_seq.
    named = (name for name in graph.nodes if "etcd" in name.lower())
    for name in sorted(named, key=lambda name: (name not in {"etcd", "etcd_cluster"}, name)):
        top = graph.nodes[name]
        if not (groups := [top] if top.hosts else graph.host_groups_under(top)):
            continue
        example = f"such as `{next(iter(groups[0].hosts))}: {{etcd_seq: 1}}`"
        if groups[1:]:
            # If the hosts got an etcd_seq in their current groups, each group would become a
            # separate cluster. So advise listing them in the parent group.
            names = some_of(sorted(each.name for each in groups))
            return f"list the hosts of {names} directly in {name} too, with numbers, {example}"
        return f"number the hosts of the group {groups[0].name}, {example}"
    if host := next(iter(graph.listing), None):
        return f"list the members in a group etcd, with numbers, such as `{host}: {{etcd_seq: 1}}`"
    return (
        "add a cluster, such as `etcd: {hosts: {10.10.10.10: {etcd_seq: 1}},"
        " vars: {etcd_cluster: etcd}}`"
    )


class _Clusters:
    """Finds the clusters in the groups that were read."""

    def __init__(self, graph: Graph, folders: VarsFolders | None, diagnostics: Diagnostics) -> None:
        self._graph, self._folders, self._diagnostics = graph, folders, diagnostics
        self._file_vars: dict[str, Vars] = {}
        """The variables from `host_vars`, by host."""
        if folders:
            self._read_files(folders, graph.nodes.values(), graph.listing, only_etcd=True)
        self._move_instances()
        self._place_instances()
        self._clusters = self._groups_with_instances()
        if folders:
            members = dict.fromkeys(host for node in self._clusters for host in node.hosts)
            self._read_files(folders, graph.groups_above(members), members, only_etcd=False)
        graph.close()
        for node in repeated_groups.find(graph, self._clusters):
            del self._clusters[node]
            for name, line in node.hosts.items():
                if "etcd_seq" in line.vars:
                    rest = {k: v for k, v in line.vars.items() if not k.startswith("etcd_")}
                    node.hosts[name] = replace(line, vars=rest)

    def _read_files(
        self,
        folders: VarsFolders,
        nodes: Iterable[GraphNode],
        hosts: Iterable[str],
        *,
        only_etcd: bool,
    ) -> None:
        """Read the variable files of these groups and hosts.

        With `only_etcd`, skip the files that have no `etcd_*` parameter. Such files matter only for
        members and their groups, so they are read once the members are known.
        """
        for node in nodes:
            node.file_vars = folders.vars_of(GROUPS, node.name, only_etcd=only_etcd)
        for host in hosts:
            if vars_ := folders.vars_of(HOSTS, host, only_etcd=only_etcd):
                self._file_vars[host] = vars_

    def _groups_with_instances(self) -> dict[GraphNode, None]:
        return dict.fromkeys(
            node
            for node in self._graph.nodes.values()
            if any("etcd_seq" in line.vars for line in node.hosts.values())
        )

    def _move_instances(self) -> None:
        """Move `etcd_*` variables of hosts to the group of their cluster.

        This applies to a host that has etcd_seq and etcd_cluster on its line in another group,
        while the group named after the cluster lists the host too. It also applies to the hosts of
        the group that `_only_cluster` returns. In Ansible a host's variables apply in all its
        groups, so the move gives the same cluster that Pigsty deploys from this inventory.
        """
        graph, default = self._graph, self._only_cluster()
        # If all members have the same etcd_cluster and no group has that name, take the group
        # `etcd` as that cluster.
        lines = (line for node in self._groups_with_instances() for line in node.hosts.values())
        names = (line.vars.get("etcd_cluster") for line in lines if "etcd_seq" in line.vars)
        renamed = default if len({each and str(each.value) for each in names}) == 1 else None
        for node in graph.nodes.values():
            for name, line in node.hosts.items():
                located = line.vars.get("etcd_cluster")
                cluster = graph.nodes.get(str(located.value), renamed) if located else default
                if "etcd_seq" not in line.vars or not cluster or cluster is node:
                    continue
                target = cluster.hosts.get(name)
                if not target or (not located and "etcd_seq" in target.vars):
                    continue
                moved, rest = dict[str, Located](), dict[str, Located]()
                for variable, value in line.vars.items():
                    (moved if variable.startswith("etcd_") else rest)[variable] = value
                if located:
                    graph.merge(cluster.vars, {"etcd_cluster": located})
                graph.add_line(cluster, replace(line, key=target.key, vars=moved))
                node.hosts[name] = replace(line, vars=rest)

    def _only_cluster(self) -> GraphNode | None:
        """Return the group `etcd` if `etcd_seq` seems to be scattered over other groups; else None.

        `ansible-inventory --yaml` writes a host's variables on its first line, in whichever group
        that is. Such groups have hosts with an `etcd_seq`, but are not clusters of their own.
        """
        nodes, numbered = self._graph.nodes, self._groups_with_instances()
        named = {n.name for n in nodes.values() if "etcd_cluster" in {*n.vars, *n.file_vars}}
        lines = (line for node in numbered for line in node.hosts.values())
        is_one_cluster = len(numbered) == 1 and all("etcd_seq" in line.vars for line in lines)
        return None if is_one_cluster or named - {ALL, "etcd"} else nodes.get("etcd")

    def _place_instances(self) -> None:
        """Put each `etcd_seq` that is only in `host_vars` on the host's line in its cluster."""
        clusters = self._groups_with_instances()
        for host, vars_ in self._file_vars.items():
            listing = self._graph.listing[host]
            if "etcd_seq" not in vars_ or any("etcd_seq" in n.hosts[host].vars for n in listing):
                continue
            named = vars_["etcd_cluster"].value if "etcd_cluster" in vars_ else None
            direct = [node for node in listing if node.name != ALL] or listing
            candidates = (
                [node for node in listing if node.name == named]
                or [node for node in listing if node in clusters]
                or [node for node in direct if "etcd_cluster" in {*node.vars, *node.file_vars}]
                or [node for node in listing if node.name == "etcd"]
                # Fall back to the host's own groups only if there is no cluster yet. Otherwise a
                # leftover file in `host_vars` would turn an arbitrary group into a cluster.
                or ([] if clusters else direct)
            )
            if len(candidates) > 1:
                self._diagnostics.error(
                    vars_["etcd_seq"].location,
                    f"its cluster is ambiguous: {host} is in {_join_locations(candidates)}",
                    "move it to the host's line in the group of its cluster",
                )
            for node in candidates[:1]:
                seq = {"etcd_seq": vars_["etcd_seq"]}
                self._graph.add_line(node, replace(node.hosts[host], vars=seq))
                if node.name == named:
                    self._graph.merge(node.vars, {"etcd_cluster": vars_["etcd_cluster"]})

    def groups(self) -> list[Group]:
        """Return the clusters' groups with their variables, and report unused variables."""
        graph = self._graph
        clusters_of: dict[str, list[GraphNode]] = {}
        for node in self._clusters:
            for name, line in node.hosts.items():
                clusters_of.setdefault(name, []).append(node)
                if len(clusters_of[name]) > limits.MAX_NEIGHBOURS:
                    raise InvalidInventory([limits.too_many_neighbours(line.location)])
        used: set[GraphNode] = set()
        groups = []
        for node in self._clusters:
            hosts = []
            for name in node.hosts:
                others = (each for each in graph.listing[name] if each not in self._clusters)
                containing = graph.direct_groups([node, *others])
                used.update(containing)
                host = self._build_host(node, name, is_shared=len(clusters_of[name]) > 1)
                hosts.append(self._with_group_vars(host, graph.vars_of(containing)))
            own = frozenset(v.location for v in (*node.vars.values(), *node.file_vars.values()))
            groups.append(Group(node.location, tuple(hosts), self._cluster_vars(node, hosts), own))
        for node in reversed(graph.nodes.values()):
            used.update(node.parents if node in used else ())
        if groups:
            self._report_unused_groups(used)
            self._report_unused_hosts(clusters_of, groups)
            self._report_replaced_mappings(used, groups)
            self._report_outsiders(clusters_of)
        if self._folders:
            nodes, keys = (used, clusters_of) if groups else (graph.nodes.values(), graph.listing)
            names = {(GROUPS, node.name) for node in nodes} | {(HOSTS, each) for each in keys}
            self._folders.report(names)
        return [_without_copies(group) for group in groups]

    def _with_group_vars(self, host: Host, group_vars: Vars) -> Host:
        corrections = variables.login_corrections({**group_vars, **host.vars}, self._diagnostics)
        own = logins.without_shadows(host.vars) | corrections
        return replace(host, vars=own, group_vars=logins.without_shadows(group_vars))

    def _cluster_vars(self, node: GraphNode, hosts: Sequence[Host]) -> dict[str, Located]:
        """Return a cluster's variables, including those of other groups that hold all its hosts."""
        inherited = logins.without_shadows(self._graph.vars_of([node]))
        vars_ = dict(inherited)
        for name in sorted({name for host in hosts for name in host.group_vars}):
            level = parameters.level_of(name)
            if level is Level.EITHER:
                continue
            values = [host.group_vars[name] for host in hosts if name in host.group_vars]
            first = values[0]
            if level is not Level.CLUSTER:
                vars_.setdefault(name, first)
                continue
            agree = (variables.agree(name, value.value, first.value) for value in values)
            if len(values) == len(hosts) and all(agree):
                vars_[name] = first
                continue
            by_location = {value.location: value for value in values}
            if name in inherited:
                by_location.pop(inherited[name].location, None)
            for located in by_location.values():
                self._diagnostics.error(
                    located.location,
                    f"{name} applies to a whole cluster, but this group has only some hosts of"
                    f" {node.location}",
                    f"move it to {node.location}.vars",
                )
        return {**_common_cluster_vars(hosts), **vars_}

    def _build_host(self, node: GraphNode, name: str, *, is_shared: bool) -> Host:
        """Return a host with its variables. As in Ansible, variables on any of its lines apply.

        If the machine has several instances (`is_shared`), only the `ansible_*` variables and the
        variables of other deployment tools (`former_variables`) carry over from its other lines.
        """
        own = node.hosts[name]

        def applying(vars_: Vars) -> dict[str, Located]:
            return {
                k: v
                for k, v in vars_.items()
                if not is_shared or k.startswith("ansible_") or k in former_variables.NAMES
            }

        in_files = applying(self._file_vars.get(name, {}))
        others: dict[str, Located] = {}
        for group in self._graph.listing[name]:
            line = group.hosts[name]
            for variable, located in (line.vars if group is node else applying(line.vars)).items():
                if variable in in_files:
                    self._graph.warn_overridden(variable, located, in_files[variable])
                elif variable not in own.vars:
                    self._check_others(own, variable, others.setdefault(variable, located), located)
                elif group not in self._clusters:
                    self._check_own(own, line, variable)
        return Host(own.key, own.location, {**others, **own.vars, **in_files})

    def _check_others(self, own: Line, name: str, first: Located, second: Located) -> None:
        if not variables.agree(name, first.value, second.value):
            locations = sorted([first.location, second.location])
            self._diagnostics.error(
                f"{own.location}.{logins.SHADOWS.get(name, name)}",
                f"{locations[0]} and {locations[1]} have different values",
                "set it once, or to the same value",
            )

    def _check_own(self, own: Line, other: Line, name: str) -> None:
        """Report another line of a host that contradicts the line with its etcd_seq."""
        kept, dropped = own.vars[name], other.vars[name]
        if variables.agree(name, kept.value, dropped.value):
            return
        problem = (
            f"it is {_format_value(name, dropped)}, but {kept.location} is"
            f" {_format_value(name, kept)}"
        )
        fix = "set it once, or to the same value"
        is_read = logins.SHADOWS.get(name, name) in PARAMETERS
        if is_read and other.positions[name] > own.positions[name]:
            # Ansible takes the later line, so it would use another cluster or login than this
            # program. That makes the conflict an error instead of a warning.
            self._diagnostics.error(dropped.location, problem, fix)
        else:
            self._diagnostics.warn(f"{dropped.location} is ignored: {problem}; {fix}")

    # --- what applies to no instance

    def _report_unused_groups(self, used: set[GraphNode]) -> None:
        for node in self._graph.nodes.values():
            if node in used:
                continue
            reason = f"no host with an etcd_seq is in the group {node.name} or below it"
            for name, located in _etcd_vars(node.vars):
                self._diagnostics.error(
                    located.location,
                    f"{name} applies to no instance: {reason}",
                    "move it to the vars of the cluster's group or of one above it, or delete it",
                )
            if not node.hosts and not node.children and node.name != UNGROUPED:
                for name in node.vars.keys() & variables.NAMES - dict(_etcd_vars(node.vars)).keys():
                    self._diagnostics.warn(
                        f"{node.vars[name].location} is ignored: the group {node.name} has no hosts"
                    )
            # Only warn of variables in files, because another inventory may share the files and use
            # them.
            for _, located in _etcd_vars(node.file_vars):
                self._diagnostics.warn(f"{located.location} applies to no instance: {reason}")

    def _report_replaced_mappings(self, used: set[GraphNode], groups: Sequence[Group]) -> None:
        """Warn of inherited entries that no cluster gets, because clusters override the variable.

        As in Ansible, an override replaces the whole value and merges nothing. The check covers the
        keys of mappings, and the serial numbers in `etcd_revoked`. Lost targets of backups refuse
        an update, because no backup would leave the nodes.
        """
        applied = {located.location for group in groups for located in group.vars.values()}
        fields: dict[str, set[Any]] = {}
        for name, located in (each for group in groups for each in group.vars.items()):
            if located.value:
                fields.setdefault(name, set()).update(_mergeable_entries(name, located.value))
        for node in used:
            for name, located in (*_etcd_vars(node.vars), *_etcd_vars(node.file_vars)):
                is_replaced = name in fields and located.location not in applied
                if not is_replaced:
                    continue
                lost = _mergeable_entries(name, located.value) - fields[name]
                cause = f"another {name} replaces it, and as in Ansible, the two are not merged"
                if name == "etcd_backup" and "targets" in lost:
                    problem = f"no cluster gets its targets, because {cause}"
                    fix = "move its entries there, or delete one of the two"
                    self._diagnostics.refuse_update(located.location, problem, fix)
                elif lost:
                    self._diagnostics.warn(
                        f"{located.location} has no effect: {cause}. Move its entries there"
                    )

    def _report_unused_hosts(
        self, clusters_of: Mapping[str, Sequence[GraphNode]], groups: Sequence[Group]
    ) -> None:
        reported: set[str] = set()
        # Do not report a value that all members have too: `ansible-inventory` without --export
        # copies the variables of `all` to every host.
        copied = dict(groups[0].hosts[0].vars)
        for member in (host for group in groups for host in group.hosts):
            copied = _common_vars(copied, member.vars)
        for host, listing in self._graph.listing.items():
            clusters = clusters_of.get(host, ())
            if len(clusters) == 1:
                continue
            lines = [node.hosts[host].vars for node in listing if node not in self._clusters]
            in_files = self._file_vars.get(host, {})
            if clusters:
                problem = (
                    f"is ambiguous: {host} has an instance in each of {_join_locations(clusters)}"
                )
                lines.append(in_files)
            else:
                problem = f"applies to no instance: no line of {host} has an etcd_seq"
                for _, located in _etcd_vars(in_files):
                    self._diagnostics.warn(f"{located.location} {problem}")
            for name, located in (each for vars_ in lines for each in _etcd_vars(vars_)):
                if name in copied and variables.agree(name, copied[name].value, located.value):
                    continue
                # The hosts of a range share one location, so report each location only once.
                if located.location not in reported:
                    reported.add(located.location)
                    fix = "move it to the line with the etcd_seq"
                    self._diagnostics.error(located.location, f"{name} {problem}", fix)

    def _report_outsiders(self, members: Mapping[str, object]) -> None:
        """Warn of hosts that are in a child group of a cluster's group, but are not members.

        Ansible counts them as hosts of the cluster's group, but here only direct hosts are members.
        """
        above: dict[GraphNode, GraphNode] = {}
        for node in self._graph.nodes.values():
            if node in self._clusters and node.name != ALL:
                above[node] = node
            elif cluster := next((above[each] for each in node.parents if each in above), None):
                above[node] = cluster
                for location in {v.location for k, v in node.hosts.items() if k not in members}:
                    self._diagnostics.warn(
                        f"{location} is no member: only the hosts directly in {cluster.location}"
                        " are, each with an etcd_seq"
                    )


def _mergeable_entries(name: str, value: Any) -> set[str]:
    """Return the entries that a user may expect to be merged: keys, or revoked serials.

    Return an empty set for any other value, because a user expects an override to replace it.
    """
    if name == "etcd_revoked":
        return {*map(str, as_list(value))}
    return {*map(str, value)} if isinstance(value, Mapping) else set()


def _common_cluster_vars(hosts: Sequence[Host]) -> dict[str, Located]:
    """Return the cluster-level parameters that all hosts set to the same value."""
    first = hosts[0].vars
    found = {name: first[name] for name in first if parameters.level_of(name) is Level.CLUSTER}
    for host in hosts:
        found = _common_vars(found, host.vars)
    return found


def _without_copies(group: Group) -> Group:
    """Return the group without its hosts' copies of cluster-level parameters.

    `etcd:secrets` changes only the group's value, so a host's copy would then differ from it.
    """
    whole = {k: v for k, v in group.vars.items() if parameters.level_of(k) is Level.CLUSTER}

    def without(host: Host) -> Host:
        copies = _common_vars(host.vars, whole)
        return replace(host, vars={k: v for k, v in host.vars.items() if k not in copies})

    return replace(group, hosts=tuple(map(without, group.hosts)))


def _common_vars(first: Vars, second: Vars) -> dict[str, Located]:
    return {
        name: located
        for name, located in first.items()
        if name in second and variables.agree(name, located.value, second[name].value)
    }


def _etcd_vars(vars_: Vars) -> list[tuple[str, Located]]:
    return [(name, located) for name, located in vars_.items() if name.startswith("etcd_")]


def _join_locations(nodes: Sequence[GraphNode]) -> str:
    return " and ".join(sorted(node.location for node in nodes)[:5])


def _format_value(name: str, located: Located) -> str:
    """Format a value for a message, or hide it if it may hold a secret."""
    name = logins.SHADOWS.get(name, name)
    is_plain = name in PARAMETERS and PARAMETERS[name].level is not Level.CLUSTER
    return format_value(located.value) if is_plain else "a value of its own"
