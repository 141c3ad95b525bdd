"""The lab's network: a bridge, a namespace for each node, and NAT for package downloads."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import delay, firewall
from dev.lab.errors import LabError
from dev.lab.shell import attempt, load_module, run

if TYPE_CHECKING:
    from dev.lab.naming import Naming

_NAMESPACES = Path("/run/netns")
_INTERFACES = Path("/sys/class/net")
_BRIDGE_FILTER = Path("/proc/sys/net/bridge/bridge-nf-call-iptables")


def namespace_file(naming: Naming, number: int) -> Path:
    """File by which the network namespace of a node is known."""
    return _NAMESPACES / naming.namespace(number)


def ensure_bridge(naming: Naming) -> None:
    """Create the bridge with the host's address and NAT for the nodes.

    Raises LabError if another interface of this host uses the subnet.
    """
    require_free_subnet(naming)
    bridge = naming.bridge
    if not (_INTERFACES / bridge).exists():
        run(["ip", "link", "add", bridge, "type", "bridge"])
    run(["ip", "address", "replace", f"{naming.gateway}/24", "dev", bridge])
    run(["ip", "link", "set", bridge, "up"])
    firewall.apply(naming, firewall.cuts(naming))


def filter_between_nodes(naming: Naming) -> None:
    """Pass the packets between nodes through iptables. Raises LabError if the kernel cannot."""
    load_module("br_netfilter")
    # The kernel accepts the bridge's setting even without the module.
    if not _BRIDGE_FILTER.exists():
        message = (
            "a cut between nodes would have no effect, because the kernel module br_netfilter is"
            " not loaded: run `modprobe br_netfilter` as root, outside any container."
        )
        raise LabError(message)
    run(["ip", "link", "set", naming.bridge, "type", "bridge", "nf_call_iptables", "1"])


def ensure_namespace(naming: Naming, number: int) -> None:
    """Make the network namespace of a node, with its address, and plug it into the bridge."""
    namespace, interface = naming.namespace(number), naming.interface(number)
    inside = ["ip", "-n", namespace]
    plugged_in = namespace_file(naming, number).exists() and (_INTERFACES / interface).exists()
    if plugged_in and attempt([*inside, "route", "show", "default"]).stdout.strip():
        return
    # A run that was killed may have left an incomplete network.
    remove_namespace(naming, number)
    run(["ip", "netns", "add", namespace])
    run(
        [
            *("ip", "link", "add", interface, "type", "veth"),
            *("peer", "name", "eth0", "netns", namespace),
        ]
    )
    run(["ip", "link", "set", interface, "master", naming.bridge, "up"])
    run([*inside, "link", "set", "lo", "up"])
    run([*inside, "link", "set", "eth0", "up"])
    run([*inside, "address", "add", f"{naming.address(number)}/24", "dev", "eth0"])
    run([*inside, "route", "add", "default", "via", naming.gateway])


def remove_namespace(naming: Naming, number: int) -> None:
    """Remove the network of one node, or what there is of it."""
    delay.remove(naming, number)
    if (_INTERFACES / naming.interface(number)).exists():
        attempt(["ip", "link", "delete", naming.interface(number)])
    path = namespace_file(naming, number)
    if path.exists():
        attempt(["ip", "netns", "delete", path.name])
        # A run that was killed can leave the file without the mount, which ip refuses to delete.
        path.unlink(missing_ok=True)


def remove(naming: Naming) -> None:
    """Remove the lab's network, or what is left of it."""
    for number in delay.numbers(naming):
        delay.remove(naming, number)
    for number in numbers(naming):
        remove_namespace(naming, number)
    firewall.remove(naming)
    if (_INTERFACES / naming.bridge).exists():
        run(["ip", "link", "delete", naming.bridge])


def numbers(naming: Naming) -> set[int]:
    """Return the numbers of nodes that have something of a network on this machine."""
    return {
        *naming.numbers_in(_NAMESPACES, naming.namespace_prefix),
        *naming.numbers_in(_INTERFACES, naming.interface_prefix),
    }


def require_free_subnet(naming: Naming) -> None:
    """Raise LabError if another interface of this host has an address of the lab."""
    for interface in json.loads(run(["ip", "-json", "-4", "address", "show"])):
        for entry in interface.get("addr_info", []):
            taken = str(entry.get("local", "")).startswith(f"{naming.subnet}.")
            if taken and interface["ifname"] != naming.bridge:
                message = (
                    f"{interface['ifname']} of this host already has {entry['local']}, and the lab"
                    f" needs {naming.subnet}.0/24: free that subnet, or give `python3 -m dev.lab`"
                    " another one with --subnet."
                )
                raise LabError(message)
