"""Run the Python of the oldest and of the newest supported Debian."""

from __future__ import annotations

from pathlib import Path

from dev.lab import base

OLDEST, NEWEST = "bullseye", "trixie"

_RUN = """
mount --bind "$1" "$2/mnt"
mount -o remount,bind,ro "$2/mnt"
mount --rbind /dev "$2/dev"
mount --rbind /proc "$2/proc"
root=$2
shift 2
exec chroot "$root" python3 -B "$@"
"""


def command(suite: str, directory: Path, *argv: str) -> list[str]:
    """The command line that runs a Debian's own `python3` with these arguments, as root.

    `directory` of this machine is mounted read-only at /mnt there. The first time, the system
    is built, which takes a minute. Raises LabError when that fails.
    """
    root = base.ensure(print, suite)
    return ["unshare", "--mount", "sh", "-euc", _RUN, "sh", str(directory), str(root), *argv]
