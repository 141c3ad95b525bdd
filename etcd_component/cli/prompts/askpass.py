"""The password for sudo during one command, from the user's askpass program or from `-K`.

The password goes to the launchers: the shell scripts around `ssh` that run commands on machines
with the transport openssh.
"""

import contextlib
import getpass
import os
import socket
import sys
import tempfile
import threading
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from etcd_component.cli.variables import set_temporarily
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import launcher
from etcd_component.ssh.sudo.sudo_password import ASKPASS, RUN

_PROGRAM: Final = str(Path(__file__).absolute().with_suffix(".sh"))
"""The askpass script. It is in the package, because the temporary directory may be noexec."""


@contextlib.contextmanager
def provide(*, ask: bool) -> Iterator[None]:
    """Provide sudo's password to all launchers while the context is open.

    The launchers, including those that `pulumi` starts, also get a common run ID. Raises
    ReportedError.
    """
    variables = {RUN: str(os.getpid())}
    with contextlib.ExitStack() as held:
        if ask:
            variables[ASKPASS] = _PROGRAM
            variables["ETCD_SUDO_PYTHON"] = sys.executable
            variables["ETCD_SUDO_SOCKET"] = held.enter_context(_serve_on_socket(_ask_password()))
        elif "/" in (program := os.environ.get(ASKPASS, "")):
            # Make the path absolute, because the launchers run in the project's directory.
            variables[ASKPASS] = str(Path(program).absolute())
        held.enter_context(set_temporarily(variables))
        yield


def _ask_password() -> bytes:
    with warnings.catch_warnings(action="ignore", category=getpass.GetPassWarning):
        try:
            password = getpass.getpass("Password for sudo: ")
        except (OSError, EOFError, UnicodeDecodeError):
            password = ""
    if not password:
        raise ReportedError(
            f"-K has read no password. Type it on a terminal, or omit -K and set {ASKPASS} to a"
            " program that prints it"
        )
    return os.fsencode(password) + b"\n"


@contextlib.contextmanager
def _serve_on_socket(line: bytes) -> Iterator[str]:
    """Yield the path of a socket from which only this user can read the line."""
    has_ended = threading.Event()

    def serve() -> None:
        while not has_ended.is_set():
            with contextlib.suppress(OSError), server.accept()[0] as reader:
                reader.sendall(line)

    with (
        tempfile.TemporaryDirectory(
            prefix=f"sudo-{os.getpid()}-", dir=launcher.own_directory()
        ) as directory,
        socket.socket(socket.AF_UNIX) as server,
    ):
        server.bind(path := f"{directory}/socket")
        server.listen()
        # Closing a socket does not wake the thread that waits in `accept`, so use a timeout to let
        # the thread see `has_ended`.
        server.settimeout(1)
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield path
        finally:
            has_ended.set()
