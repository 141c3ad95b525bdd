"""A tunnel is used only if the proxy has opened it."""

import socket

import pytest

from etcd_component.shared.io import proxy
from etcd_component.shared.io.proxy import Proxy, ProxyError


@pytest.mark.parametrize(
    ("answer", "message", "may_pass"),
    [
        (b"", "opens no tunnel to mirror:443", True),
        (b"SSH-2.0-OpenSSH_9.2\r\n", "is not an HTTP proxy", False),
        (b"HTTP/1.1 403 Forbidden\r\n\r\n", "denies access to mirror:443", False),
        (b"HTTP/1.1 502 Bad Gateway\r\n\r\n", "does not connect to mirror:443", True),
    ],
)
def test_any_other_answer_is_an_error(monkeypatch, answer, message, may_pass):
    near, far = socket.socketpair()
    monkeypatch.setattr(proxy, "dial", lambda *_: near)
    with near, far:
        far.sendall(answer)
        far.shutdown(socket.SHUT_WR)
        with pytest.raises(ProxyError, match=message) as error:
            Proxy("http://proxy:3128").tunnel("mirror", 443, 60)
        assert error.value.may_pass == may_pass
        assert near.fileno() == -1


def test_proxy_that_does_not_listen_is_named():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(ProxyError, match=f"the proxy {url} cannot be reached"):
            Proxy(url).tunnel("mirror", 443, 60)
