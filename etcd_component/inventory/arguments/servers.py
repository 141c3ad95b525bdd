"""Reads a client's `hosts` argument: the servers that receive the client's files.

During a preview, some of the servers may not be known yet.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.inventory.arguments.table import SERVER
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.building.server_entries import ServerEntry
from etcd_component.inventory.building.servers import build_nodes
from etcd_component.inventory.schema.entries import pop_required, read_fields
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located, network, require_plain
from etcd_component.model import Delivery, Instance
from etcd_component.model.errors import AlreadyReportedError, Diagnostics, InvalidValue

_FIELDS: Final = [replace(each.declaration, name=name) for name, each in SERVER.arguments.items()]


def _known_entries(hosts: Located, diagnostics: Diagnostics) -> Iterator[ServerEntry]:
    """Yield the entries that are known and valid; invalid ones are reported."""
    for index, item in enumerate(hosts.value):
        if item is not UNKNOWN:
            location = f"{hosts.location}[{index}]"
            with diagnostics.at(location):
                yield _read_entry(Located(require_plain(item), location), diagnostics)


def with_servers(
    delivery: Delivery,
    hosts: Located,
    members: Sequence[Instance],
    context: BuildContext,
    diagnostics: Diagnostics,
) -> Delivery:
    """Return the delivery with the servers in `hosts` whose logins are known."""
    nodes = build_nodes([*_known_entries(hosts, diagnostics)], members, context, diagnostics)
    known = (each for each in nodes if context.is_valid and not has_placeholder(each.login.host))
    servers = tuple(known)
    return replace(delivery, servers=servers, is_complete=len(servers) == len(hosts.value))


def _read_entry(item: Located, diagnostics: Diagnostics) -> ServerEntry:
    if not isinstance(item.value, Mapping):
        return ServerEntry(item.location, network.server(item.value), {})
    if {"ssh_private_key", "ssh_private_key_file"} <= item.value.keys():
        problem = "it has ssh_private_key and ssh_private_key_file"
        raise InvalidValue(problem, "keep only one of them")
    fields = read_fields(item, _FIELDS, diagnostics)
    if len(fields) < len(item.value):
        raise AlreadyReportedError
    host = pop_required("address", item, fields, 'set it, such as address="10.10.20.10"')
    options = {name.removeprefix("ssh_"): value for name, value in fields.items()}
    return ServerEntry(item.location, host, options, has_own_login=bool(options))
