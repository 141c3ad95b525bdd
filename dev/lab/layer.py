"""A layer on top of a system: what a script changes in it."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING

from dev.lab import cache, disk, mounts
from dev.lab.shell import run

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


def add(
    name: str, script: str, below: tuple[Path, ...], say: Callable[[str], None]
) -> tuple[Path, ...]:
    """Return the layers `below` with one more on top, which is built unless the cache has it.

    Raises LabError when the script fails.
    """
    key = hashlib.sha256(f"{below[0].parent.name}\n{script}".encode()).hexdigest()[:12]

    def build(target: Path) -> None:
        say(f"system ({name}): building (once)")
        mounts.overlay(f"etcd-lab-{name}", target, below)
        root = target / "root"
        try:
            (root / "etc/resolv.conf").write_text(disk.resolvers())
            run(["chroot", str(root), "sh"], stdin=script)
            (root / "etc/resolv.conf").unlink(missing_ok=True)
        finally:
            mounts.unmount_below(root)

    return cache.cached(f"lab-base/{name}-{key}", build) / "upper", *below
