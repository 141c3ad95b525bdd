"""The kernel lets the agent end a connection of another process, without destroying its socket.

No test on nodes shows this, because `pidfd_getfd` is not permitted in their containers.
"""

import socket
import subprocess

import pytest

from etcd_component.agent.system import sockets
from tests.support.running.waiting import NEVER

pytestmark = pytest.mark.root
NOBODY = 65534


def test_only_the_named_connection_of_another_user_ends():
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        with socket.create_connection(address, NEVER) as client:
            with server.accept()[0] as accepted:
                echo = subprocess.Popen(["cat"], stdin=accepted, stdout=accepted, user=NOBODY)
            with echo:
                try:
                    (end,) = sockets.list_established(local_port=address[1])
                    descriptor = sockets.descriptors_of(echo.pid)[end.inode]
                    sockets.shut_down(echo.pid, descriptor, end._replace(inode=end.inode + 1))
                    sockets.shut_down(echo.pid, 999, end)
                    client.sendall(b"open")
                    assert client.recv(4) == b"open"
                    sockets.shut_down(echo.pid, descriptor, end)
                    assert client.recv(4) == b""
                finally:
                    echo.kill()
    sockets.shut_down(echo.pid, descriptor, end)
