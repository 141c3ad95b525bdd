"""Command `contents`: print Patroni's scopes in the local etcds, and the ports and names in use."""

from __future__ import annotations

import contextlib
import ipaddress
import json
import socket
import sys
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.adopt import client_port, config_file, discover, keys, ports, processes
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import host, process
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.adoption.adoption import endpoint
from etcd_component.shared.adoption.contents import DATA_PARENTS, ClusterKeys, Contents, Query
from etcd_component.shared.io.output import print_json, refuse
from etcd_component.shared.machine.paths import CONFIGURATIONS, Paths, clusters
from etcd_component.shared.patroni import parser
from etcd_component.shared.restore import database_file, patroni_keys

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.adoption.found import Found


def run(run: Run) -> None:
    """Print `Contents` as JSON, on one line. Standard input may have a `Query`."""
    text = "" if sys.stdin.isatty() else run.stdin
    try:
        query = Query(**json.loads(text or "{}"))
    except (ValueError, TypeError):
        refuse('standard input is not a query such as {"root_passwords": ["..."]}')
    running = [_with_own_files(found) for found in discover.read_configurations()]
    stores = tuple(
        _read_store(found, query)
        for found in running
        if query.cluster == (found.installed.cluster if found.installed else "")
    )
    print_json(
        asdict(Contents(stores, tuple(host.own_addresses()), _taken_ports(running), _taken_names()))
    )


def _with_own_files(found: Found) -> Found:
    """Reread the configuration and certificates of a process that runs without a service.

    Paths are resolved below the process's own root directory, which may be that of a container.
    """
    if found.unit or not processes.is_started_by_root(found):
        return found
    root, values = processes.root(found.pid), found.settings
    if found.config_file:
        try:
            values = config_file.read(Path(root + found.config_file))
        except (OSError, ValueError):
            return found
    client, peer = ports.read(values, processes.directory(found.pid), root)
    return replace(found, settings=values, client=client, peer=peer)


def _read_store(found: Found, query: Query) -> ClusterKeys:
    store = ClusterKeys(found.pid, address=_find_own_address(found))
    if found.config_file and not found.settings:
        return replace(store, error=f"its port is unknown: {found.unreadable}")
    # Send root's password only to a process that root started. Any user can start a program that is
    # called etcd, and would learn the password.
    is_trusted = processes.is_started_by_root(found)
    try:
        with contextlib.closing(client_port.connect(found)) as port:
            store = keys.read(store, port, query.root_passwords if is_trusted else ())
    except ApiError as error:
        return replace(store, error=str(error))
    if store.needs_login and not is_trusted:
        problem = f"it requires a login, and a process that {found.user} started gets no password"
        return replace(store, error=problem, needs_login=False)
    if store.needs_login and query.may_read_file and found.installed:
        return _read_file(store, Path(found.data_dir, "member", "snap", "db"))
    return store


def _read_file(store: ClusterKeys, file: Path) -> ClusterKeys:
    try:
        scopes = parser.parse_scopes(patroni_keys.read(file))
    except (database_file.Damaged, OSError) as error:
        return replace(store, error=f"no login works, and {file} cannot be read ({error})")
    return replace(store, scopes=tuple(scopes), error="", needs_login=False)


def _find_own_address(found: Found) -> str:
    own = host.own_addresses()
    for url in found.peer.urls + found.client.urls:
        with contextlib.suppress(OSError, ValueError):
            for *_, (address, *_) in socket.getaddrinfo(endpoint(url)[0], None):
                if address in own and not ipaddress.ip_address(address).is_loopback:
                    return str(address)
    return ""


def _taken_ports(running: Sequence[Found]) -> tuple[int, ...]:
    # Count configured ports too, because a port that is forwarded to a container may have no
    # listener on this machine.
    taken = {endpoint(url)[1] for found in running for url in found.client.urls + found.peer.urls}
    for claim in filter(None, (claim_file.read(Paths(cluster)) for cluster in clusters())):
        taken |= {claim.client_port, claim.peer_port}
    return tuple(sorted(taken | host.listening_ports()))


def _taken_names() -> tuple[str, ...]:
    units = process.run("systemctl", "list-unit-files", "--no-legend", "etcd-*.service").out
    names = {word.removesuffix(".service") for word in units.split() if word.endswith(".service")}
    names |= {path.name for parent in DATA_PARENTS for path in Path(parent).glob("etcd-*")}
    configured = {path.name for path in CONFIGURATIONS.glob("*")}
    return tuple(sorted({name.removeprefix("etcd-") for name in names} | configured))
