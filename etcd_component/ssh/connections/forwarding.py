"""A local port that `ssh` forwards through a machine, on a connection of its own."""

import contextlib
import secrets
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from etcd_component.advice.text import join
from etcd_component.ssh import client, launcher
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.errors import InspectionError, LoginError
from etcd_component.ssh.workstation import tools

_OPTIONS: Final = (
    *("-N", "-oLogLevel=INFO", "-oExitOnForwardFailure=yes"),
    *("-oServerAliveInterval=15", "-oServerAliveCountMax=4"),
)
_POLL_SECONDS: Final = 0.05


@contextlib.contextmanager
def open_tunnel(
    node: SshClient, forwarding: str, log: Path, limit: float
) -> Iterator[subprocess.Popen[bytes]]:
    """Run `ssh -L forwarding` while the context is open. Raises InspectionError.

    The port opens after the login. With OpenSSH's transport it stays closed if the login lasts
    beyond `limit`, a monotonic time.
    """
    with contextlib.ExitStack() as cleanup:
        line, options, control = "", ["-L", forwarding], None
        if node.login.uses_openssh:
            # The wrapper script around `ssh` (the launcher) clears all forwardings, to disable
            # those of the user's configuration. That would clear ours too, so ours is added after
            # the login, through a control socket.
            control = launcher.own_directory() / f"run-{secrets.token_hex(8)}"
            cleanup.callback(control.unlink, missing_ok=True)
            line, options = "true", ["-oControlMaster=yes", f"-oControlPath={control}"]
        with log.open("wb") as stderr:
            process = node.start(
                line,
                *_OPTIONS,
                *options,
                may_share=False,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=stderr,
            )
        cleanup.callback(client.abort, process)
        while control and process.poll() is None and time.monotonic() < limit:
            if control.exists():
                _add(control, forwarding)
                break
            time.sleep(_POLL_SECONDS)
        yield process


def _add(control: Path, forwarding: str) -> None:
    request = ("-F", "/dev/null", "-S", str(control), "-O", "forward", "-L", forwarding, "node")
    try:
        done = tools.run("ssh", *request, purpose=f"forward {forwarding}")
    except LoginError as error:
        raise InspectionError(join("; ", error.findings[0])) from None
    if done.returncode:
        said = done.stderr.strip().partition("\n")[0].strip()
        raise InspectionError(f"ssh cannot forward a port ({said}); run the same command again")
