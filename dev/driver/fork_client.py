"""The client of `forks.py`. Thousands of them start, so it imports only what is written in C."""

import _signal  # type: ignore[import-not-found]
import _socket
import marshal
import posix
import sys


def forward(address: str, argv: list[str]) -> None:
    """Have a fork run `python ARGV`; never returns."""
    _signal.signal(_signal.SIGINT, _signal.SIG_DFL)
    client = _socket.socket(_socket.AF_UNIX)
    client.connect(address)
    streams = b"".join(number.to_bytes(4, sys.byteorder) for number in range(3))
    client.sendmsg([b"."], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, streams)])
    client.sendall(marshal.dumps((argv, posix.environ, posix.getcwd(), posix.getppid())))
    status = client.recv(1)
    posix._exit(status[0] if status else 1)  # noqa: SLF001 - this is `os._exit`


if __name__ == "__main__":
    forward(sys.argv[1], sys.argv[2:])
