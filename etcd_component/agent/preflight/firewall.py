"""Checks of this machine's firewall rules.

The checks only warn, because they read only ufw and firewalld, and a rule that they miss may open
the port.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

from etcd_component.advice.message import Message
from etcd_component.agent.preflight import ufw
from etcd_component.agent.preflight.firewalld import Firewalld, UnreadableError
from etcd_component.agent.preflight.inbound import SOURCE, Block, PacketOrigin
from etcd_component.agent.system import host, process, resolver
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from etcd_component.agent.preflight.subject import Subject


class _Caller(NamedTuple):
    """A machine, or a kind of client, and the TCP ports that it needs on this machine."""

    name: str
    ports: Sequence[int]
    host: str = ""
    """The caller's host name or address; empty if the stack does not know it."""


def own_ports(subject: Subject) -> Iterator[Message]:
    """Warn if this machine's firewall shuts out a member, the monitor, or all clients."""
    options = subject.options
    both = [options.client_port, options.peer_port]
    metrics = [options.exporter_port] if options.exporter_port else []
    callers = [
        _Caller(peer.name, both, urlsplit(peer.url).hostname or "")
        for peer in parse_peers(options.peers)
    ]
    if not subject.has_joined:
        callers.append(_Caller("all clients, such as Patroni", [options.client_port]))
    if options.monitor:
        callers.append(_Caller("the monitor", [options.client_port, *metrics], options.monitor))
    elif metrics:
        callers.append(_Caller("all monitors", metrics))
    return _warnings(options.address, callers)


def metrics_port(url: str, port: int) -> Iterator[Message]:
    """Warn if no other machine can reach the port for node metrics of the member at `url`."""
    return _warnings(urlsplit(url).hostname or "", [_Caller("all monitors", [port])])


def ssh_limit(_subject: Subject) -> Iterator[Message]:
    """Warn of a rate limit for SSH: Pulumi's command provider logs in once for each step."""
    if warning := ufw.ssh_limit():
        yield Message(warning)


def _warnings(own: str, callers: Sequence[_Caller]) -> Iterator[Message]:
    if ufw.is_on():
        yield from _warn_of_blocked_callers(ufw.block, own, callers)
    if callers and (firewalld := Firewalld.find()):
        try:
            yield from _warn_of_blocked_callers(firewalld.block, own, callers)
        except UnreadableError as error:
            yield Message(f"firewalld's rules are unchecked, because `{error}` has failed")


def _warn_of_blocked_callers(
    block_of: Callable[[PacketOrigin, Sequence[int]], Block | None],
    own: str,
    callers: Sequence[_Caller],
) -> Iterator[Message]:
    """Yield warnings about blocked callers, grouping those that the same command would admit."""
    groups: dict[tuple[Block, bool], dict[str, str]] = {}
    for caller in callers:
        blocks = [(each, block_of(each, caller.ports)) for each in _origins(caller.host, own)]
        # etcd tries all addresses of a name, so do not warn if the firewall admits any one of them.
        is_admitted = any(block is None for _, block in blocks)
        for origin, block in blocks:
            if block and not is_admitted:
                groups.setdefault((block, bool(caller.host)), {})[origin.source] = caller.name
    for (block, _), names in groups.items():
        first = f"{block.first}, then " if block.first else ""
        yield Message(
            f"{block.summary} to {' and '.join(dict.fromkeys(names.values()))}. In a shell of root,"
            f" {first}run {_format_command(block.command, [*names])}"
        )


def _format_command(command: str, sources: Sequence[str]) -> str:
    if len(sources) > 1:
        return f"`for ip in {' '.join(sources)}; do {command.replace(SOURCE, '$ip')}; done`"
    if sources[0]:
        return f"`{command.replace(SOURCE, sources[0])}`"
    return f"`{command}` with the {SOURCE} of each one on another machine"


def _origins(caller: str, own: str) -> Iterator[PacketOrigin]:
    """Yield the possible origins of packets from the host `caller` to this machine, `own`."""
    here = host.own_addresses()
    sources = resolver.look_up(caller) if caller else [""]
    for advertised in (own and resolver.look_up(own)) or [""]:
        family = "ipv6" if ":" in advertised else "ipv4"
        # Behind NAT, the packets arrive for another address than the advertised one. Treat the
        # destination as unknown then.
        destination = advertised if advertised in here else ""
        for source in sources or ():
            if not source or ((":" in source) == (":" in advertised) and source not in here):
                yield PacketOrigin(family, source, destination, _interface(source, destination))


def _interface(source: str, destination: str) -> str:
    """Return the interface that leads back to `source`, or else the one that has `destination`."""
    if source:
        query = ["route", "get", source, *(["from", destination] if destination else [])]
    elif destination:
        query = ["route", "show", "table", "local", destination]
    else:
        query = ["route", "show", "default"]
    family = "-6" if ":" in source + destination else "-4"
    return first_group(r" dev (\S+)", process.run("ip", family, *query, seconds=10).out)
