"""Looks up any group or host of an inventory, because a client's `hosts` may name any of them."""

from collections.abc import Collection

from etcd_component.inventory.reading.group_graph import Graph, GraphNode
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.reading.vars_folders import GROUPS, HOSTS, VarsFolders


class OtherHosts:
    """Queries on a `Graph` after its `close`. Variable files are read only for queried hosts."""

    def __init__(self, graph: Graph, folders: VarsFolders | None) -> None:
        self._graph, self._folders = graph, folders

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
        above, pending = set[GraphNode](), self._graph.direct_groups(listing)
        while pending:
            if (node := pending.pop()) not in above:
                above.add(node)
                pending += node.parents
        groups = sorted(above, key=lambda node: node.rank)
        lines = sorted((node.hosts[host] for node in listing), key=lambda line: line.position)
        layers = (
            *(node.vars for node in groups),
            *(self._file_vars(GROUPS, node.name) for node in groups),
            *(line.vars for line in lines),
            self._file_vars(HOSTS, host),
        )
        return {name: located for layer in layers for name, located in layer.items()}

    def _file_vars(self, folder: str, name: str) -> Vars:
        if not self._folders:
            return {}
        vars_ = self._folders.vars_of(folder, name, only_etcd=False)
        self._folders.warn_of_unread({(folder, name)})
        return vars_
