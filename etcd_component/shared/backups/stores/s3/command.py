"""Credentials from a command, in the format of `credential_process` in AWS's tools.

The command's output may be a secret, so no message quotes its standard output or standard error.
"""

from __future__ import annotations

import contextlib
import os
import select
import shlex
import signal
import subprocess
import time
from typing import TYPE_CHECKING

from etcd_component.etcd_api.call_log import logged
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.stores.s3 import temporary
from etcd_component.shared.machine import scratch
from etcd_component.shared.machine.paths import SEARCH_PATH

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.shared.backups.stores.s3.signature import S3Credentials

_SANDBOX = (
    ". In the backup service it sees no home directories, and should write only to $HOME"
    " (see `etcd-cluster help backup-targets/a-command`)"
)


def fetch(command: str, *, on_node: bool = True, seconds: float = 30) -> S3Credentials:
    """Run the command for at most `seconds`, and return its credentials. Raises StoreError.

    On a node, the command gets the same environment whether a timer or a person starts it.
    Elsewhere it gets the user's environment.
    """
    argv = shlex.split(command)
    try:
        if on_node:
            with scratch.directory("etcd-credentials-") as home:
                output = _capture_output(argv, seconds, {"PATH": SEARCH_PATH, "HOME": home}, home)
        else:
            output = _capture_output(argv, seconds, None, None)
        document = temporary.parse_document(output)
        if document.get("Version") == 1:
            return temporary.extract_credentials(document, "SessionToken")
        problem = "prints no credentials (Version is not 1): correct it"
    except ValueError as error:
        problem = f"prints no credentials ({error}): correct it"
    except OSError as error:
        problem = f"cannot be started ({error.strerror}): install it, and make it executable"
    except subprocess.TimeoutExpired:
        problem = f"did not end within {seconds:g} s: run it by hand to see what it waits for"
    except subprocess.CalledProcessError as error:
        problem = f"ended with status {error.returncode}: run it by hand to see its message"
    raise StoreError(f"the credential process {argv[0]} {problem}{_SANDBOX if on_node else ''}")


@logged("credential process")
def _capture_output(
    argv: Sequence[str], seconds: float, env: Mapping[str, str] | None, cwd: str | None
) -> bytes:
    """Run the command and return its standard output.

    Unlike `process.run`, this limits the output, and passes no locks to the user's program.
    """
    deadline, output = time.monotonic() + seconds, b""
    with subprocess.Popen(
        argv,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        env=env,
        cwd=cwd,
        start_new_session=True,
    ) as child:
        assert child.stdout
        try:
            while len(output) <= temporary.LARGEST:
                left = max(deadline - time.monotonic(), 0)
                if not select.select([child.stdout], [], [], left)[0]:
                    raise subprocess.TimeoutExpired(argv[0], seconds)
                if piece := os.read(child.stdout.fileno(), temporary.LARGEST):
                    output += piece
                elif status := child.wait(deadline - time.monotonic()):
                    raise subprocess.CalledProcessError(status, argv[0])
                else:
                    break
        finally:
            if child.returncode is None:
                with contextlib.suppress(OSError):
                    os.killpg(child.pid, signal.SIGKILL)
    return output
