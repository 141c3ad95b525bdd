"""Slow links: a `tc` filter sends chosen packets through `wirefilter` on their way to the bridge.

    filter --> tap --> vde_switch --> wirefilter --> tap --> bridge

This needs no netem, which some kernels lack. Only IPv4 is delayed, and only in one direction, by
the whole round trip. A delay has the number of the node that sends the packets, or `HOST`.
"""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import check, mounts, processes
from dev.lab.errors import LabError
from dev.lab.shell import attempt, load_module, run
from dev.waiting import TimedOut, eventually

if TYPE_CHECKING:
    from collections.abc import Callable

    from dev.lab.naming import Naming

HOST = 1
"""The number of the delay between this machine and the SSH ports of all nodes."""

_PACKAGES = {"vde_switch": "vde-switch", "wirefilter": "vde-wirefilter"}
_START_SECONDS = 20.0
# Both programs end with their standard input. wirefilter can open a tap only at its second end.
_WIRE = """
sleep infinity | vde_switch --hub --tap "$2" --sock "$1" &
until [ -S "$1/ctl" ]; do sleep 0.02; done
sleep infinity | wirefilter -v "$1:tap://$3" -d "$4"
"""
# A bridge takes the lowest address of its ports, and the nodes would keep using its former one.
_HIGHEST_MAC = "fe:ff:ff:ff:ff:ff"


def install_packages(say: Callable[[str], None]) -> None:
    """Install the programs for delays. Raises LabError if that is not possible."""

    def missing() -> list[str]:
        return [package for program, package in _PACKAGES.items() if not shutil.which(program)]

    check.install(missing, say)
    if missing():
        message = f"a delay needs the packages {' '.join(missing())}: install them."
        raise LabError(message)


def add(naming: Naming, number: int, milliseconds: int) -> None:
    """Delay the packets of a sender that has no delay yet. Raises LabError."""
    home = _home(naming, number)
    # Write this first: it tells a later run that there is something to remove.
    home.mkdir(parents=True)
    (home / "milliseconds").write_text(str(milliseconds))
    _add_taps(naming, number)
    _start_wire(naming, number, milliseconds)
    _divert(naming, number)


def remove(naming: Naming, number: int) -> None:
    """Remove a delay, or what there is of it. The packets that it holds are lost."""
    home = _home(naming, number)
    if not home.exists():
        return
    attempt(["tc", "qdisc", "delete", "dev", _source(naming, number), "clsact"])
    if leader := processes.read_pidfile(home / "pid"):
        processes.kill_all(processes.group_of(leader), what="wirefilter")
    for tap in naming.taps(number):
        attempt(["ip", "link", "delete", tap])
    mounts.remove_tree(home)


def numbers(naming: Naming) -> set[int]:
    """Return the numbers of all delays."""
    return naming.numbers_in(naming.delays_home)


def milliseconds_of(naming: Naming, number: int) -> int:
    """Return the length of a delay; 0 if there is none."""
    try:
        return int((_home(naming, number) / "milliseconds").read_text())
    except (OSError, ValueError):
        return 0


def _add_taps(naming: Naming, number: int) -> None:
    load_module("tun")
    inlet, outlet = naming.taps(number)
    for tap in (inlet, outlet):
        run(["ip", "tuntap", "add", tap, "mode", "tap"])
        attempt(["ip", "link", "set", tap, "addrgenmode", "none"])  # Fails without IPv6.
        run(["ip", "link", "set", tap, "address", _HIGHEST_MAC, "arp", "off", "up"])
    run(["ip", "link", "set", outlet, "master", naming.bridge])
    # Otherwise the bridge would send the answers into the wire too.
    run(["bridge", "link", "set", "dev", outlet, "learning", "off", "flood", "off"])


def _start_wire(naming: Naming, number: int, milliseconds: int) -> None:
    home, taps = _home(naming, number), naming.taps(number)
    command = ["sh", "-c", _WIRE, "sh", str(home / "switch"), *taps, str(milliseconds)]
    processes.launch(command, pidfile=home / "pid", log=home / "log")

    def are_up() -> bool:
        return all(Path("/sys/class/net", tap, "operstate").read_text() == "up\n" for tap in taps)

    try:
        eventually("the taps are up", are_up, _START_SECONDS, pause=0.02)
    except TimedOut:
        message = f"wirefilter did not start: check {home / 'log'}."
        raise LabError(message) from None


def _divert(naming: Naming, number: int) -> None:
    source, (inlet, _) = _source(naming, number), naming.taps(number)
    into_wire = f"action mirred egress redirect dev {inlet}"
    if number == HOST:
        side, rules = "egress", [f"match ip protocol 6 0xff match ip dport 22 0xffff {into_wire}"]
    else:
        # The first rule that matches counts, so packets to this machine pass at once.
        to_host = f"match ip dst {naming.gateway}/32 classid 1:1"
        side, rules = "ingress", [to_host, f"match ip dst {naming.network} {into_wire}"]
    run(["tc", "qdisc", "add", "dev", source, "clsact"])
    for rule in rules:
        run(f"tc filter add dev {source} {side} protocol ip priority 1 u32 {rule}".split())


def _source(naming: Naming, number: int) -> str:
    return naming.bridge if number == HOST else naming.interface(number)


def _home(naming: Naming, number: int) -> Path:
    return naming.delays_home / str(number)
