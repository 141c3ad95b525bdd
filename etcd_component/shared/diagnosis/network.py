"""The diagnosis of the network from test connections (links) between nodes. It performs no I/O.

A machine that is off looks like a firewall that drops packets, and a stopped etcd looks like a
firewall that resets connections. A failed link therefore counts as a fault only if there is
evidence that its other end is up.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.shared.diagnosis import links
from etcd_component.shared.diagnosis import network_causes as causes
from etcd_component.shared.diagnosis.network_causes import Fault

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from etcd_component.shared.diagnosis.cause import DiagnosedCause
    from etcd_component.shared.diagnosis.links import Link, Network
    from etcd_component.shared.diagnosis.readings import Readings

    _Kind = Callable[[str, Sequence[Fault]], DiagnosedCause]

_OF_NAMES = (causes.no_name_server, causes.wrong_name)


def find_causes(nodes: Mapping[str, Readings]) -> Iterator[DiagnosedCause]:
    """Yield the causes in the network.

    In a preflight they are only notes, because the other machines may not be ready yet.
    """
    networks = {name: readings.network for name, readings in nodes.items()}
    is_preflight = any(each.is_preflight for each in networks.values())
    for cause in causes_in(networks):
        yield replace(cause, is_note=True) if is_preflight else cause


def causes_in(networks: Mapping[str, Network]) -> Iterator[DiagnosedCause]:
    """Yield one cause for each kind of fault and each machine on which to look for it."""
    faults = dict(_faults(networks))
    for name, network in networks.items():
        if network.is_isolated and (cut := _find_isolating_links(name, networks, faults)):
            proven = [each for each in cut if faults[each] is not causes.silent_machine]
            faults = {each: kind for each, kind in faults.items() if each not in cut}
            if network.lacks_address:
                yield causes.lost_address(name, network.host)
            elif proven:
                yield causes.cut_off(name, proven)
            else:
                # Give only a note if the probed ports are not from etcd's member list. The member
                # then probably does not run, and so has another reason to fail.
                yield replace(causes.cut_off_or_alone(name, cut), is_note=not network.is_listed)
    for cause in _group_into_causes(faults):
        yield (
            _explaining_only_running(cause, networks) if cause.type is causes.PACKET_LOSS else cause
        )


def _explaining_only_running(
    cause: DiagnosedCause, networks: Mapping[str, Network]
) -> DiagnosedCause:
    """Drop the members whose etcd does not listen from those that a cause explains.

    Packet loss stops no etcd, so such a member keeps the advice for its own fault.
    """
    running = {name for name, network in networks.items() if network.serving}
    running |= {
        link.name
        for network in networks.values()
        for link in network.links
        if link.outcome in {links.OPEN, links.ANSWERED}
    }
    return replace(cause, explains=tuple(name for name in cause.explains if name in running))


def causes_among_running(name: str, failed: Sequence[Link]) -> list[DiagnosedCause]:
    """Return the causes of one member's failed links to members that are known to serve."""
    faults = {Fault(name, link): _classify_alone(link) or causes.closed_port for link in failed}
    return [*_group_into_causes(faults)]


def _group_into_causes(faults: Mapping[Fault, _Kind]) -> Iterator[DiagnosedCause]:
    groups: dict[tuple[_Kind, str], list[Fault]] = {}
    for fault, kind in faults.items():
        alike = [each for each in faults if faults[each] is kind]
        groups.setdefault((kind, _choose_machine(kind, fault, alike)), []).append(fault)
    for (kind, name), group in groups.items():
        yield kind(name, group)


def broken_pairs(networks: Mapping[str, Network]) -> set[frozenset[str]]:
    """Return the pairs of members in which at least one cannot reach the other's peer port."""
    return {
        fault.ends
        for fault, kind in _faults(networks)
        if fault.link.is_peer_port
        and kind not in (causes.silent_machine, causes.unreachable_but_connected)
    }


def _faults(networks: Mapping[str, Network]) -> list[tuple[Fault, _Kind]]:
    """Return the failed links with their kinds, less those that packet loss can explain."""
    found = [*_classify_links(networks)]
    lossy = {fault.ends for fault, kind in found if kind is causes.lossy_path}
    return [
        (fault, kind)
        for fault, kind in found
        if not (fault.ends in lossy and kind is causes.small_mtu)
    ]


def _classify_links(networks: Mapping[str, Network]) -> Iterator[tuple[Fault, _Kind]]:
    for name, network in networks.items():
        for link in network.links:
            other = networks.get(link.name)
            other = other if other and other.host else None
            if other and (link.host != other.host or link.port not in other.ports):
                # Skip a link to an address or port that the member itself does not report: the
                # member is moving, or changing its port.
                continue
            if kind := _classify_link(link, network, other):
                yield Fault(name, link, other.addresses if other else ()), kind


def _classify_link(link: Link, own: Network, other: Network | None) -> _Kind | None:
    """Return the kind of a link's fault, or None if it has none.

    `own` and `other` are the readings of the link's source and target. `other` is None if the
    target was not inspected.
    """
    if link.loss:
        return causes.lossy_path
    is_expected = other or own.is_preflight or link.name in own.connected
    if link.outcome == links.UNRESOLVED and not is_expected:
        # Do not blame the DNS: the machine may be gone, and its DNS name with it.
        return causes.silent_machine
    # Ignore lost large packets on a refused link, except in a preflight. Without a listener no TCP
    # segment size is agreed, so real connections may never send such large packets.
    if (link.outcome != links.REFUSED or own.is_preflight) and (kind := _classify_alone(link)):
        return kind
    kind = _classify_failure(link, own, other)
    # A name may rightly resolve to another address behind a NAT, so blame the name only if the link
    # also fails.
    is_elsewhere = other and other.addresses and link.address not in other.addresses
    return causes.wrong_name if kind and is_elsewhere else kind


def _classify_alone(link: Link) -> _Kind | None:
    """Return the kind of fault that a link shows without comparison with other links, if any."""
    if link.loses_large_packets:
        return causes.small_mtu
    kinds = {
        links.NO_NAME_SERVER: causes.no_name_server,
        links.UNRESOLVED: causes.wrong_name,
        links.FORBIDDEN: causes.outgoing_rule,
    }
    return kinds.get(link.outcome)


def _classify_failure(link: Link, own: Network, other: Network | None) -> _Kind | None:
    both_ports = {each.outcome for each in own.links if each.name == link.name}
    if link.outcome in links.BLOCKED:
        if both_ports - {links.DROPPED, links.NO_ROUTE, links.FORBIDDEN}:
            return causes.closed_port
        unproven = (
            causes.unreachable_but_connected
            if link.name in own.connected
            else causes.silent_machine
        )
        return causes.unreachable_machine if other else unproven
    if link.outcome == links.REFUSED:
        has_clients = own.is_listed and link.is_peer_port and links.OPEN in both_ports
        listens = link.port in other.serving if other else has_clients
        return causes.closed_port if listens else None
    # etcd resolves the names in a caller's certificate, so it rejects its peers while it has no
    # DNS. So report no TLS failure at such a member: the name server is the cause.
    lacks_dns = other and any(each.outcome == links.NO_NAME_SERVER for each in other.links)
    if link.outcome == links.TLS_FAILED and not lacks_dns:
        return causes.tls_failure if other is None or link.port in other.serving else None
    return causes.foreign_listener if link.outcome == links.FOREIGN else None


def _find_isolating_links(
    name: str, networks: Mapping[str, Network], faults: Mapping[Fault, _Kind]
) -> list[Fault]:
    """Return the faults around an isolated member, or none if a more exact cause explains them."""
    around = [each for each in faults if name in each.ends and len(each.ends) > 1]
    kinds = {faults[each] for each in around}
    if kinds == {causes.silent_machine} or networks[name].lacks_address:
        return around
    callers = {each.source for each in around if each.link.is_peer_port}
    is_unreached = all(other in callers for other, network in networks.items() if network.links)
    return around if is_unreached and kinds.isdisjoint(_OF_NAMES) else []


def _choose_machine(kind: _Kind, fault: Fault, alike: Sequence[Fault]) -> str:
    """Return the member on whose machine to look for a fault.

    If the path between two members is at fault, choose the member that occurs in most faults of
    this kind. All lossy links form one cause, because chance decides which of them show the loss.
    Its member is the one that they all share, or "" if there is no such single member.
    """
    if kind is causes.lossy_path:
        common = frozenset.intersection(*(each.ends for each in alike))
        return min(common) if len(common) == 1 else ""
    if kind in (*_OF_NAMES, causes.outgoing_rule, causes.silent_machine):
        return fault.source
    if kind in (causes.closed_port, causes.foreign_listener):
        return fault.link.name

    def weight(name: str) -> tuple[int, int, str]:
        shared = sum(name in each.ends for each in alike)
        return shared, sum(name == each.link.name for each in alike), name

    return max(fault.ends, key=weight)
