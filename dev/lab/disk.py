"""A node's disk: an overlay with its changes on the shared base system."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import keys, lean, mounts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from dev.lab.naming import Naming


def home(naming: Naming, number: int) -> Path:
    """Directory of one node: its disk, its pidfile, its console log."""
    return naming.nodes_home / str(number)


def root(naming: Naming, number: int) -> Path:
    """Where the node's file system is mounted on the host while it runs."""
    return home(naming, number) / "root"


def mount(naming: Naming, number: int, layers: Sequence[Path]) -> None:
    """Mount the node's disk over a system; configure a new disk for this node first."""
    unmount(naming, number)
    mounts.overlay(
        f"etcd-lab-{naming.name}", home(naming, number), layers, volatile=lean.skips_sync()
    )
    if not (home(naming, number) / "upper/etc/hostname").exists():
        _configure(naming, number, root(naming, number))


def select_system(naming: Naming, number: int, system: str) -> None:
    """Record which system a node runs, if it is not the usual base system."""
    home(naming, number).mkdir(parents=True, exist_ok=True)
    (home(naming, number) / "system").write_text(system)


def selected_system(naming: Naming, number: int) -> str | None:
    """Name of the system that a node runs; None for the usual base system."""
    file = home(naming, number) / "system"
    return file.read_text() if file.exists() else None


def unmount(naming: Naming, number: int) -> None:
    """Unmount the node's disk, if it is mounted, however often."""
    mounts.unmount_below(home(naming, number))


def empty(naming: Naming, number: int) -> None:
    """Delete everything that the node has written. The node must be down."""
    unmount(naming, number)
    for layer in ("upper", "work"):
        mounts.remove_tree(home(naming, number) / layer)


def _configure(naming: Naming, number: int, root: Path) -> None:
    # Without its own name here, every sudo waits for DNS.
    (root / "etc/hosts").write_text(
        f"127.0.0.1 localhost\n::1 localhost\n{naming.address(number)} node{number}\n"
    )
    (root / "etc/resolv.conf").write_text(resolvers())
    keys.install(naming, number, root)
    if lean.is_wanted():
        lean.trim(root)
    # Last: this file marks the disk as complete.
    (root / "etc/hostname").write_text(f"node{number}\n")


def resolvers() -> str:
    """Return the host's resolv.conf, or systemd-resolved's if that only points to the host."""
    for path in (Path("/etc/resolv.conf"), Path("/run/systemd/resolve/resolv.conf")):
        lines = path.read_text().splitlines() if path.exists() else []
        useful = [
            line
            for line in lines
            if not line.startswith(("#", "nameserver 127.", "nameserver ::1"))
        ]
        if any(line.startswith("nameserver") for line in useful):
            return "\n".join(useful) + "\n"
    return ""
