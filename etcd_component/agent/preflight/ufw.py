"""Evaluates the rules of ufw from its files, because `ufw status` is not meant for parsing."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.agent.preflight.inbound import (
    SOURCE,
    Block,
    PacketOrigin,
    contains,
    covers,
    describe_ports,
)
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Sequence

ETC = Path("/etc")
_SSH = 22
_ANYWHERE = ("0.0.0.0/0", "::/0")
_RULE = re.compile(
    r"^### tuple ### (allow|deny|reject|limit)\S* (?:tcp|any) (\S+) (\S+) any (\S+)(?: \S+ \S+)?"
    r" in(?:_(\S+))?(?: |$)",
    re.MULTILINE,
)
"""A rule's line in ufw's files.

Its fields are action, protocol, port, address, source port, source, two applications, and
direction.
"""


class UfwRule(NamedTuple):
    """A rule for incoming TCP."""

    action: str
    ports: str
    destination: str
    source: str
    interface: str

    def matches(self, origin: PacketOrigin) -> bool:
        """Return whether the rule applies to packets of this origin."""
        ends = ((self.source, origin.source), (self.destination, origin.destination))
        return (
            (":" in self.source) == (origin.family == "ipv6")
            and self.interface in {"", origin.interface}
            and all(
                network in _ANYWHERE or (contains(network, end) if end else self.action == "allow")
                for network, end in ends
            )
        )


def is_on() -> bool:
    """Return whether ufw is enabled."""
    return _setting("ufw/ufw.conf", "ENABLED") == "yes"


def rules(port: int) -> list[UfwRule]:
    """Return the rules for a port in their order. The first one that matches decides."""
    text = "\n".join(files.read_text(ETC / "ufw" / name) for name in ("user.rules", "user6.rules"))
    found = (UfwRule(*fields) for fields in _RULE.findall(text))
    return [rule for rule in found if rule.ports == "any" or covers(rule.ports, port)]


def ssh_limit() -> str:
    """Return a warning if ufw limits the rate of SSH connections, and otherwise nothing."""
    # ufw applies the first matching rule. If an `allow` precedes the `limit`, assume that it
    # exempts the machine that runs Pulumi, and do not warn.
    actions = [rule.action for rule in rules(_SSH)] if is_on() else []
    if next((each for each in actions if each in {"allow", "limit"}), "") != "limit":
        return ""
    return (
        "`ufw limit` rejects the sixth SSH connection within 30 s, and an update needs more."
        " Exempt the machine that runs Pulumi: `ufw prepend allow proto tcp from ADDRESS to"
        f" any port {_SSH}`"
    )


def block(origin: PacketOrigin, ports: Sequence[int]) -> Block | None:
    """Return which of these ports an enabled ufw closes, and the fix; None if all are open."""
    default = "allow" if _setting("default/ufw", "DEFAULT_INPUT_POLICY") == "accept" else "deny"
    matching = {port: [rule for rule in rules(port) if rule.matches(origin)] for port in ports}
    actions = {port: found[0].action if found else default for port, found in matching.items()}
    closed = sorted(port for port in ports if actions[port] != "allow")
    if not closed:
        return None
    listed = ",".join(map(str, closed))
    rule = f"allow proto tcp from {SOURCE} to any port {listed}"
    # The new rule must come before the rules that may match, so prepend it if there are any. If the
    # source is unknown, any rule for the port may match.
    earlier = [
        each for port in closed for each in (matching[port] if origin.source else rules(port))
    ]
    command = f"ufw prepend {rule}" if earlier else f"ufw {rule}"
    # `ufw prepend` skips a rule that already exists, even with another action. So first replace
    # that rule with `ufw allow`, and delete it.
    if any((each.source, each.ports) == (origin.source, listed) for each in earlier):
        command = f"ufw {rule} && ufw delete {rule} && {command}"
    return Block(f"ufw closes {describe_ports(closed)}", command)


def _setting(file: str, name: str) -> str:
    return first_group(rf"""^{name}=["']?(\w+)""", files.read_text(ETC / file)).lower()
