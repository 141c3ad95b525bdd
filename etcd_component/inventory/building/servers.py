"""Sets up the SSH logins for a client's `hosts`, the servers that receive the client's files.

Nothing connects to a server here. If a server's login cannot be set up, the reason is stored as the
login's `obstacle` and causes only a warning.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from etcd_component import ssh
from etcd_component.advice.text import Text, join
from etcd_component.inventory.building import server_entries
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.building.server_entries import ServerEntry
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located, rbac
from etcd_component.model import Instance, Login, Node
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.shared.io.parallel import for_each

_NOT_PINNED: Final = ("its host key is not pinned yet", Text("run {pulumi:up}, which pins it"))


def add_to_clients(
    clusters: Sequence[ClusterBuilder], context: BuildContext, diagnostics: Diagnostics
) -> None:
    """Give the clients of an inventory their servers. The members must already have logins."""
    members = [each.instance for cluster in clusters for each in cluster.instances]
    for cluster in clusters:
        deliveries = cluster.settings.deliveries
        for name, hosts in hosts_of(cluster):
            entries = server_entries.read(hosts, cluster.group, context.login_settings, diagnostics)
            servers = build_nodes(entries, members, context, diagnostics)
            deliveries[name] = replace(deliveries[name], servers=servers)
        cluster.settings = cluster.settings.with_deliveries(deliveries)


def hosts_of(cluster: ClusterBuilder) -> Iterator[tuple[str, Located]]:
    """Yield the name of each valid client that has `hosts`, and that field as it is written."""
    if deliveries := cluster.settings.deliveries:
        clients = cluster.group.vars["etcd_clients"]
        for key, body in clients.value.items():
            with suppress(InvalidValue):
                if (name := rbac.entry_name(key)) in deliveries:
                    yield name, Located(body["hosts"], f"{clients.location}.{key}.hosts")


def build_nodes(
    entries: Sequence[ServerEntry],
    members: Sequence[Instance],
    context: BuildContext,
    diagnostics: Diagnostics,
) -> tuple[Node, ...]:
    """Return the servers of one client, with their logins. Report a machine listed twice."""
    logins = for_each(lambda entry: _login(entry, members, context), entries)
    servers: list[Node] = []
    for entry, login in zip(entries, logins, strict=True):
        server = Node(entry.address, login)
        if first := next(filter(server.shares_machine_with, servers), None):
            is_same = first.address == entry.address
            problem = "is listed twice" if is_same else f"is the same machine as {first.address}"
            diagnostics.error(entry.location, f"{entry.address} {problem}", "list each server once")
            continue
        if login.obstacle:
            problem, fix = login.obstacle
            words = "the server {address} gets no files: {problem}. Fix: {fix}"
            diagnostics.warn(Text(words, address=entry.address, problem=problem, fix=fix))
        elif login.lacks_host_key:
            # Even inspecting a server sends it the client's secrets. So block all connections to
            # the server until its host key is pinned in the state.
            server = server.with_obstacle(*_NOT_PINNED)
        servers.append(server)
    return tuple(servers)


def _login(entry: ServerEntry, members: Iterable[Instance], context: BuildContext) -> Login:
    options = {"host": entry.host, **entry.options}
    if "private_key_file" in options:
        options["private_key_file"] = context.key_file(options["private_key_file"])
    given = context.login_settings.declared_login(options)
    node = Node(entry.address, given)
    tenants = [each for each in members if each.node.shares_machine_with(node)]
    present = [each for each in tenants if not each.lost]
    if tenants and not present:
        problem = f"it is the machine of {tenants[0].name}, which is lost"
        return replace(given, obstacle=(problem, "take it out of the client's hosts"))
    if present and not entry.has_own_login:
        return present[0].node.login
    if context.offline or not context.is_valid:
        return given
    history = context.previous.server_history(entry.address)
    try:
        return context.login_settings.login(**options, history=history, may_dial=False)
    except ssh.LoginError as error:
        problems, fixes = zip(*error.findings, strict=True)
        obstacle = join(", and ", problems), join("; also ", fixes)
        return replace(
            given, host_key=history.host_key, principal=history.principal, obstacle=obstacle
        )
