"""A temporary etcd with restored data, for loopback clients only, without other members."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.probes import crash
from etcd_component.agent.system import locking
from etcd_component.agent.system.privileges import user
from etcd_component.shared.io import files, local_faults
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import SEARCH_PATH, SNAPSHOTS
from etcd_component.shared.machine.service import SERVICE_USER

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

LOOPBACK = "127.0.0.1"
_STOP_SECONDS = 30
_PR_SET_PDEATHSIG = 1


class NotRestorable(Exception):
    """The snapshot cannot be restored or is not as expected. The text says why."""


@dataclass(frozen=True)
class ScratchEtcd:
    """A temporary etcd process."""

    process: subprocess.Popen[bytes]
    port: int
    """The client port."""
    log: Path

    def require_running(self) -> None:
        """Raise NotRestorable if the process has exited, or Refusal if this machine caused that."""
        status = self.process.poll()
        if status is None:
            return
        last = crash.read(files.read_text(self.log))
        if fault := local_faults.find_in_output("etcd", status, last.text, self.log.parent):
            refuse(fault)
        if last.kind == crash.MACHINE:
            refuse(
                f"etcd has failed because of this machine: {last.text}. Fix that and run this again"
            )
        raise NotRestorable(f"etcd does not start with it: {last.text or 'it logged nothing'}")


def chown_to_etcd(path: Path) -> None:
    """Change the owner of a directory and its contents to etcd's user."""
    owner = user(SERVICE_USER)
    files.chown_tree(path, owner.uid, owner.gid)


@contextlib.contextmanager
def serve(program: Path, data: Path, name: str, work: Path, *options: str) -> Iterator[ScratchEtcd]:
    """Run `program` with `data`, which etcd's user must own, as a member `name`.

    The log is written to `work`. `options` are additional options of etcd; if they enable TLS,
    clients must use it.
    """
    # Let etcd's user pass through the parent directories of `work`, but not list them.
    for parent in work.parents:
        if SNAPSHOTS in (parent, *parent.parents):
            parent.chmod(0o711)
    owner = user(SERVICE_USER)
    peer, client = free_ports(2)
    client_url = f"{'https' if '--cert-file' in options else 'http'}://{LOOPBACK}:{client}"
    log = work / "log"
    with log.open("wb") as output:
        process = subprocess.Popen(
            [
                *(str(program), "--name", name, "--data-dir", str(data)),
                *("--listen-peer-urls", f"http://{LOOPBACK}:{peer}"),
                *("--listen-client-urls", client_url, "--advertise-client-urls", client_url),
                *("--log-level", "warn", *options),
            ],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            env={"PATH": SEARCH_PATH},
            pass_fds=locking.descriptors(),
            user=owner.uid,
            group=owner.gid,
            extra_groups=owner.groups,
            preexec_fn=_make_parent_death_hook(),  # noqa: PLW1509 - it takes no lock
        )
    try:
        yield ScratchEtcd(process, client, log)
    finally:
        process.terminate()
        try:
            process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def _make_parent_death_hook() -> Callable[[], None] | None:
    """Return a `preexec_fn` that has the child killed when this thread ends; None without prctl.

    The etcd of a killed agent would otherwise keep the agent's locks, and block every later run. A
    change of the user cancels the prctl setting, but `Popen` changes the user before it calls the
    hook.
    """
    try:
        import ctypes

        prctl = ctypes.CDLL(None).prctl
    except (ImportError, AttributeError):
        return None
    parent, number = os.getpid(), ctypes.c_ulong(signal.SIGKILL)

    def request() -> None:
        prctl(_PR_SET_PDEATHSIG, number)
        if os.getppid() != parent:  # The parent died before the prctl call.
            os._exit(1)

    return request


def free_ports(count: int) -> list[int]:
    """Return `count` free ports on the loopback interface."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for each in sockets:
            each.bind((LOOPBACK, 0))
        return [each.getsockname()[1] for each in sockets]
