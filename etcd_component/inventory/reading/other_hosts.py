"""Looks up any group or host of an inventory, because a client's `hosts` may name any of them."""

from collections.abc import Collection

from etcd_component.inventory.reading import logins, variables
from etcd_component.inventory.reading.group_graph import Graph
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.reading.vars_folders import GROUPS, HOSTS, VarsFolders
from etcd_component.model.errors import Diagnostics


class OtherHosts:
    """Queries on a `Graph` after its `close`. Variable files are read only for queried hosts."""

    def __init__(self, graph: Graph, folders: VarsFolders | None, diagnostics: Diagnostics) -> None:
        self._graph, self._folders, self._diagnostics = graph, folders, diagnostics

    @property
    def groups(self) -> Collection[str]:
        """The names of all groups."""
        return self._graph.nodes.keys()

    def has_host(self, name: str) -> bool:
        """Return whether any group lists this host."""
        return name in self._graph.listing

    def is_group(self, name: str) -> bool:
        """Return whether a name stands for a group. As in Ansible, a host of that name wins."""
        return name in self.groups and not self.has_host(name)

    def hosts_of(self, group: str) -> dict[str, str]:
        """Return the hosts of a group and of all groups below it, each with its location."""
        nodes = self._graph.host_groups_under(self._graph.nodes[group])
        lines = (line for node in nodes for line in node.hosts.values())
        return {str(each.key): each.location for each in sorted(lines, key=lambda e: e.position)}

    def vars_of(self, host: str) -> Vars:
        """Return the variables of a host by Ansible's precedence. Raises InvalidInventory."""
        listing = self._graph.listing[host]
        above = self._graph.with_ancestors(self._graph.direct_groups(listing))
        groups = sorted(above, key=lambda node: node.rank)
        lines = (node.hosts[host] for node in listing)
        on_lines = [(line.positions[k], {k: v}) for line in lines for k, v in line.vars.items()]
        layers = (
            *(node.vars for node in groups),
            *(self._file_vars(GROUPS, node.name) for node in groups),
            *(variable for _, variable in sorted(on_lines, key=lambda each: each[0])),
            self._file_vars(HOSTS, host),
        )
        vars_ = {name: located for layer in layers for name, located in layer.items()}
        return logins.without_shadows(vars_) | variables.login_corrections(vars_, self._diagnostics)

    def _file_vars(self, folder: str, name: str) -> Vars:
        if not self._folders:
            return {}
        vars_ = self._folders.vars_of(folder, name, only_etcd=False)
        self._folders.warn_of_unread({(folder, name)})
        return vars_
