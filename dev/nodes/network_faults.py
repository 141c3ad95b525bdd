"""Faults of a node's network, each for the length of a `with` block. `Lab.cut` makes partitions.

The rules are in the node's own network namespace, and leave alone what this machine sends.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from dev.lab import firewall
from dev.lab.shell import attempt, run

if TYPE_CHECKING:
    from collections.abc import Iterator
    from contextlib import AbstractContextManager

    from dev.lab import Lab

DROP, REJECT = "DROP", "REJECT"
PROHIBIT = "REJECT --reject-with icmp-admin-prohibited"
"""What firewalld does."""
NO_ROUTE = "REJECT --reject-with icmp-host-unreachable"
"""It looks like a machine that is off."""
RESET = "REJECT --reject-with tcp-reset"
"""The target that looks like a port on which nothing listens."""


@contextlib.contextmanager
def interface(lab: Lab, number: int, change: str, undo: str) -> Iterator[None]:
    """A change of the node's network. Both texts are arguments of `ip`."""
    inside = ["ip", "-n", lab.naming.namespace(number)]
    run([*inside, *change.split()])
    try:
        yield
    finally:
        attempt([*inside, *undo.split()])


@contextlib.contextmanager
def rules(lab: Lab, number: int, *lines: str, ipv6: bool = False) -> Iterator[None]:
    """Rules of iptables, each of which begins with its chain."""
    program = firewall.backend().replace("iptables", "ip6tables" if ipv6 else "iptables")
    inside = ["ip", "netns", "exec", lab.naming.namespace(number), program, "-w"]
    with contextlib.ExitStack() as added:
        for line in lines:
            run([*inside, "-I", *line.split()])
            # A node that was replaced meanwhile has lost its rules.
            added.callback(attempt, [*inside, "-D", *line.split()])
        yield


def closed_port(
    lab: Lab, number: int, port: int = 2380, how: str = REJECT, *, outgoing: bool = False
) -> AbstractContextManager[None]:
    """A reloaded firewall: established connections go on, and new ones between nodes fail."""
    chain = _between_nodes(lab, outgoing=outgoing)
    return rules(lab, number, f"{chain} -p tcp --syn --dport {port} -j {how}")


def small_mtu(lab: Lab, number: int, size: int = 1400) -> AbstractContextManager[None]:
    """The path from the other nodes drops larger packets, and all of ICMP."""
    chain = _between_nodes(lab, outgoing=False)
    large = f"-m length --length {size + 1}:65535"
    return rules(lab, number, f"{chain} {large} -j DROP", f"{chain} -p icmp -j DROP")


def packet_loss(lab: Lab, number: int, share: float = 0.25) -> AbstractContextManager[None]:
    """The path from the other nodes drops this share of the packets, at random."""
    chain = _between_nodes(lab, outgoing=False)
    return rules(lab, number, f"{chain} -m statistic --mode random --probability {share} -j DROP")


@contextlib.contextmanager
def silent_name_server(lab: Lab, number: int, domain: str) -> Iterator[None]:
    """The node must ask the DNS for this domain, and its name server on loopback never answers."""
    saved = {
        file: lab.exec(number, "cat", file).stdout for file in ("/etc/hosts", "/etc/resolv.conf")
    }
    with rules(lab, number, "INPUT -i lo -p udp --dport 53 -j DROP"):
        try:
            lab.exec(number, "tee", "/etc/resolv.conf", stdin="nameserver 127.0.0.1\n")
            lab.exec(number, "sed", "-i", f"/{domain}/d", "/etc/hosts")
            yield
        finally:
            for file, text in saved.items():
                lab.exec(number, "tee", file, stdin=text)


def _between_nodes(lab: Lab, *, outgoing: bool) -> str:
    chain = "OUTPUT -o eth0 ! -d" if outgoing else "INPUT -i eth0 ! -s"
    return f"{chain} {lab.naming.gateway}"
