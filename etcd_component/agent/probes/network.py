"""The probe of the network: a new connection to both ports of each member."""

from __future__ import annotations

import os
import re
import time
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.probes import link, runner
from etcd_component.agent.system import host, resolver, systemd
from etcd_component.etcd_api.metrics import metric_in
from etcd_component.shared.diagnosis.links import BLOCKED, OPEN, REFUSED, Network
from etcd_component.shared.io import files
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.peer import Peer
from etcd_component.shared.values.parsing import without_port

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.probes.target import ProbeTarget
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.diagnosis.links import Link
    from etcd_component.shared.machine.paths import Paths

_SECONDS = 6.0
"""The timeout of a probe. A link that takes longer is left out of the result."""
_OWN_SECONDS = 1.0
_SETTLED_SECONDS = 5.0
"""Seconds that etcd must have run before its own ports are reported as serving.

The nodes are not probed at the same moment, so an etcd that started more recently may have refused
another node's probe.
"""
_START_TIME = 19
"""The index of the start time in /proc/PID/stat, counted after the program's name."""


def observe(target: ProbeTarget) -> Network:
    """Probe the links to the members that the local etcd lists, or else to those of `target`."""
    client = EtcdClient(target.paths.pki)
    own = urlsplit(target.peer_url)
    ports = (own.port or 0, urlsplit(target.client_url).port or 0)
    # All names are looked up at once, so that a silent name server is waited for only once.
    urls = (target.peer_url, *(each.url for each in target.peers))
    addresses, *_ = for_each(_addresses, urls)
    is_settled = not target.is_preflight and _age(target.paths) >= _SETTLED_SECONDS
    listed = None if target.is_preflight else client.members_or_none(target.peer_url, _OWN_SECONDS)
    if listed:
        others = [each for each in listed if each.name != target.name]
        peers = [Peer(each.label, each.peer_url) for each in others]
        clients = [Peer(each.label, each.client_url) for each in others if each.client_url]
    else:
        # Without a member list, only the peer URLs are known. Assume that a member which uses the
        # same peer port as this one also uses the same client port.
        peers = [*target.peers, *([Peer(target.name, target.peer_url)] if is_settled else [])]
        alike = (each for each in target.peers if urlsplit(each.url).port == ports[0])
        clients = [Peer(each.name, f"{without_port(each.url)}:{ports[1]}") for each in alike]
    if addresses is None:
        # This member's own name could not be looked up. Probe it too: in a cluster of one, no other
        # link would show the failure.
        clients.append(Peer(target.name, target.client_url))
    network = Network(
        probe_links(target.paths, peers, clients),
        own.hostname or "",
        tuple(addresses or ()),
        ports,
        serving=tuple(sorted(host.listening_ports() & {*ports})) if is_settled else (),
        is_listed=bool(listed),
        is_preflight=target.is_preflight,
    )
    return _with_own_view(network, target, client, listed or ())


def _addresses(url: str) -> list[str] | None:
    name = urlsplit(url).hostname
    return resolver.look_up(name) if name else []


def probe_links(
    paths: Paths, peers: Sequence[Peer], clients: Sequence[Peer] = ()
) -> tuple[Link, ...]:
    """Probe the links to these peer URLs and client URLs, all at once."""
    client = EtcdClient(paths.pki)
    tls = None if client.fault() else client.tls
    # Skip this machine's own forwarded URL: a NAT gateway may not route connections back here.
    direct = [each for each in peers if not client.is_forwarded(each.url)]
    probes = {each.url: partial(link.probe_peer_port, each, tls) for each in direct}
    probes.update({each.url: partial(link.probe_client_port, each) for each in clients})
    found, _ = runner.gather(probes, _SECONDS)
    # If one port of a member refused and the other was open, try again: etcd may have started or
    # stopped between the two probes.
    refusing = {each.name for each in found.values() if each.outcome == REFUSED}
    doubtful = refusing & {each.name for each in found.values() if each.outcome == OPEN}
    again = {url: probes[url] for url, each in found.items() if each.name in doubtful}
    return tuple({**found, **runner.gather(again, _OWN_SECONDS)[0]}.values())


def _with_own_view(
    network: Network, target: ProbeTarget, client: EtcdClient, listed: Sequence[Member]
) -> Network:
    """Return `network` with what the local member knows about its blocked links.

    If all links are blocked and it has no leader, mark it as isolated. Otherwise list the peers to
    which its existing connections still work.
    """
    outward = [each for each in network.links if each.is_peer_port and each.name != target.name]
    blocked = [each.outcome in BLOCKED for each in outward]
    if target.is_preflight or not any(blocked):
        return network
    metrics = client.metrics(target.client_url, _OWN_SECONDS)
    active = re.findall(r'\netcd_network_active_peers{.*Remote="(\w+)"} [1-9]', metrics)
    # A learner keeps reporting the leader that it has lost, so ask for its connections instead.
    is_learner = any(each.is_learner and each.name == target.name for each in listed)
    is_in_touch = bool(active) if is_learner else metric_in(metrics, "etcd_server_has_leader")
    if all(blocked) and not is_in_touch:
        is_here = {*network.addresses} & {*host.own_addresses()}
        lacks_address = not (is_here or client.is_forwarded(target.peer_url))
        return replace(network, is_isolated=True, lacks_address=lacks_address)
    connected = (each.label for each in listed if f"{each.id:x}" in active)
    return replace(network, connected=tuple(connected))


def _age(paths: Paths) -> float:
    """Return the seconds since the local etcd was started; 0 if it does not run."""
    stat = files.read_text(host.PROC / str(systemd.show(paths.unit).main_pid) / "stat")
    if not stat:
        return 0
    started = int(stat.rpartition(")")[2].split()[_START_TIME]) / os.sysconf("SC_CLK_TCK")
    return time.clock_gettime(time.CLOCK_BOOTTIME) - started
