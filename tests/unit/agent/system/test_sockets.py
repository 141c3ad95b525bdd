"""What the answers of sock_diag(7) mean. No request reaches the real kernel."""

import ctypes
import errno
import socket
import struct
import sys
from contextlib import nullcontext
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


@pytest.mark.parametrize(("number", "has_ended"), [(errno.ESRCH, True), (errno.EPERM, False)])
def test_a_failed_shutdown_counts_unless_the_process_has_ended(monkeypatch, number, has_ended):
    monkeypatch.setattr(ctypes, "CDLL", lambda *_, **__: MagicMock(syscall=lambda *_: -1))
    monkeypatch.setattr(ctypes, "get_errno", lambda: number)
    with nullcontext() if has_ended else pytest.raises(PermissionError):
        sockets.shut_down(1, 3, END)


def test_a_python_without_ctypes_cannot_shut_a_connection_down(monkeypatch):
    monkeypatch.setitem(sys.modules, "ctypes", None)
    with pytest.raises(OSError, match="Python lacks the module ctypes"):
        sockets.shut_down(1, 3, END)
