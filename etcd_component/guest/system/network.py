"""The names and addresses that belong to this server."""

from __future__ import annotations

import socket
from contextlib import suppress

_DISCARD_PORT = 9


def is_own(host: str) -> bool:
    """Return whether a name or an address leads to this server. Sends nothing to the host."""
    with suppress(OSError, UnicodeError):
        found = socket.getaddrinfo(host, None, type=socket.SOCK_DGRAM)
        return any(_can_send_from(family, str(address[0])) for family, *_, address in found)
    return False


def _can_send_from(family: socket.AddressFamily, address: str) -> bool:
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as unused:
        unused.bind((address, 0))
        # A server with a virtual IP often has `ip_nonlocal_bind`, with which any address can be
        # bound. The kernel still finds no route from another machine's address.
        unused.connect((address, _DISCARD_PORT))
        return True
    return False
