"""Idle connections from a database server to etcd, which show whether an update resets any."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from dev.lab import Lab
from dev.nodes.inspection import shell
from etcd_component.advice.database_servers import FIND_CONFIGURATION, value_command

_PATHS = "; ".join([FIND_CONFIGURATION, *map(value_command, ("cacert", "cert", "key"))])

# etcd soon closes a connection without a handshake, so these use Patroni's certificate.
_PROGRAM = """
import errno, http.client, socket, ssl, sys
ca, certificate, key, *members = sys.argv[1:]
context = ssl.create_default_context(cafile=ca)
context.load_cert_chain(certificate, key)
held = {each: http.client.HTTPSConnection(each, 2379, context=context) for each in members}
for connection in held.values():
    connection.request("GET", "/version")
    connection.getresponse().read()
print("connected", flush=True)
sys.stdin.read()
for address, connection in held.items():
    if connection.sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNRESET:
        print(address)
"""


@contextmanager
def without_resets(lab: Lab, number: int, members: Iterable[str]) -> Iterator[None]:
    """Require that no member resets a connection of this node. A member that stops closes it."""
    paths = shell(lab, number, _PATHS).split()
    command = lab.exec_command(number, ["python3", "-ISc", _PROGRAM, *paths, *members])
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout
        assert run.stdout.readline() == "connected\n"
        yield
        resetting = run.communicate()[0].split()
    assert not resetting, f"connections of node{number} were reset by {resetting}"
