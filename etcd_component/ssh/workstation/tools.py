"""Runs OpenSSH's programs."""

import os
import shutil
import subprocess

from etcd_component.debug_log import children
from etcd_component.ssh.errors import LoginError

_SECONDS = 10
"""The default time limit. The programs take milliseconds."""


def run(
    *command: str, purpose: str = "", seconds: float = _SECONDS, **environ: str
) -> subprocess.CompletedProcess[str]:
    """Run a program without standard input. `purpose` names its host or file in the log.

    Raises LoginError if it is missing or takes longer than `seconds`.
    """
    program = shutil.which(command[0])
    if program is None:
        problem = f"{command[0]} is not installed on this machine"
        raise LoginError(problem, "install the OpenSSH client")
    try:
        return children.run(
            [program, *command[1:]],
            label=purpose and f"{command[0]} ({purpose})",
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
            timeout=seconds,
            stdin=subprocess.DEVNULL,
            env={**os.environ, **environ},
        )
    except subprocess.TimeoutExpired:
        problem = f"`{' '.join(command)}` timed out after {seconds:g} seconds"
        raise LoginError(problem, "run it by hand to find out why") from None
