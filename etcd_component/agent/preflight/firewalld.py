"""Evaluates firewalld's zones, policies and rich rules, as `firewall-cmd` lists them."""

from __future__ import annotations

import contextlib
import re
import socket
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.agent.preflight.inbound import (
    SOURCE,
    Block,
    PacketOrigin,
    contains,
    covers,
    describe_ports,
)
from etcd_component.agent.system import process
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_SECONDS = 20
_UNKNOWN_OPTION = 2
"""The exit status of a firewalld before 0.9 when it is asked for policies."""
_FIRST_PRIORITY = -32768
_TCP = {"tcp", "6"}
_MAC = re.compile(r"\w\w(:\w\w){5}")
_BLOCKLISTS = {"block", "drop"}
"""Zones whose sources are banned on purpose, so no advice is given to open a port in them."""


class UnreadableError(Exception):
    """A running firewalld has not answered. The text is the command."""


class _Section(NamedTuple):
    """The listing of one zone, policy, service or ipset."""

    kind: str
    text: str

    @property
    def name(self) -> str:
        return self.text.split()[0]

    def words(self, field: str) -> list[str]:
        return first_group(rf"^ +{field}:(.*)$", self.text).split()

    @property
    def priority(self) -> int:
        return int(first_group(r"^ +(?:ingress-)?priority: (-?\d+)", self.text) or 0)


class _Verdict(NamedTuple):
    """What happens to a packet, and which zone or policy decides that."""

    accepts: bool
    section: _Section
    priority: int = 0
    """The priority that a new rich rule in `section` needs to precede the matching rule."""


class _Configuration:
    """Evaluates the runtime or the permanent configuration. Raises UnreadableError."""

    def __init__(self, default_zone: str, *flags: str) -> None:
        self.command = ("firewall-cmd", *flags)
        self._default_zone = default_zone
        self._answers: dict[str, str] = {}

    def denials(self, origin: PacketOrigin, ports: Sequence[int]) -> dict[_Verdict, list[int]]:
        """Return the closed ports, grouped by the verdict that closes them."""
        denials: dict[_Verdict, list[int]] = {}
        for port in sorted(ports):
            verdicts = [self._verdict(zone, origin, port) for zone in self._zones(origin)]
            if not any(each.accepts for each in verdicts):
                others = (each for each in verdicts[1:] if each.section.name not in _BLOCKLISTS)
                for each in dict.fromkeys([verdicts[0], *others]):
                    denials.setdefault(each, []).append(port)
        return denials

    def _zones(self, origin: PacketOrigin) -> list[_Section]:
        """Return the zone of the packets, followed by other candidates for an unknown source."""
        zones = self._list_sections("zone", "--list-all-zones")
        by_source = [
            zone
            for zone in zones
            if any(self._source_contains(each, origin.source) for each in zone.words("sources"))
        ]
        by_interface = [
            zone
            for zone in zones
            if any(_is_interface(each, origin.interface) for each in zone.words("interfaces"))
        ]
        # Among zones of equal priority, a match by source comes before a match by interface, and
        # then the zone's name decides. A longer network prefix gives no precedence.
        met = sorted([*by_source, *by_interface], key=lambda zone: zone.priority)
        met += [zone for zone in zones if zone.name == self._default_zone]
        if not met:
            raise UnreadableError(" ".join([*self.command, f"--info-zone={self._default_zone}"]))
        others = (
            []
            if origin.source
            else [it for it in zones if self._has_sources_of_family(it, origin.family)]
        )
        return [met[0], *others]

    def _has_sources_of_family(self, zone: _Section, family: str) -> bool:
        """Return whether a zone has sources of an address family."""
        entries = (each for source in zone.words("sources") for each in self._entries(source))
        return any((":" in each) == (family == "ipv6") or _MAC.fullmatch(each) for each in entries)

    def _verdict(self, zone: _Section, origin: PacketOrigin, port: int) -> _Verdict:
        """Apply the early policies, the zone's rules, the late policies, and the zone's target."""
        policies = [
            policy
            for policy in self._list_sections("policy", "--list-all-policies")
            if "HOST" in policy.words("egress-zones")
            and {"ANY", zone.name}.intersection(policy.words("ingress-zones"))
            and policy.words("disable") != ["yes"]
        ]
        for each in sorted([zone, *policies], key=lambda it: 0 if it is zone else it.priority):
            # At the same priority, a rule that denies comes first.
            if matches := sorted(self._matches(each, origin, port)):
                priority, accepts = matches[0]
                return _Verdict(accepts, each, min(priority - 1, 0))
            if each is not zone and each.words("target") != ["CONTINUE"]:
                return _Verdict(each.words("target") == ["ACCEPT"], each)
        return _Verdict(zone.words("target") == ["ACCEPT"], zone)

    def _matches(
        self, section: _Section, origin: PacketOrigin, port: int
    ) -> Iterator[tuple[int, bool]]:
        """Yield the priority of each rule that matches, and whether it accepts."""
        if self._opens(section, origin, port):
            yield 0, True
        for line in re.findall(r"^\s+(rule .*)$", section.text, re.MULTILINE):
            rule = re.sub(r' prefix="[^"]*"', "", line)
            action = first_group(r" (accept|reject|drop)(?: |$)", rule)
            accepts = action == "accept"
            is_addressed = action and self._is_for_origin(rule, origin, if_unknown=accepts)
            if is_addressed and self._is_for_port(rule, origin, port):
                yield int(first_group(r' priority="(-?\d+)"', rule) or 0), accepts

    def _is_for_origin(self, rule: str, origin: PacketOrigin, *, if_unknown: bool) -> bool:
        ends = re.findall(r' (source|destination) (not )?(\w+)="([^"]*)"', rule, re.IGNORECASE)
        for end, negated, kind, value in ends:
            address = origin.source if end == "source" else origin.destination
            is_any = value.endswith("/0")
            has = is_any or self._source_contains(
                f"ipset:{value}" if kind == "ipset" else value, address
            )
            if not (has != bool(negated) if address or is_any else if_unknown):
                return False
        return first_group(r' family="(\w+)"', rule) in {"", origin.family}

    def _is_for_port(self, rule: str, origin: PacketOrigin, port: int) -> bool:
        if service := first_group(r' service name="([^"]*)"', rule):
            return self._opens(self._info("service", service), origin, port)
        if match := re.search(r' port port="([^"]*)" protocol="(\w+)"', rule):
            return _is_port(f"{match[1]}/{match[2]}", port)
        if protocol := first_group(r' protocol value="([^"]*)"', rule):
            return protocol in _TCP
        return not re.search(" (source-port|icmp-type) ", rule)

    def _opens(self, section: _Section, origin: PacketOrigin, port: int, *seen: str) -> bool:
        """Return whether a section lists the port, itself or in one of its services."""
        limits = [each.partition(":")[2] for each in section.words("destination")]
        is_here = not limits or any(contains(each, origin.destination) for each in limits)
        has_port = any(_is_port(each, port) for each in section.words("ports"))
        if is_here and (has_port or _TCP.intersection(section.words("protocols"))):
            return True
        return any(
            self._opens(self._info("service", name), origin, port, *seen, name)
            for name in (*section.words("services"), *section.words("includes"))
            if name not in seen
        )

    def _source_contains(self, source: str, address: str) -> bool:
        return any(contains(each, address) for each in self._entries(source))

    def _entries(self, source: str) -> list[str]:
        kind, _, name = source.partition(":")
        return self._info(kind, name).words("entries") if kind == "ipset" else [source]

    def _info(self, kind: str, name: str) -> _Section:
        return _Section(kind, self._ask(f"--info-{kind}={name}"))

    def _list_sections(self, kind: str, query: str) -> list[_Section]:
        texts = re.split(r"\n(?=\S)", self._ask(query))
        return sorted(_Section(kind, text) for text in texts if text.strip())

    def _ask(self, query: str) -> str:
        if query not in self._answers:
            done = process.run(*self.command, query, seconds=_SECONDS)
            if not done.ok and done.status != _UNKNOWN_OPTION:
                raise UnreadableError(" ".join([*self.command, query]))
            self._answers[query] = done.out
        return self._answers[query]


class Firewalld:
    """Evaluates a running firewalld, as it is now and as a reload or a reboot leaves it."""

    def __init__(self, default_zone: str) -> None:
        """Prepare the runtime and the permanent configuration, which are read when first needed."""
        self._runtime = _Configuration(default_zone)
        self._permanent = _Configuration(default_zone, "--permanent")

    @classmethod
    def find(cls) -> Firewalld | None:
        """Return the running firewalld; None if it is missing or off."""
        done = process.run("firewall-cmd", "--get-default-zone", seconds=_SECONDS)
        return cls(done.out.strip()) if done.ok and done.out.strip() else None

    def block(self, origin: PacketOrigin, ports: Sequence[int]) -> Block | None:
        """Return which of these ports are closed, and the fix; None if all are open.

        Raises UnreadableError.
        """
        now, later = (each.denials(origin, ports) for each in (self._runtime, self._permanent))
        if not (now or later):
            return None
        # Change both configurations instead of reloading. A reload would drop all rules that are
        # not permanent, perhaps also the one for SSH.
        commands = [
            " ".join([*configuration.command, *_options(verdict, origin, closed)])
            for configuration, denials in ((self._runtime, now), (self._permanent, later))
            for verdict, closed in denials.items()
        ]
        problem = " and ".join(
            f"firewalld's {each.section.kind} {each.section.name} closes {describe_ports(closed)}"
            for each, closed in (now or later).items()
        )
        is_unbeatable = any(each.priority < _FIRST_PRIORITY for each in (*now, *later))
        return Block(
            problem if now else f"after a reload or a reboot, {problem}",
            " && ".join(commands),
            f"give its rule of priority {_FIRST_PRIORITY} a higher number" if is_unbeatable else "",
        )


def _options(denial: _Verdict, origin: PacketOrigin, ports: Sequence[int]) -> Iterator[str]:
    """Yield the options of `firewall-cmd` that open the denied ports to one source.

    They add rich rules. Adding the source to another zone would change its access to other ports.
    """
    yield f"--{denial.section.kind}={denial.section.name}"
    priority = f" priority={max(denial.priority, _FIRST_PRIORITY)}" if denial.priority else ""
    is_range = 0 < ports[-1] - ports[0] < len(ports)
    for port in [f"{ports[0]}-{ports[-1]}"] if is_range else map(str, ports):
        yield (
            f'--add-rich-rule="rule{priority} family={origin.family} source address={SOURCE}'
            f' port port={port} protocol=tcp accept"'
        )


def _is_interface(pattern: str, interface: str) -> bool:
    is_prefix = pattern.endswith(("+", "*"))
    return interface.startswith(pattern[:-1]) if is_prefix else interface == pattern


def _is_port(entry: str, port: int) -> bool:
    """Return whether an entry such as `2379-2380/tcp` or `etcd-client/tcp` has a TCP port."""
    ports, _, protocol = entry.partition("/")
    with contextlib.suppress(OSError):
        ports = str(socket.getservbyname(ports))
    return protocol == "tcp" and covers(ports, port)
