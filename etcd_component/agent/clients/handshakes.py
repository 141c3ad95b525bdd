"""Command `handshakes`: report the failed TLS handshakes of some hosts, or make them reconnect."""

from __future__ import annotations

import json
import socket
import time
from dataclasses import asdict, replace
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.clients.diversion import Diversion
from etcd_component.agent.probes import rejections, runner
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, sockets, systemd
from etcd_component.shared.diagnosis.rejections import HANDSHAKE, RECENT_SECONDS, Rejection
from etcd_component.shared.io import files
from etcd_component.shared.io.output import print_json
from etcd_component.shared.protocol.clients import DIVERT, RECONNECT, Handshakes

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from etcd_component.agent.runtime.frame import Run

_DNS_SECONDS = 5
_RECONNECT_SECONDS = 1


def run(run: Run) -> None:
    """Print the failed handshakes and the connections of some hosts, as JSON (`Handshakes`).

    Standard input has the `hosts` and an `action`. The actions RECONNECT and DIVERT first reset the
    hosts' connections to this member.
    """
    request, paths = json.loads(run.stdin), run.paths
    hosts, _ = runner.gather(
        {each: partial(_resolve, each) for each in request["hosts"]}, _DNS_SECONDS
    )
    port = urlsplit(Instance.load(paths).client_url).port
    assert port
    try:
        seen = _act(request["action"], hosts, port, systemd.show(paths.unit).main_pid)
    except OSError as error:
        seen = Handshakes(fault=error.strerror or str(error))
    age = time.time() - max(node_state.read(paths).started_at, paths.pki.lstat().st_mtime)
    lines = rejections.read_log(paths.unit, age + RECENT_SECONDS)
    since = _failed_handshakes(hosts, (line for line in lines if line[0] <= age))
    before = _failed_handshakes(hosts, (line for line in lines if line[0] > age))
    print_json(asdict(replace(seen, rejected=since, rejected_before=before)))


def _resolve(name: str) -> set[str]:
    return {str(each[4][0]) for each in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)}


def _act(action: str, hosts: Mapping[str, set[str]], port: int, pid: int) -> Handshakes:
    addresses = {address for each in hosts.values() for address in each}
    of_etcd = {files.link_target(each) for each in (host.PROC / f"{pid}/fd").iterdir()}
    listed = partial(connections, port, addresses, of_etcd)
    returned = Diversion(listed).run() if action == DIVERT else set()
    if action == RECONNECT and sum(map(sockets.reset, listed())):
        time.sleep(_RECONNECT_SECONDS)
    connected = {each.remote[0] for each in listed()}
    return Handshakes(connected=_names(hosts, connected), returned=_names(hosts, returned))


def connections(
    port: int, addresses: Collection[str], of_etcd: Collection[str]
) -> list[sockets.Socket]:
    """Return the connections from these addresses to the client port that may be Patroni's.

    If Patroni runs on this machine, etcd's own gateway and root's programs, such as a backup,
    connect from the same address. Their connections are left out. `of_etcd` are the targets of
    etcd's file descriptors.
    """
    found = [
        each for each in sockets.list_established(local_port=port) if each.remote[0] in addresses
    ]
    has_local = any(each.remote[0] == each.local[0] for each in found)
    callers = sockets.list_established(remote_port=port) if has_local else []
    own = {each.local for each in callers if not each.uid or f"socket:[{each.inode}]" in of_etcd}
    return [each for each in found if each.remote not in own]


def _failed_handshakes(
    hosts: Mapping[str, set[str]], lines: Iterable[tuple[float, str]]
) -> tuple[Rejection, ...]:
    failed = [each for each in rejections.read(lines) if each.kind == HANDSHAKE]
    return tuple(
        replace(each, client=name) for each in failed for name in _names(hosts, {each.client})
    )


def _names(hosts: Mapping[str, set[str]], addresses: set[str]) -> tuple[str, ...]:
    return tuple(name for name, own in hosts.items() if own & addresses)
