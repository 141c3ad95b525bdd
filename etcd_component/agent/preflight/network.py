"""Checks of the network: the address is on this machine, peers accept it, the ports are free."""

from __future__ import annotations

import ipaddress
import re
import socket
import sys
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.agent.etcd.own_address import WILDCARDS
from etcd_component.agent.system import host, systemd, tcp
from etcd_component.shared.io import files
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject
    from etcd_component.shared.machine.paths import Paths


def address(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the address which the other members use is on this machine, or is forwarded."""
    desired = subject.options.address
    if not desired:
        return
    if ":" in desired or not re.search("[^0-9.]", desired):
        yield from _report_foreign_address(subject, [desired])
        return
    resolved = tcp.addresses_of(desired)
    loopback = [address for address in resolved if ipaddress.ip_address(address).is_loopback]
    if not resolved:
        yield MachineFinding(
            f"the name {desired} cannot be resolved here",
            by_hand(Action.OTHER, "add it to the DNS, or to /etc/hosts on every node"),
        )
    elif loopback:
        yield MachineFinding(
            f"the name {desired} resolves to {loopback[0]} on this machine, not to the address that"
            " the other members use",
            _loopback_remedy(desired, loopback[0]),
        )
    else:
        yield from _report_foreign_address(subject, resolved)


def _loopback_remedy(name: str, loopback: str) -> Remedy:
    """Return the fix for a name that resolves to loopback, depending on what /etc/hosts has."""
    text = files.read_text(tcp.HOSTS)
    fix = f"add a line with the machine's own address and {name} to {tcp.HOSTS}"
    if name.lower() in re.sub("#.*", "", text).lower().split():
        fix = (
            f"delete {name} from the line of {loopback} in {tcp.HOSTS}, and add a line with the"
            " machine's own address and that name"
        )
    if "manage_etc_hosts" in text:
        fix += "; do the same in /etc/cloud/templates, from which each boot rewrites that file"
    return by_hand(Action.OTHER, fix)


def listen_address(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the additional listen address is on this machine, or etcd would not start."""
    desired = tcp.normalize_address(subject.options.listen_address)
    if not desired or desired in host.own_addresses():
        return
    address = ipaddress.ip_address(desired)
    if not (address.is_unspecified or address.is_loopback):
        yield MachineFinding(
            f"the listen address {desired} is not on this machine",
            Remedy(
                'correct {listen_address}; "0.0.0.0" covers addresses that come and go',
                listen_address=Edit("etcd_listen_address", EditKind.SET, subject.options.name),
            ),
        )


def _report_foreign_address(
    subject: Subject, resolved: list[str]
) -> Iterator[MachineFinding | Message]:
    desired, listen = subject.options.address, subject.options.listen_address
    own = host.own_addresses()
    if {tcp.normalize_address(address) for address in resolved} & set(own):
        return
    here = " ".join(address for address in own if not address.startswith("fe80"))
    problem = f"the address {desired} is not on this machine (it has: {here})"
    # The member's address may be forwarded if etcd listens on a wildcard, or if the address is a
    # name and etcd has a listen address. An IP address must be local otherwise, because etcd binds
    # to it.
    if listen in WILDCARDS or (listen and not tcp.normalize_address(desired)):
        if subject.claimed is None or subject.moves_from:
            yield Message(
                Text(
                    "{problem}, so it must be forwarded here. If the other members see connections"
                    " from this one come from another address, add that to {etcd_cert_names}",
                    problem=problem,
                )
            )
        return
    fix = (
        Text(
            "if the machine has a new address, write it in the member's {line} and keep"
            " {etcd_seq}: the member moves with its data"
        )
        if subject.has_joined
        else Text(
            "correct the {key} in the {inventory}; if SSH uses another address, set {ansible_host}",
            key=either("host's key", "node's address"),
        )
    )
    if all(map(_lacks_private_network, resolved)):
        problem += ", and no interface leads to its network"
        fix = Text(
            "if the address is right, bring its interface up; on a new cloud machine, the private"
            " interface may be missing until a reboot. Otherwise, {fix}",
            fix=fix,
        )
    yield MachineFinding(
        problem,
        by_hand(
            Action.DECIDE,
            Text(
                '{fix}. Behind NAT or a load balancer, set {etcd_listen_address:"0.0.0.0"}', fix=fix
            ),
        ),
    )


def _lacks_private_network(address: str) -> bool:
    """Return whether this is a private IPv4 address that only the default route covers."""
    if (
        ":" in address
        or not tcp.normalize_address(address)
        or not ipaddress.ip_address(address).is_private
    ):
        return False
    number = int.from_bytes(socket.inet_aton(address), sys.byteorder)
    rows = [line.split() for line in files.read_text(host.PROC / "net/route").splitlines()[1:]]
    routes = [(int(row[1], 16), int(row[7], 16)) for row in rows]
    return not any(mask and number & mask == destination for destination, mask in routes)


def source_address(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the certificate has the source addresses of connections to peer ports.

    etcd rejects a connection from any other address (`checkCertSAN` in `client/pkg/transport`). If
    the member's address is a secondary one of its interface, the kernel uses the primary one as the
    source, even for the agent's connection to its own member.
    """
    options = subject.options
    advertised = tcp.addresses_of(options.address) if options.address else []
    own = set(advertised) & set(host.own_addresses())
    if not own or options.adopt:
        return
    peers = (urlsplit(peer.url).hostname or "" for peer in parse_peers(options.peers))
    targets = [*own, *(address for peer in peers for address in tcp.addresses_of(peer)[:1])]
    sources = {tcp.source_for(target) for target in targets} - {"", "127.0.0.1", "::1", *advertised}
    for name in (*options.cert_names, options.name, options.cluster):
        if sources and name:
            sources -= _sources_matching(name, sources)
    if not sources:
        return
    listed = ", ".join(sorted(sources))
    problem = (
        f"connections to the members come from {listed}, not from {options.address}, and etcd"
        " rejects a peer whose certificate lacks that address"
    )
    fix = Remedy(
        "add {listed} to {cert_names} of this {host}",
        cert_names=Edit("etcd_cert_names", EditKind.SET, subject.options.name),
        listed=listed,
    )
    if not subject.has_joined or subject.moves_from:
        yield MachineFinding(problem, fix)
    elif options.peers:
        # Warn only if --peers is given. Otherwise the certificate's names are not passed either, so
        # the warning could be false.
        yield Message(problem, fix)


def _sources_matching(name: str, sources: set[str]) -> set[str]:
    """Return the source addresses that etcd accepts for this name in a certificate."""
    if name.startswith("*."):
        return {source for source in sources if socket.getfqdn(source).endswith(name[1:])}
    return sources.intersection(tcp.addresses_of(name))


def ports(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the ports are free, or in use by this instance's own etcd."""
    if subject.is_adopted:
        return
    options = subject.options
    for port, what in ((options.client_port, "client"), (options.peer_port, "peer")):
        holder = host.holder_of_port(port, subject.paths.unit)
        is_known = subject.is_ours or subject.is_corrected or subject.is_occupied
        if holder is None or (holder == "" and is_known):
            continue
        fix = by_hand(Action.OTHER, Text("stop it, or choose another port in the {inventory}"))
        if not holder:
            holder = f"the unit {subject.paths.unit}, which does not belong to this instance"
            fix += Text(", and another name for the cluster ({etcd_cluster})")
        yield MachineFinding(f"the {what} port {port} is in use by {holder}", fix)


def privileged_ports(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the kernel lets etcd listen on each port that the member does not have yet."""
    options, claimed, lowest = subject.options, subject.claimed, host.first_unprivileged_port()
    present = {claimed.client_port, claimed.peer_port} if claimed and subject.has_joined else ()
    new = {options.client_port, options.peer_port}.difference(present)
    if low := [each for each in new if each < lowest]:
        fix = Text(
            "choose ports from {lowest} on in the {inventory}, or set the sysctl"
            " net.ipv4.ip_unprivileged_port_start to {port}, also in /etc/sysctl.d",
            lowest=lowest,
            port=min(low),
        )
        problem = f"etcd has no privileges, so it cannot listen on the port {min(low)}"
        yield MachineFinding(problem, by_hand(Action.OTHER, fix))


def exporter_port(subject: Subject) -> Iterator[Message]:
    """Warn if a program other than this instance's exporter uses the port for node metrics."""
    port = subject.options.exporter_port
    if port and (holder := holder_of_exporter_port(subject.paths, port)):
        yield Message(
            Text(
                "the port {port} for node metrics is in use by {holder}, so the update would fail."
                " Stop that program, or change {etcd_exporter_port}",
                port=port,
                holder=holder,
            )
        )


def holder_of_exporter_port(paths: Paths, port: int) -> str:
    """Return what listens on a port, other than this cluster's exporter; empty if nothing does."""
    unit = f"{EXPORTER.unit(paths)}.socket"
    # If our socket unit is active on this port, the listener is systemd itself, which is no
    # conflict.
    if f":{port}\n" in files.read_text(paths.unit_file.with_name(unit)) and systemd.is_active(unit):
        return ""
    holder = host.holder_of_port(port, f"{EXPORTER.unit(paths)}.service")
    return "" if holder is None else holder or "the kernel"
