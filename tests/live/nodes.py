"""Inspect nodes, change their addresses, and clean them between tests."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from dev.lab import Lab
from dev.lab.shell import attempt, run
from tests import foreign

FIRST = 10

_CLEAN_SINCE = "date +%s.%N >/swept"

_CLEAN = f"""
set -eu
cd /run/lock
for lock in etcd-node.*; do
  # What a killed run left at work must not write any more.
  [ ! -e "$lock" ] || flock -w 5 "$lock" true
done
if ls -d /etc/systemd/system/etcd* /run/systemd/system/etcd* 2>/dev/null | grep -q .; then
  # First what would start services again.
  systemctl stop 'etcd*.timer' 'etcd*.socket' 'etcd*.path' || :
  systemctl kill -s KILL 'etcd*.service' 2>/dev/null || :
  systemctl stop 'etcd*'
  rm -rf /etc/systemd/system/etcd* /etc/systemd/system/*/etcd* /run/systemd/system/etcd*
  systemctl daemon-reload
fi
systemctl reset-failed
rm -rf /data /etc/etcd /opt/etcd /srv/etcd* /usr/local/bin/etcd* /usr/local/sbin/etcd*
rm -rf /run/etcd* /run/lock/etcd-node.* /var/tmp/etcd* /var/lib/etcd-node
rm -rf /var/backups/etcd
{foreign.CLEAN}
! getent passwd etcd >/dev/null || userdel etcd
! getent group etcd >/dev/null || groupdel etcd
{_CLEAN_SINCE}
"""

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


def clean_nodes(lab: Lab) -> None:
    """Clean, start and reconnect all nodes. One that cannot be cleaned gets an empty disk."""

    def is_clean(number: int) -> bool:
        return lab.exec(number, "sh", "-c", _CLEAN, check=False).returncode == 0

    for node in lab.nodes():
        if node.cut_from or node.delay_ms:
            lab.heal(node.number)
    running = [node.number for node in lab.nodes() if node.running]
    with ThreadPoolExecutor() as pool:
        clean = dict(zip(running, pool.map(is_clean, running), strict=True))
    dirty = [node.number for node in lab.nodes() if not clean.get(node.number, False)]
    for number in dirty:
        lab.kill(number)
        lab.wipe(number)
    if dirty:
        lab.up(len(lab.nodes()))
    for number in dirty:
        shell(lab, number, _CLEAN_SINCE)


def readdress(lab: Lab, numbers: Mapping[int, int]) -> None:
    """Give each of these nodes another address instead of those that it has."""
    for node, number in numbers.items():
        inside = ["ip", "-n", lab.naming.namespace(node)]
        run([*inside, "-4", "address", "flush", "dev", "eth0"])
        run([*inside, "address", "add", f"{lab.naming.address(number)}/24", "dev", "eth0"])
        run([*inside, "route", "replace", "default", "via", lab.naming.gateway])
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


def journal(lab: Lab, number: int, unit: str = "etcd") -> str:
    """The journal of a unit since the node was cleaned."""
    script = f"journalctl -q -u {unit} -o cat --no-pager --since @$(cat /swept)"
    return shell(lab, number, script)
