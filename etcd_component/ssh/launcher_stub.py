"""A short script (the stub) that loads the launcher, so that the state need not hold a copy.

The launcher is the shell script around `ssh` that runs a step, which is one command on a machine.
Unless a destroy runs its `delete` command, a step runs only while the Pulumi program runs. The
program can therefore write the launcher into the user's private directory, and the step records
only the stub. The file is named by its hash, so that different releases can run at the same time.

A step that a destroy runs records the whole launcher, because a plain `pulumi destroy` has only the
state. Pulumi stores each script twice, so these copies make up most of a state.
"""

import hashlib
import re
import tempfile
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import ignoring
from etcd_component.ssh import launcher

# The stub sources the file, so the launcher has the same `$0`, arguments and parent process as when
# a step records it in full.
_STUB: Final = """\
fail() {{ echo "$0: $1" >&2; exit 255; }}
_own=/tmp/etcd-ssh-$(id -u)
_file=$_own/{file}
[ -O "$_own" ] && [ ! -L "$_own" ] && [ -O "$_file" ] ||
fail "$_file is missing or not yours; repeat the update, or the destroy with --run-program"
. "$_file"
"""
_FILE: Final = re.compile(r"launcher-[0-9a-f]{16}")
"""The name of the file in the stub of any release."""


def for_step(*, runs_in_destroy: bool) -> str:
    """Return the script that a step records: the launcher, or a stub that sources it.

    A step whose `delete` runs in a destroy gets the whole launcher, as a destroy runs no program.
    """
    script = launcher.script()
    return script if runs_in_destroy else _STUB.format(file=_file_name(script.encode()))


def is_stub(recorded: str) -> bool:
    """Return whether a step's script is the stub of any release, and not a whole launcher."""
    return bool(_FILE.search(recorded))


def install_launcher(recorded: str) -> None:
    """Write the launcher file that a step's stub needs, unless the file is intact.

    Do nothing if the script is not a stub. The stub of an earlier release gets the current
    launcher, which reads the same arguments. Raises WorkstationError or OSError.
    """
    if not (name := _FILE.search(recorded)):
        return
    path = launcher.own_directory() / name[0]
    with ignoring(FileNotFoundError):
        if _file_name(path.read_bytes()) == path.name:
            return
    # A step of another run may be reading the file, so replace it atomically.
    with tempfile.NamedTemporaryFile(prefix="run-", dir=path.parent, delete=False) as new:
        new.write(launcher.script().encode())
    Path(new.name).replace(path)


def _file_name(content: bytes) -> str:
    return f"launcher-{hashlib.sha256(content).hexdigest()[:16]}"
