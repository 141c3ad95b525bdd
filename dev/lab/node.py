"""One node as a machine: boot, orderly stop, and being killed."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import cgroups, disk, keys, mounts, network, processes
from dev.lab.errors import LabError
from dev.waiting import TimedOut, eventually

if TYPE_CHECKING:
    from collections.abc import Sequence

    from dev.lab.naming import Naming
    from dev.lab.processes import Process

_NSPAWN = Path("/run/systemd/nspawn")
_BOOT_SECONDS = 60.0
_FIRST_OUTPUT_SECONDS = 20.0
_STOP_SECONDS = 30.0


def boot(naming: Naming, number: int, layers: Sequence[Path]) -> None:
    """Start a node that is down, with its disk or a new one. Does not wait for sshd."""
    kill(naming, number)
    keys.ensure_host_keys(naming, number)
    network.ensure_namespace(naming, number)
    disk.mount(naming, number, layers)
    home = disk.home(naming, number)
    (home / "console.log").unlink(missing_ok=True)
    processes.launch(
        [
            *_restarting(cgroups.ensure(naming, number)),
            "systemd-nspawn",
            "--quiet",
            "--register=no",
            *cgroups.nspawn_options(),
            f"--directory={home / 'root'}",
            f"--machine={naming.namespace(number)}",
            f"--hostname=node{number}",
            "--resolv-conf=off",
            "--timezone=off",
            "--link-journal=no",
            f"--network-namespace-path={network.namespace_file(naming, number)}",
            # Nodes may add addresses: a virtual IP moves from node to node.
            "--capability=CAP_NET_ADMIN",
            # They read the clock's state as machines do. To set it, they lack CAP_SYS_TIME.
            "--system-call-filter=adjtimex clock_adjtime",
            "--console=pipe",
            "--boot",
        ],
        pidfile=home / "pid",
        log=home / "console.log",
    )


def _restarting(groups: Sequence[Path]) -> list[str]:
    """Return the beginning of a command line that runs the rest of it in `groups`, again and again.

    An nspawn without a scope of its own leaves a reboot to its parent process: it exits with 133.
    """
    program = (
        'n=$1; shift; while :; do (while [ "$n" -gt 0 ]; do '
        'sh -c \'echo "$PPID"\' >"$1/cgroup.procs"; shift; n=$((n - 1)); done; exec "$@"); '
        '[ "$?" -eq 133 ] || exit; done'
    )
    return ["sh", "-c", program, "sh", str(len(groups)), *map(str, groups)]


def numbers(naming: Naming) -> set[int]:
    """Return the numbers of all nodes that have anything left on this machine."""
    return {
        *network.numbers(naming),
        *naming.numbers_in(naming.nodes_home),
        *naming.numbers_in(_NSPAWN / "propagate", naming.namespace_prefix),
    }


def running(naming: Naming, number: int) -> bool:
    """Whether the node's init is running."""
    return init(naming, number) is not None


def init(naming: Naming, number: int) -> Process | None:
    """Return the host's process that is PID 1 of the node."""
    leader = supervisor(naming, number)
    if leader is None:
        # Without nspawn it cannot reboot, so it does not count as running.
        return None
    descendants = processes.descendants(leader)
    for process in processes.in_namespace(network.namespace_file(naming, number), descendants):
        if processes.is_init(process):
            return process
    return None


def supervisor(naming: Naming, number: int) -> Process | None:
    """Return the process that restarts the node's nspawn."""
    return processes.read_pidfile(disk.home(naming, number) / "pid")


def kill(naming: Naming, number: int) -> None:
    """Kill a node as a power failure does. Only its disk remains."""
    what = f"node{number}"
    init_process = init(naming, number)
    leader = supervisor(naming, number)
    if init_process:
        # All of the node's processes die with its init, and nspawn then clears up after itself.
        processes.kill_all([init_process], what=what)
    if leader:
        if init_process:
            processes.wait_until_gone([leader], seconds=5)
        processes.kill_all(processes.group_of(leader), what=what)
    # Leftovers of an nspawn that was killed alone, or while it started.
    remains = [*processes.in_namespace(network.namespace_file(naming, number))]
    remains += cgroups.members(naming, number)
    processes.kill_all(remains, what=what)
    (disk.home(naming, number) / "pid").unlink(missing_ok=True)
    _forget(naming, number)
    disk.unmount(naming, number)
    cgroups.remove(naming, number)


def _forget(naming: Naming, number: int) -> None:
    """Remove what an nspawn that was killed leaves in its own directory."""
    for kind in ("propagate", "unix-export"):
        mounts.remove_tree(_NSPAWN / kind / naming.namespace(number))
    with contextlib.suppress(OSError):
        root = disk.root(naming, number).stat()
        (_NSPAWN / "locks" / f"inode-{root.st_dev}:{root.st_ino}").unlink(missing_ok=True)


def stop(naming: Naming, number: int) -> None:
    """Shut down a running node; kill it after 30 s."""
    leader = supervisor(naming, number)
    if leader:
        for process in processes.group_of(leader):
            if process != leader:
                # nspawn shuts the node down on SIGTERM.
                process.kill(signal.SIGTERM)
        processes.wait_until_gone([leader], seconds=_STOP_SECONDS)
    kill(naming, number)


def wait_for_ssh(naming: Naming, number: int) -> None:
    """Wait until the node's sshd answers.

    Raises LabError with the end of the node's console after 60 s, or when the node died.
    """

    def failure(state: str) -> LabError:
        console, end = disk.home(naming, number) / "console.log", ""
        with contextlib.suppress(OSError):
            end = "\n".join(console.read_text(errors="replace").strip().splitlines()[-8:])
        return LabError(f"node{number} {state}; {console} ends with:\n{end}")

    def answers() -> bool:
        if _ssh_answers(naming.address(number)):
            return True
        if supervisor(naming, number) is None:
            raise failure("died while it booted")
        return False

    try:
        eventually("sshd answers", answers, _BOOT_SECONDS, pause=0.05)
    except TimedOut:
        raise failure("did not answer on port 22 in time") from None


def is_stuck(naming: Naming, number: int) -> bool:
    """Whether the node prints nothing to its console within 20 s."""
    console = disk.home(naming, number) / "console.log"

    def has_moved() -> bool:
        if _ssh_answers(naming.address(number)) or supervisor(naming, number) is None:
            return True
        return console.stat().st_size > 0

    try:
        eventually("any output", has_moved, _FIRST_OUTPUT_SECONDS, tolerate=(OSError,), pause=0.05)
    except TimedOut:
        return True
    return False


def _ssh_answers(address: str) -> bool:
    try:
        with socket.create_connection((address, 22), timeout=1) as connection:
            return connection.recv(4) == b"SSH-"
    except OSError:
        return False


def enter(naming: Naming, number: int) -> list[str]:
    """Return the beginning of a command line that runs the rest of it inside the node as root.

    Raises LabError when the node is down.
    """
    init_process = init(naming, number)
    if init_process is None:
        message = f"node{number} of lab {naming.name} is down: `python3 -m dev.lab start {number}`."
        raise LabError(message)
    clean = ["env", "-i", "HOME=/root", f"TERM={os.environ.get('TERM', 'dumb')}"]
    clean.append("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
    return ["nsenter", f"--target={init_process.pid}", "--all", *clean]
