"""The groups of an inventory as Ansible reads them: a graph below `all`, with variables.

All definitions of a name form one group. Contradicting definitions are errors here, whereas Ansible
takes the last one. A "line" is the entry of a host below the `hosts` of one group. To keep large
inventories fast, each group and each line is visited a fixed number of times.
"""

import itertools
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory.reading import host_ranges, variables
from etcd_component.inventory.reading.logins import LatePort
from etcd_component.inventory.reading.variables import SECTIONS, Vars, parameters_in
from etcd_component.inventory.values import Located, kind
from etcd_component.model.errors import ConfigurationError, Diagnostics, redact_key

ALL: Final = "all"
UNGROUPED: Final = "ungrouped"
WITH_PORT: Final = re.compile(r"((?:[^:\[\]]|\[[^]]*\])+):([0-9]{1,5})")
_SHOWN_GROUPS: Final = 8

_Rank = tuple[int, int, str]
"""The depth, priority and name of a group. The variables of the highest-ranked group win."""
_Ranked = dict[tuple[bool, str], tuple[_Rank, Located]]
"""The winning value of each variable, with the rank of the group that sets it.

The key is the pair (whether the variable is from `group_vars`, its name).
"""


@dataclass(frozen=True, slots=True)
class Line:
    """A host below the `hosts` of one group."""

    key: Any
    """The address as written."""
    location: str
    vars: Vars
    position: int
    """The line's order in the inventory. In Ansible a host's later line overrides earlier ones."""
    positions: Mapping[str, int]
    """The position at which each variable is last set, since a group may list a host repeatedly."""


@dataclass(slots=True, eq=False)
class GraphNode:
    """A group, merged from all its definitions."""

    name: str
    first: tuple[bool, str] | None = None
    """The pair (has no hosts, location) of the definition that messages point to.

    Of all definitions of the group, the smallest pair is kept, so a definition with hosts is
    preferred.
    """
    hosts: dict[str, Line] = field(default_factory=dict)
    vars: dict[str, Located] = field(default_factory=dict)
    file_vars: Vars = field(default_factory=dict)
    """The group's variables from `group_vars`."""
    children: dict[str, str] = field(default_factory=dict)
    """The location of each child group, by name."""
    parents: list["GraphNode"] = field(default_factory=list, repr=False)
    depth: int = 0
    rank: _Rank = (0, 1, "")
    ranked: _Ranked = field(default_factory=dict)
    """The group's variables, and those that it inherits from the groups above it."""

    @property
    def location(self) -> str:
        """Where the group is defined, preferring a definition with hosts."""
        return self.first[1] if self.first else self.name


class Graph:
    """The groups of an inventory. Call `read` for each group and then `close`, before any query."""

    def __init__(self, diagnostics: Diagnostics, *, is_file: bool = True) -> None:
        """Begin with `all` and `ungrouped` only. Ansible reads the inventory only if `is_file`."""
        self._diagnostics, self._is_file = diagnostics, is_file
        self._first_ports: dict[str, str | None] = {}
        """For each host, the port of `HOST:PORT` on its first line."""
        self._variables = variables.VariableReader(diagnostics)
        self._positions = itertools.count()
        self.nodes = {name: GraphNode(name) for name in (ALL, UNGROUPED)}
        """The groups by name. After `close`, each group comes after its parents."""
        self.listing: dict[str, list[GraphNode]] = {}
        """For each host, the groups that list it."""

    # --- reading

    def read(self, name: str, location: str, body: Any) -> None:
        """Add one definition of a group, with its children."""
        node = self.nodes.setdefault(name, GraphNode(name))
        is_group = body is None or (isinstance(body, Mapping) and body.keys() <= {*SECTIONS})
        if not is_group and self._report_if_misindented(name, location, body, "group"):
            return
        body = self._read_mapping(location, body)
        for key in (redact_key(key, body[key]) for key in body if key not in SECTIONS):
            fix = "a group has hosts, vars and children; move it below one of them"
            self._diagnostics.error(f"{location}.{key}", "unknown key of a group", fix)
        hosts = self._read_section(f"{location}.hosts", body.get("hosts"))
        node.first = min((not hosts, location), node.first or (not hosts, location))
        group_vars = self._read_mapping(f"{location}.vars", body.get("vars"))
        self.merge(node.vars, self._variables.read(f"{location}.vars.", group_vars))
        # As in Ansible, read the sections in their written order, which orders a host's lines.
        for section in body:
            if section == "hosts":
                for key, line in hosts.items():
                    self._read_line(node, key, f"{location}.hosts.{key}", line)
            elif section == "children":
                for key, child in self._read_section(f"{location}.children", body[section]).items():
                    node.children.setdefault(str(key), f"{location}.children.{key}")
                    self.read(str(key), f"{location}.children.{key}", child)

    def _report_if_misindented(self, name: str, location: str, body: Any, role: str) -> bool:
        """Report a wrongly indented key, and return whether `name` is such a key.

        Such a key is a parameter, or one of `hosts`, `vars` and `children`, at the depth of a group
        or host. `role` is `group` or `host`.
        """
        keys = [*map(str, body)] if isinstance(body, Mapping) else []
        is_host = "etcd_seq" in keys
        if name in variables.NAMES and body not in (None, {}) and variables.NAMES.isdisjoint(keys):
            fix = "move it below the vars of a group, or indent it below a host"
        elif name in SECTIONS and not is_host and (role == "group" or any(parameters_in(body))):
            fix = "indent it like the other keys of its group: hosts, vars and children"
        elif role == "host" and isinstance(body, Mapping) and any(parameters_in(body.get("hosts"))):
            fix = "it is a group; move it below children, or to the top level"
        else:
            return False
        problem = f"{name} is at the depth of a {role}, where it has no effect"
        error = ConfigurationError(location, problem, fix)
        if role == "host" and keys:
            variables.report_misplaced(error, body, self._diagnostics)
        else:
            self._diagnostics.errors.append(error)
        return True

    def _read_line(self, node: GraphNode, key: Any, location: str, body: Any) -> None:
        if self._report_if_misindented(str(key), location, body, "host"):
            return
        vars_ = self._variables.read(f"{location}.", self._read_mapping(location, body))
        keys, position, port = [key], next(self._positions), None
        # The key of an instance must be a plain address, so ports and ranges apply only to other
        # hosts.
        if "etcd_seq" not in vars_:
            if match := WITH_PORT.fullmatch(str(key)):
                key, port = match.groups()
            if (vars_ or port) and not host_ranges.count(key):
                self._diagnostics.warn(f"{location} is ignored: its range has no hosts")
            keys = host_ranges.expand(key)
        for each in keys:
            own = {**self._read_port(str(each), port, location), **vars_}
            self.add_line(node, Line(each, location, own, position, dict.fromkeys(own, position)))

    def _read_port(self, host: str, port: str | None, location: str) -> Vars:
        """Return the variables that the port of `HOST:PORT` sets on a line."""
        is_late = self._is_file and host in self._first_ports
        first = self._first_ports.setdefault(host, port)
        if not port or (is_late and port == first):
            return {}
        return {"ansible_port": (LatePort if is_late else Located)(port, location)}

    def _read_mapping(self, location: str, body: Any) -> Mapping[Any, Any]:
        if body is None or isinstance(body, Mapping):
            return body or {}
        fix = "write it as a mapping, one `key: value` a line"
        if isinstance(body, str) and re.match(r"[A-Za-z_]+:\s*[^ ]", body):
            fix = "put an ordinary space after the colon; pasted text may have a no-break space"
        self._diagnostics.error(location, f"it is {kind(body)}, not a mapping", fix)
        return {}

    def _read_section(self, location: str, body: Any) -> Mapping[Any, Any]:
        """Return a `hosts` or `children` section. As in Ansible, a single name needs no colon."""
        is_name = isinstance(body, str) and body.split() == [body]
        return {body: None} if is_name else self._read_mapping(location, body)

    def add_line(self, node: GraphNode, line: Line) -> None:
        """Add a host to a group. If the group already lists the host, merge the variables."""
        name = str(line.key)
        if existing := node.hosts.get(name):
            vars_ = dict(existing.vars)
            self.merge(vars_, line.vars)
            # Keep the location of the line that has the etcd_seq, so that messages about the host
            # point there.
            first = line if "etcd_seq" in line.vars else existing
            added = {name: line.positions.get(name, line.position) for name in line.vars}
            positions = {**existing.positions, **added}
            line = Line(first.key, first.location, vars_, first.position, positions)
        else:
            self.listing.setdefault(name, []).append(node)
        node.hosts[name] = line

    def merge(self, vars_: dict[str, Located], more: Vars) -> None:
        """Add the variables of another definition to `vars_`, and report conflicting values."""
        for name, located in more.items():
            if not variables.agree(name, vars_.setdefault(name, located).value, located.value):
                first, second = sorted([vars_[name].location, located.location])
                fix = "set it once, or to the same value"
                self._diagnostics.error(second, f"{first} has another value", fix)

    def groups_above(self, hosts: Iterable[str]) -> list[GraphNode]:
        """Return the groups whose variables may apply to these hosts. Works before `close` too."""
        parents: dict[str, list[str]] = {}
        for node in self.nodes.values():
            for child in node.children:
                parents.setdefault(child, []).append(node.name)
        pending = [ALL]
        for listing in (self.listing[host] for host in hosts):
            pending += (node.name for node in (*listing, *self.direct_groups(listing)))
        found: dict[str, GraphNode] = {}
        while pending:
            if (name := pending.pop()) not in found:
                found[name] = self.nodes[name]
                pending += parents.get(name, ())
        return [*found.values()]

    # --- closing

    def close(self) -> None:
        """Set parents, depths and inherited variables, after all definitions were read."""
        self.nodes = {node.name: node for node in self._sort_parents_first()}
        for node in self.nodes.values():
            if node.name != ALL and not node.parents:
                node.parents.append(self.nodes[ALL])
            node.depth = max((parent.depth + 1 for parent in node.parents), default=0)
            rank = node.rank = node.depth, self._pop_priority(node), node.name
            node.ranked = _highest_ranked_vars(node.parents)
            for is_file, vars_ in ((False, node.vars), (True, node.file_vars)):
                node.ranked |= {(is_file, name): (rank, each) for name, each in vars_.items()}

    def _sort_parents_first(self) -> list[GraphNode]:
        """Set each group's parents, and return all groups, parents first.

        Each cycle is reported, and the edge that closes it is left out.
        """
        finished: dict[str, GraphNode] = {}
        root = self.nodes[ALL]
        # Every group is below `all`, even if `all` does not list it as a child, so visit all groups
        # from there.
        path, pending = [root], [iter(dict.fromkeys([*root.children, *self.nodes]))]
        indexes = {ALL: 0}
        while path:
            node, name = path[-1], next(pending[-1], None)
            if name is None:
                finished[node.name] = path.pop()
                del indexes[node.name], pending[-1]
            elif name in indexes:
                if name in node.children:
                    self._report_cycle(path, indexes[name])
            else:
                child = self.nodes[name]
                if name in node.children:
                    child.parents.append(node)
                if name not in finished:
                    indexes[name] = len(path)
                    path.append(child)
                    pending.append(iter(child.children))
        return [*reversed(finished.values())]

    def _report_cycle(self, path: list[GraphNode], start: int) -> None:
        names = [node.name for node in path[start : start + _SHOWN_GROUPS]]
        if len(path) - start > _SHOWN_GROUPS:
            names[-1:] = ["...", path[-1].name]
        self._diagnostics.error(
            path[-1].children[names[0]],
            f"groups contain each other: {' > '.join([*names, names[0]])}",
            "delete one of these lines",
        )

    def _pop_priority(self, node: GraphNode) -> int:
        if (located := node.vars.pop(variables.GROUP_PRIORITY, None)) is None:
            return 1
        try:
            return int(located.value)
        except (TypeError, ValueError, OverflowError):
            log_ignored()
            fix = "write one, such as 10"
            self._diagnostics.error(located.location, "it is not a whole number", fix)
            return 1

    # --- queries

    def direct_groups(self, listing: Iterable[GraphNode]) -> list[GraphNode]:
        """Return the groups that a host is directly in, given the groups that list the host."""
        direct = [node for node in listing if node.name not in {ALL, UNGROUPED}]
        return direct or [self.nodes[UNGROUPED]]

    def with_ancestors(self, nodes: Iterable[GraphNode]) -> set[GraphNode]:
        """Return these groups and all groups above them."""
        found, pending = set[GraphNode](), [*nodes]
        while pending:
            if (node := pending.pop()) not in found:
                found.add(node)
                pending += node.parents
        return found

    def host_groups_under(self, top: GraphNode) -> list[GraphNode]:
        """Return the groups that list hosts, among `top` and all groups below it."""
        below = {top}
        for node in self.nodes.values():
            if not below.isdisjoint(node.parents):
                below.add(node)
        return [node for node in self.nodes.values() if node in below and node.hosts]

    def vars_of(self, nodes: Iterable[GraphNode]) -> dict[str, Located]:
        """Return the variables of these groups and of the groups above them.

        A variable from `group_vars` overrides every value in the inventory's `vars`.
        """
        ranked = _highest_ranked_vars(nodes)
        vars_ = {name: each for (is_file, name), (_, each) in ranked.items() if not is_file}
        for (is_file, name), (rank, located) in ranked.items():
            if is_file:
                if name in vars_ and rank <= ranked[False, name][0]:
                    self.warn_overridden(name, vars_[name], located)
                vars_[name] = located
        return vars_

    def warn_overridden(self, name: str, written: Located, in_file: Located) -> None:
        """Warn if a file overrides a value of the inventory that is at least as specific."""
        if not variables.agree(name, written.value, in_file.value):
            self._diagnostics.warn(
                f"{written.location} has no effect: as in Ansible, {in_file.location} overrides it"
            )


def _highest_ranked_vars(nodes: Iterable[GraphNode]) -> _Ranked:
    ranked: _Ranked = {}
    for node in nodes:
        for key, candidate in node.ranked.items():
            if key not in ranked or ranked[key][0] < candidate[0]:
                ranked[key] = candidate
    return ranked
