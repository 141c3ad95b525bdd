"""Inspect nodes, and change their addresses."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

from dev.lab import Lab
from dev.lab.shell import attempt, run

FIRST = 10

_TRACES = """
ls -d /data/* /etc/etcd /opt/etcd /run/etcd* /run/lock/etcd* /usr/local/sbin/etcd* \
  /usr/local/bin/etcd* /etc/systemd/system/etcd* /etc/systemd/system/*/etcd* \
  /var/tmp/etcd* /tmp/etcd* /tmp/tmp.* /var/lib/etcd* 2>/dev/null
getent passwd etcd
getent group etcd
systemctl list-units --all --plain --no-legend 'etcd*'
ss -Hltn | grep -E ':(2379|2380) '
for process in /proc/[0-9]*; do
  grep -lE '(^|/)etcd' "$process/comm" 2>/dev/null
done
:
"""


def readdress(lab: Lab, numbers: Mapping[int, int]) -> None:
    """Give each of these nodes another address instead of those that it has."""
    for node, number in numbers.items():
        inside = ["ip", "-n", lab.naming.namespace(node)]
        run([*inside, "-4", "address", "flush", "dev", "eth0"])
        run([*inside, "address", "add", f"{lab.naming.address(number)}/24", "dev", "eth0"])
        run([*inside, "route", "replace", "default", "via", lab.naming.gateway])
    forget_neighbours(lab)


def forget_neighbours(lab: Lab) -> None:
    """Empty the ARP caches, after an address has moved to another network card."""
    for node in lab.nodes():
        attempt(["ip", "-n", lab.naming.namespace(node.number), "neigh", "flush", "all"])
    run(["ip", "neigh", "flush", "dev", lab.naming.bridge])


def traces(lab: Lab, number: int) -> list[str]:
    """Files, users, units, ports and processes of etcd and of this project on a node."""
    return lab.exec(number, "sh", "-c", _TRACES).stdout.splitlines()


def shell(lab: Lab, number: int, script: str, *, stdin: str = "", check: bool = True) -> str:
    """Run a script as root on a node; return its output."""
    return lab.exec(number, "sh", "-c", script, stdin=stdin, check=check).stdout.strip()


@dataclass(frozen=True)
class Process:
    """A running etcd, identified by its PID and start time."""

    pid: int
    started: int
    """Microseconds since the node's start."""


def process(lab: Lab, number: int, unit: str = "etcd") -> Process:
    """The main process of an instance."""
    properties = shell(
        lab, number, f"systemctl show --value -p MainPID -p ExecMainStartTimestampMonotonic {unit}"
    )
    pid, started = sorted(int(line) for line in properties.split())
    return Process(pid, started)


def processes(lab: Lab, count: int, unit: str = "etcd") -> list[Process]:
    """The main processes on the first nodes."""
    return [process(lab, FIRST + position, unit) for position in range(count)]


def logins(lab: Lab, number: int) -> list[tuple[str, str]]:
    """Return the user and the source address of each SSH login since the node was cleaned."""
    log = shell(lab, number, "journalctl --sync; journalctl -q -t sshd -t sshd-session -o cat")
    return re.findall(r"Accepted publickey for (\S+) from (\S+) ", log)


def journal(lab: Lab, number: int, unit: str = "etcd") -> str:
    """The journal of a unit since the node was cleaned."""
    return shell(lab, number, f"journalctl --sync; journalctl -q -u {unit} -o cat --no-pager")
