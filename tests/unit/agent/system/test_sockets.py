"""What the answers of sock_diag(7) mean. No request reaches the real kernel."""

import errno
import socket
import struct
from unittest.mock import MagicMock

import pytest

from etcd_component.agent.system import sockets

END = sockets.Socket(("10.0.0.1", 2379), ("10.0.0.2", 40000), 0, 1, socket.AF_INET, bytes(48))
NLMSG_ERROR = 2


@pytest.fixture
def answer(monkeypatch):
    """Sets the error number with which a fake kernel answers once; 0 is an acknowledgement."""
    kernel = MagicMock()
    kernel.__enter__.return_value = kernel
    monkeypatch.setattr(socket, "socket", lambda *_: kernel)

    def set_number(number):
        kernel.recv.side_effect = [struct.pack("=IHH8xi", 20, NLMSG_ERROR, 0, -number)]

    return set_number


@pytest.mark.parametrize("number", [0, errno.ENOENT, errno.ESTALE])
def test_a_reset_tells_whether_the_connection_existed(answer, number):
    answer(number)
    assert sockets.reset(END) is (number == 0)


def test_an_error_of_the_kernel_is_neither_a_reset_nor_an_empty_list(answer):
    answer(errno.EOPNOTSUPP)
    with pytest.raises(OSError, match="not supported"):
        sockets.reset(END)
    answer(errno.EOPNOTSUPP)
    with pytest.raises(OSError, match="not supported"):
        sockets.list_established(local_port=2379)
