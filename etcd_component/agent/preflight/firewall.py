"""Checks of this machine's firewall rules. They only warn, because rules can be elsewhere."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import process
from etcd_component.shared.diagnosis.network_causes import firewalld_command, ufw_command
from etcd_component.shared.io import files
from etcd_component.shared.machine.finding import Remark
from etcd_component.shared.values.parsing import as_number, captured

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from etcd_component.agent.preflight.subject import Subject

ETC = Path("/etc")
_SSH = 22
_FIREWALLD_SAYS_NO = 1
_UFW_RULE = re.compile(
    r"^### tuple ### ([a-z]+)\S* (?:tcp|any) (\S+)(?: \S+){3,5} in(?:_\S+)?(?: |$)",
    re.MULTILINE,
)
"""Action, protocol, port, address, source port, source, two applications, and direction."""


def own_ports(subject: Subject) -> Iterator[Remark]:
    """This machine's firewall lets the others in. No member dials a new one before it joins."""
    options = subject.options
    ports = [] if subject.has_joined else [options.client_port, options.peer_port]
    if options.exporter_port:
        ports.append(options.exporter_port)
    yield from closed_ports(ports)


def closed_ports(ports: Sequence[int]) -> Iterator[Remark]:
    """A warning for each firewall of this machine that has no rule for one of these TCP ports."""
    denies = _is_ufw_on() and _ufw_setting("default/ufw", "DEFAULT_INPUT_POLICY") != "accept"
    if denies and (closed := [port for port in ports if "allow" not in _ufw_actions(port)]):
        advice = f"`{ufw_command(closed)}`"
        # The first matching rule counts, and `ufw allow` appends one.
        if any({"deny", "reject"}.intersection(_ufw_actions(port)) for port in closed):
            rule = f"allow proto tcp from NETWORK to any port {','.join(map(str, closed))}"
            advice = (
                f"a rule that denies comes first, so run `ufw prepend {rule}` for each network that"
                " needs access"
            )
        yield Remark(f"ufw has no rule that allows {_named(closed)}: {advice}")
    if closed := _closed_by_firewalld(ports):
        yield Remark(
            f"firewalld's default zone does not open {_named(closed)}. Unless another zone or a"
            f" rich rule does, run `{firewalld_command(closed)}` in a shell of root"
        )


def ssh_limit(_subject: Subject) -> Iterator[Remark]:
    """SSH has no rate limit: Pulumi's command provider logs in once for each step."""
    # The first matching rule counts, so an earlier `allow` is taken as the exception.
    first = next((action for action in _ufw_actions(_SSH) if action in {"allow", "limit"}), "")
    if first == "limit" and _is_ufw_on():
        yield Remark(
            "`ufw limit` rejects the sixth SSH connection within 30 s, and an update needs more."
            " Exempt the machine that runs Pulumi: `ufw prepend allow proto tcp from ADDRESS to"
            f" any port {_SSH}`"
        )


def _is_ufw_on() -> bool:
    return _ufw_setting("ufw/ufw.conf", "ENABLED") == "yes"


def _ufw_actions(port: int) -> list[str]:
    """Of the rules for incoming TCP. ufw's files are read, because `ufw status` is for people."""
    text = "\n".join(files.read_text(ETC / "ufw" / name) for name in ("user.rules", "user6.rules"))
    return [action for action, ports in _UFW_RULE.findall(text) if _covers(ports, port)]


def _covers(ports: str, port: int) -> bool:
    """`ports` is `any`, or a list such as `22,2379:2380`."""
    ranges = (list(map(as_number, part.split(":"))) for part in ports.split(","))
    return ports == "any" or any(ends[0] <= port <= ends[-1] for ends in ranges)


def _ufw_setting(file: str, name: str) -> str:
    return captured(rf"""^{name}=["']?(\w+)""", files.read_text(ETC / file)).lower()


def _closed_by_firewalld(ports: Sequence[int]) -> list[int]:
    """Empty if firewalld is missing or off: `firewall-cmd` has other exit statuses then."""
    closed = [
        port
        for port in ports
        if _firewall_cmd(f"--query-port={port}/tcp").status == _FIREWALLD_SAYS_NO
    ]
    # A service opens the ports of its definition, whatever its name is.
    services = _firewall_cmd("--list-services").out.split() if closed else []
    seen = set(services)
    while closed and services:
        info = _firewall_cmd(f"--info-service={services.pop()}").out
        opened = re.findall(r"(\S+)/tcp", captured(r"^ *ports:(.*)$", info))
        closed = [port for port in closed if not _covers(",".join(opened).replace("-", ":"), port)]
        services += set(captured(r"^ *includes:(.*)$", info).split()) - seen
        seen.update(services)
    return closed


def _firewall_cmd(query: str) -> process.Done:
    return process.run("firewall-cmd", query, seconds=10)


def _named(ports: Sequence[int]) -> str:
    return " and ".join(f"port {port}" for port in ports)
