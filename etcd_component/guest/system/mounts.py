"""Files that are mounted individually, as in a container.

Such a mount keeps showing the old file after the file is replaced.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterable
from pathlib import Path

from etcd_component.advice.database_servers import AFTER_LEADER, BEFORE_RESTART
from etcd_component.guest.system import accounts
from etcd_component.guest.system.processes import Process


def is_mounted(file: Path) -> bool:
    """Return whether this single file is bind-mounted in the mount namespace of any process.

    `file` must not be a link.
    """
    namespaces = {}
    for at in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            namespaces[(at / "ns/mnt").readlink(), (at / "root").readlink()] = at
    for at in namespaces.values():
        for line in _text(at / "mountinfo").split("\n")[:-1]:
            source, target = (Path(_unescape(word)) for word in line.split(" ")[3:5])
            # Compare the names first, because accessing a dead mount would hang.
            with contextlib.suppress(OSError):
                if file.name in {source.name, target.name} and file.samefile(f"{at}/root{target}"):
                    return True
    return False


def _unescape(word: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), word)


def find_differing(process: Process | None, paths: Iterable[Path | str]) -> list[str]:
    """Return the paths whose content differs between a process's view and the host's."""
    views = {str(path): path_seen_by(process, Path(path)) for path in paths if path}
    return [
        path for path, view in views.items() if view != Path(path) and _text(view) != _text(path)
    ]


def path_seen_by(process: Process | None, path: Path) -> Path:
    """Return a path through which this process can read what `process` sees at `path`."""
    with contextlib.suppress(OSError):
        if process and not Path(f"/proc/{process.pid}/ns/mnt").samefile("/proc/self/ns/mnt"):
            root = f"/proc/{process.pid}/root"
            # An absolute link below `root` would lead back to the host's file, so resolve a link
            # first, and look up its target below `root`.
            is_link = Path(f"{root}{path}").is_symlink()
            return Path(f"{root}{os.path.realpath(path) if is_link else path}")
    return path


def _text(path: Path | str) -> str:
    with contextlib.suppress(OSError):
        return accounts.read(path)
    return ""


def advice(title: str, paths: Iterable[str], *, is_patroni: bool) -> str:
    """Return the problem and fix for a program that sees other content at these paths."""
    when = f"while Patroni is paused. {BEFORE_RESTART}" if is_patroni else AFTER_LEADER
    return (
        f"{title} runs with its own mounts, as in a container, and does not see this server's"
        f" {', '.join(paths)}; the mount of a single file keeps a replaced one. Fix: mount the"
        f" whole directory at the same path, and restart it {when}"
    )
