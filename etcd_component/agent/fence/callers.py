"""Finding unknown machines that are connected to this member's peer port.

A member that was down during a restore may know none of the restored cluster's addresses. But the
members of that cluster keep connecting to it, so their connections reveal the addresses. A
connection proves nothing by itself: `check.py` then asks each such caller over TLS which cluster it
serves, as it asks any peer.
"""

from __future__ import annotations

import ipaddress
import struct
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.system import host
from etcd_component.shared.io import files
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_ESTABLISHED = "01"
_MOST = 16
"""The most callers to query. Each costs a thread, and anybody can open a connection."""


def find_unknown(own_url: str, known: Sequence[Peer]) -> list[Peer]:
    """Return the callers that are not among the `known` peers, with this member's peer port.

    The result is empty if any member has a host name. That member's address would look unknown, and
    its certificate would fail every check against the address.
    """
    urls = [urlsplit(url) for url in (own_url, *(peer.url for peer in known))]
    try:
        usual = {ipaddress.ip_address(url.hostname or "") for url in urls}
    except ValueError:
        return []
    port = urls[0].port or 0
    found = {each for each in _connected_to(port) if not each.is_loopback} - usual
    names = sorted(f"[{each}]" if ":" in str(each) else str(each) for each in found)
    return [Peer(name, f"https://{name}:{port}") for name in names[:_MOST]]


def _connected_to(port: int) -> Iterator[ipaddress.IPv4Address | ipaddress.IPv6Address]:
    for table in ("net/tcp", "net/tcp6"):
        for line in files.read_text(host.PROC / table).splitlines()[1:]:
            _, local, remote, state, _ = line.split(maxsplit=4)
            if state == _ESTABLISHED and local.endswith(f":{port:04X}"):
                # The kernel prints each four bytes as a number in the machine's byte order.
                words = struct.iter_unpack(">I", bytes.fromhex(remote.partition(":")[0]))
                address = ipaddress.ip_address(b"".join(struct.pack("=I", *each) for each in words))
                yield getattr(address, "ipv4_mapped", None) or address
