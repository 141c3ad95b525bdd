"""The end of a listening socket on which a thread waits."""

import contextlib
import socket


def stop_listening(listener):
    """Close it, and wake the thread, which `close` alone does not.

    That thread would resume after a signal, and take a connection from whichever listener has the
    same descriptor by then. Each change of the effective user sends such a signal.
    """
    with contextlib.suppress(OSError):
        listener.shutdown(socket.SHUT_RDWR)
    listener.close()
