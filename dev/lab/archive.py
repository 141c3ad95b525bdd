"""The archive server of a lab: which releases it has, where it runs."""

from __future__ import annotations

import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import processes, releases
from dev.lab.errors import LabError
from dev.waiting import TimedOut, eventually

if TYPE_CHECKING:
    from dev.lab.naming import Naming

_SERVER = Path(__file__).with_name("archive_server.py")
_START_SECONDS = 10.0


def publish(naming: Naming, version: str, release: Path) -> None:
    """Make the files of `release` appear below /vVERSION/ of the server."""
    link = naming.home / "archive" / f"v{version}"
    link.parent.mkdir(parents=True, exist_ok=True)
    if link.is_symlink() and link.readlink() == release:
        return
    new_link = link.with_suffix(".new")
    new_link.unlink(missing_ok=True)
    new_link.symlink_to(release)
    new_link.rename(link)


def checksums(naming: Naming) -> str:
    """Return the SHA256SUMS of all published releases but the pinned one, as one text."""
    listings = sorted((naming.home / "archive").glob("v*/SHA256SUMS"))
    return "".join(
        each.read_text() for each in listings if each.parent.name != f"v{releases.PINNED}"
    )


def ensure_serving(naming: Naming) -> bool:
    """Start the server unless it runs; return whether it was started.

    Raises LabError when it does not come up, as when every port it may take is in use.
    """
    pidfile, portfile, log = _files(naming)
    if processes.read_pidfile(pidfile) and portfile.exists():
        return False
    stop(naming)
    directory = naming.home / "archive"
    processes.launch(
        [sys.executable, "-I", str(_SERVER), str(directory), naming.gateway, str(portfile)],
        pidfile=pidfile,
        log=log,
    )

    def has_started_or_died() -> bool:
        return portfile.exists() or (pidfile.exists() and not processes.read_pidfile(pidfile))

    with suppress(TimedOut):
        eventually("the archive server", has_started_or_died, _START_SECONDS, pause=0.02)
    if not portfile.exists():
        message = f"the archive server did not start: check {log}."
        raise LabError(message)
    return True


def port(naming: Naming) -> int | None:
    """TCP port of the running server on the lab's gateway address."""
    pidfile, portfile, _ = _files(naming)
    if processes.read_pidfile(pidfile) and portfile.exists():
        return int(portfile.read_text())
    return None


def stop(naming: Naming) -> None:
    """Stop the server, if it runs."""
    pidfile, portfile, _ = _files(naming)
    process = processes.read_pidfile(pidfile)
    if process:
        processes.kill_all([process], what="the archive server")
    pidfile.unlink(missing_ok=True)
    portfile.unlink(missing_ok=True)


def _files(naming: Naming) -> tuple[Path, Path, Path]:
    home = naming.home
    return home / "archive.pid", home / "archive.port", home / "archive.log"
