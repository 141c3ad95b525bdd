"""Run the Python version of the oldest and of the newest supported Debian."""

from __future__ import annotations

from pathlib import Path

from dev.lab import base
from tests.support.packages.conda import conda

OLDEST, NEWEST = "3.9", "3.13"

_OLDEST_PACKAGE = "python=3.9.2"
"""The release in Debian 11. It comes from conda-forge, because Debian 11 is leaving the mirrors."""

_RUN = """
mount --bind "$1" "$2/mnt"
mount -o remount,bind,ro "$2/mnt"
mount --bind "$3" "$2/opt"
mount --rbind /dev "$2/dev"
mount --rbind /proc "$2/proc"
root=$2
shift 3
exec chroot "$root" /opt/bin/python3 -B "$@"
"""


def command(version: str, directory: Path, *argv: str) -> list[str]:
    """Return the command line that runs this Python version with these arguments, as root.

    It runs in a Debian system, where `directory` of this machine is mounted read-only at /mnt.
    The first time, the system is built, which takes a minute. Raises LabError when that fails.
    """
    root = base.ensure(print, base.NEXT)
    prefix = conda(_OLDEST_PACKAGE) if version == OLDEST else root / "usr"
    mounted = map(str, (directory, root, prefix))
    return ["unshare", "--mount", "sh", "-euc", _RUN, "sh", *mounted, *argv]
