"""The log of one command, on standard error for `-v` and in the file of ETCD_CLUSTER_LOG.

Pulumi stores whatever a Pulumi program prints. To keep log lines out of that record, the program
appends them to a temporary file, which the command follows like `tail -f`. Unlike a full pipe, a
file cannot block an update.
"""

import contextlib
import os
import tempfile
import threading
from collections.abc import Iterator
from typing import Final

from etcd_component.cli import terminal
from etcd_component.cli.variables import set_temporarily
from etcd_component.debug_log import handlers

_POLL_SECONDS: Final = 0.05


@contextlib.contextmanager
def command_log(*, is_verbose: bool) -> Iterator[None]:
    """Write the log of this process, and of the programs that it starts, during the block."""
    with contextlib.ExitStack() as context:
        writers = handlers.file_writers(handlers.FILE_VARIABLE, warn=_warn)
        if handlers.FILE_VARIABLE in os.environ:
            # Pass the program an absolute path, because it may run in another directory. If the
            # file cannot be written, pass none, so that the program does not repeat the warning.
            path = handlers.path_in(handlers.FILE_VARIABLE) if writers else ""
            context.enter_context(set_temporarily({handlers.FILE_VARIABLE: path}))
        if is_verbose:
            try:
                writers.append(context.enter_context(_relay()))
            except OSError as error:
                _warn(f"-v omits the program's lines ({error.strerror}). Fix: set TMPDIR")
                writers.append(terminal.say)
        handlers.write_to(writers)
        context.callback(handlers.write_to, ())
        yield


def _warn(text: str) -> None:
    terminal.say(f"warning: {text}")


@contextlib.contextmanager
def _relay() -> Iterator[handlers.Writer]:
    """Print the Pulumi program's log lines as they come; yield a writer for our own lines.

    The writer first prints the program's pending lines, so that all lines stay in order.
    """
    lock, ended, unfinished = threading.Lock(), threading.Event(), b""

    def show(*own: str) -> None:
        nonlocal unfinished
        with lock, contextlib.suppress(OSError):
            *lines, unfinished = (unfinished + file.read()).split(b"\n")
            if lines or own:
                terminal.say(*(line.decode(errors="replace") for line in lines), *own)

    def follow() -> None:
        while not ended.wait(_POLL_SECONDS):
            show()
        show()

    with (
        tempfile.NamedTemporaryFile(prefix="etcd-log-", buffering=0) as file,
        set_temporarily({handlers.RELAY_VARIABLE: file.name}),
    ):
        thread = threading.Thread(target=follow, daemon=True)
        thread.start()
        try:
            yield show
        finally:
            ended.set()
            thread.join()
