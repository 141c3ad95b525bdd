"""The message and the remedy for each kind of fault between nodes; `network` decides the kind.

Most functions take `name`, the member on whose machine to look for the fault, and `faults`, the
failed connections of that kind.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis import links
from etcd_component.shared.diagnosis.cause import DiagnosedCause
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Trait
from etcd_component.shared.operations.operations import Trouble

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

CUT_OFF = FindingType(
    "cut-off",
    Section.MEMBERS,
    "The member is [cut off](../emergencies/troubleshooting.md#the-network-between-nodes) from"
    " the others. It is a note if it may just not be running.",
    severity=Severity.EITHER,
)
PORT_CLOSED = FindingType(
    "port-closed",
    Section.MEMBERS,
    "A firewall [blocks the peer"
    " port](../emergencies/troubleshooting.md#the-network-between-nodes).",
)
PEER_UNREACHABLE = FindingType(
    "peer-unreachable",
    Section.MEMBERS,
    "[New connections fail](../emergencies/troubleshooting.md#the-network-between-nodes). The"
    " message says who cannot reach whom. It is a note if that machine may just be off.",
    severity=Severity.EITHER,
)
NAME_SERVER = FindingType(
    "name-server",
    Section.MEMBERS,
    "The node's [name server does not"
    " answer](../emergencies/troubleshooting.md#the-network-between-nodes).",
)
PEER_NAME = FindingType(
    "peer-name",
    Section.MEMBERS,
    "A member's name [does not resolve to its"
    " machine](../emergencies/troubleshooting.md#the-network-between-nodes).",
)
MTU = FindingType(
    "mtu",
    Section.MEMBERS,
    "[Large packets are lost](../emergencies/troubleshooting.md#the-network-between-nodes)"
    " between members.",
)
PACKET_LOSS = FindingType(
    "packet-loss",
    Section.MEMBERS,
    "Some new connections between members fail, and others work. Check"
    " [their network](../emergencies/troubleshooting.md#the-network-between-nodes).",
)
PEER_FOREIGN = FindingType(
    "peer-foreign",
    Section.MEMBERS,
    "[Something else answers](../emergencies/troubleshooting.md#the-network-between-nodes) at the"
    " member's peer address.",
)
PEER_TLS = FindingType(
    "peer-tls",
    Section.MEMBERS,
    "[The TLS handshake fails](../emergencies/troubleshooting.md#the-network-between-nodes)"
    " between members.",
    traits=Trait.OUTAGE,
)


class Fault(NamedTuple):
    """A failed test connection from the member `source`."""

    source: str
    link: links.Link
    expected: tuple[str, ...] = ()
    """The addresses that the target's name resolves to on the target itself, if known."""

    @property
    def ends(self) -> frozenset[str]:
        """The names of both members."""
        return frozenset((self.source, self.link.name))


def cut_off(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a leaderless member that reaches no peer, and that no peer reaches."""
    fix = _advise_on_network(name, faults)
    outward = [each for each in faults if each.source == name] or faults
    problem = f"{name} is cut off from its peers: {_describe_links(outward)}"
    remedy = by_hand(Action.MEND_NETWORK, fix, name)
    return DiagnosedCause(CUT_OFF, problem, remedy, name, (name,), Trouble.CUT_OFF)


def cut_off_or_alone(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a member that is cut off, or whose peers' machines are all down."""
    problem = (
        f"{name} is cut off from its peers, or their machines are down: {_describe_links(faults)}"
    )
    fix = Text(
        "restore its network or start those machines; {etcd-cluster:status} tells which is needed"
    )
    return DiagnosedCause(CUT_OFF, problem, by_hand(Action.DECIDE, fix), name, is_one_sided=True)


def lost_address(name: str, host: str) -> DiagnosedCause:
    """Return the cause for a member whose machine no longer has the member's address."""
    problem = f"{name} is cut off from its peers: no interface of its machine has {host}"
    fix = Text(
        "bring up the network interface of {name} with {address}; if the machine has a new address,"
        " write that in its {line} instead",
        name=name,
        address=host,
    )
    return DiagnosedCause(CUT_OFF, problem, by_hand(Action.DECIDE, fix, name), name, (name,))


def silent_machine(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a machine that does not reply, and may be off."""
    listed = ", ".join(
        f"{link.name} at {link.host} port {link.port} ({link.words})" for _, link, _ in faults
    )
    fix = by_hand(
        Action.DECIDE,
        "if that machine is up, open the ports there " + _describe_how_to_open(faults),
    )
    problem = f"this machine cannot reach {listed}"
    return DiagnosedCause(PEER_UNREACHABLE, problem, fix, name, is_note=True, is_one_sided=True)


def closed_port(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a firewall that blocks new connections to a machine that is up."""
    fix = Text(
        "open {ports} on {name} {how}",
        ports=_ports(faults),
        name=name,
        how=_describe_how_to_open(faults),
    )
    return _blocked_cause(PORT_CLOSED, name, faults, Action.OPEN_PORT, fix)


def outgoing_rule(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a machine whose own firewall blocks its outgoing connections."""
    fix = (
        f"allow outgoing connections to {_ports(faults)} in the firewall of {name}"
        " (`nft list ruleset` or `iptables -S` shows its rules)"
    )
    return _blocked_cause(PORT_CLOSED, name, faults, Action.OPEN_PORT, fix)


def unreachable_machine(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a machine that is known to be up, but does not reply."""
    fix = _advise_on_network(name, faults)
    return _blocked_cause(PEER_UNREACHABLE, name, faults, Action.MEND_NETWORK, fix)


def unreachable_but_connected(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a machine that does not reply, but still has a connection with etcd.

    That connection is weak evidence that the machine is up, because it outlives a machine by some
    seconds.
    """
    cause = unreachable_machine(name, faults)
    remedy = cause.remedy + ", unless a machine has gone down in the last seconds"
    return replace(cause, remedy=remedy, is_one_sided=True)


def _advise_on_network(name: str, faults: Sequence[Fault]) -> str:
    return (
        f"restore the network between {name} and {_others(name, faults)}: routes and firewalls must"
        f" let {_ports(faults)} through in both directions; etcd may then need two minutes to"
        " reconnect"
    )


def _blocked_cause(
    type_: FindingType, name: str, faults: Sequence[Fault], action: Action, fix: str
) -> DiagnosedCause:
    effect = "an update cannot check the members"
    if any(each.link.is_peer_port for each in faults):
        effect = "a member that starts may not get back into the cluster"
    problem = f"new connections fail: {_describe_links(faults)}, so {effect}"
    return _cause(type_, name, faults, problem, action, fix)


def no_name_server(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a machine whose name server fails or times out.

    The members' names may still be correct.
    """
    hosts = _join_with_and(each.link.host for each in faults)
    problem = f"{name} cannot resolve {hosts}: its name server fails, or does not answer in time"
    fix = (
        f"bring back the name server of {name} (see /etc/resolv.conf there), or add {hosts} to its"
        " /etc/hosts"
    )
    return _cause(NAME_SERVER, name, faults, problem, Action.MEND_NETWORK, fix)


def wrong_name(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a member's name that another machine resolves wrongly or not at all."""
    seen = (
        f"{name} cannot reach {link.name}: {link.host} resolves to {link.address} on {name}, but to"
        f" {_join_with_and(expected)} on {link.name}"
        if link.address
        else f"{name} cannot resolve {link.host}, the name of {link.name}"
        for _, link, expected in faults
    )
    hosts = _join_with_and(each.link.host for each in faults)
    fix = f"correct {hosts} in the DNS, or in /etc/hosts on {name}"
    problem = "; ".join(dict.fromkeys(seen))
    return _cause(PEER_NAME, name, faults, problem, Action.MEND_NETWORK, fix)


def small_mtu(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a path that delivers small packets and silently drops large ones."""
    mtu = min((each.link.mtu for each in faults if each.link.mtu), default=0)
    lost = f"packets above {mtu} bytes" if mtu else "large packets"
    problem = (
        f"the path between {name} and {_others(name, faults)} drops {lost}: its MTU is lower than"
        " that of the interfaces, so connections open and then hang"
    )
    if all(each.link.outcome == links.REFUSED for each in faults):
        problem += ", unless a router or the other machine lowers TCP's segment size"
    size = mtu or 1280
    fix = (
        f"raise the MTU of that path, or lower the MTU of {name} to {size}"
        f" (`ip link set dev INTERFACE mtu {size}`, and in its network configuration)"
    )
    return _cause(MTU, name, faults, problem, Action.MEND_NETWORK, fix)


def lossy_path(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for links on which only some attempts fail. `name` may be empty.

    It names no trouble, so it holds back no operation: each one checks the members' health itself.
    """
    ends = sorted({end for each in faults for end in each.ends})
    between = f"{name} and {_others(name, faults)}" if name else _join_with_and(ends)
    share = sum(each.link.loss for each in faults) / len(faults)
    problem = (
        f"packets are lost between {between}: {100 * share:.0f} % of the attempts to connect get no"
        " answer in time, which can cause timeouts and elections"
    )
    fix = (
        f"find what drops packets between {between}, such as a faulty or saturated link"
        " (`ip -s link`, `mtr`), a full conntrack table (`dmesg`) or a firewall's rate limit"
    )
    remedy = by_hand(Action.MEND_NETWORK, fix, name)
    return DiagnosedCause(PACKET_LOSS, problem, remedy, name, tuple(ends))


def foreign_listener(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for another program that answers at a member's peer URL."""
    link = faults[0].link
    problem = f"another program answers in the place of {name}: {_describe_links(faults)}"
    fix = (
        f"stop what holds port {link.port} on {name} (`ss -ltnp` as root shows it); if that is"
        " etcd or nothing, find the forwarding rule or the other machine that answers for"
        f" {link.address}"
    )
    remedy = by_hand(Action.OTHER, fix, name)
    return DiagnosedCause(PEER_FOREIGN, problem, remedy, name, (name,))


def tls_failure(name: str, faults: Sequence[Fault]) -> DiagnosedCause:
    """Return the cause for a failed TLS handshake.

    The remedy points to the far end's journal, because only that end knows why it rejected a
    certificate.
    """
    look = Text(
        'search the journal of {names} for "rejected connection"; if it names an address that a'
        " certificate lacks, add that to {etcd_cert_names}",
        names=_join_with_and(each.link.name for each in faults),
    )
    return DiagnosedCause(PEER_TLS, _describe_links(faults), by_hand(Action.LOOK, look), name)


def _cause(
    type_: FindingType, name: str, faults: Sequence[Fault], problem: str, action: Action, fix: str
) -> DiagnosedCause:
    ends = sorted({end for each in faults if each.link.is_peer_port for end in each.ends})
    remedy = by_hand(action, fix, name)
    return DiagnosedCause(
        type_, problem, remedy, name, tuple(ends) or (name,), Trouble.PEER_PORT_CLOSED
    )


def _describe_links(faults: Sequence[Fault]) -> str:
    """Describe who cannot reach whom, on which port, and how far the connections get."""
    targets: dict[str, list[str]] = {}
    for source, link, _ in faults:
        targets.setdefault(source, []).append(link.name)
    groups: dict[str, list[Fault]] = {}
    for fault in faults:
        groups.setdefault(_join_with_and(targets[fault.source]), []).append(fault)
    return ", and ".join(
        f"{_join_with_and(each.source for each in group)} cannot reach {names} on {_ports(group)}"
        f" ({', '.join(sorted({each.link.words for each in group}))})"
        for names, group in groups.items()
    )


def _others(name: str, faults: Sequence[Fault]) -> str:
    return _join_with_and(end for each in faults for end in each.ends - {name} or {"itself"})


def _ports(faults: Sequence[Fault]) -> str:
    return _join_with_and(f"port {each.link.port}" for each in faults)


def _join_with_and(words: Iterable[str]) -> str:
    *first, last = sorted(set(words))
    return f"{', '.join(first)} and {last}" if first else last


def _describe_how_to_open(faults: Sequence[Fault]) -> str:
    """Describe for whom to open a port, and where to find the command.

    The command depends on firewall rules that only the port's machine can read.
    """
    sources = [each.link.source for each in faults if each.link.source]
    such_as = f", such as {_join_with_and(sources)}" if sources else ""
    return Text(
        "for the other members{such_as} ({etcd-cluster:preflight} prints the command for ufw or"
        " firewalld; else see `nft list ruleset` and the cloud's security group)",
        such_as=such_as,
    )
