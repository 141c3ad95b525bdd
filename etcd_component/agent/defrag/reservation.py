"""`reserve`: keep all other defragmentations off this node, so that a sweep needs no turns.

In every release, a member is defragmented only under the lock of its node's backups. So while
`etcd-cluster defrag` holds that lock on all nodes, nobody else can start.
"""

from __future__ import annotations

import select
import sys
import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide.defrag import RESERVATION, Reservation
from etcd_component.agent.system import locking
from etcd_component.agent.system.output import print_json

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import DefragOptions

_PATIENCE = 1.5
"""Seconds for a timer that only checks whether it has work."""


def run(run: Run) -> None:
    """Print this node's monotonic clock, and hold the lock until a line on stdin releases it.

    If the connection breaks instead, a step on another node may still rely on the reservation, so
    it lasts its whole time. Raises Refusal if the node is busy.
    """
    locking.hold(run.program.directory, _lock(run), run.program.name, _PATIENCE)
    locking.share(_lock(run))
    begun = time.monotonic()
    print_json({"reserved": begun})
    sys.stdout.flush()
    has_input, _, _ = select.select([sys.stdin], [], [], RESERVATION)
    if not (has_input and sys.stdin.buffer.readline()):
        time.sleep(max(begun + RESERVATION - time.monotonic(), 0))


def enter(run: Run[DefragOptions]) -> Reservation:
    """Take the lock, beside the reservation of the options if that still lasts. Raises Refusal."""
    program, lock = run.program, _lock(run)
    reservation = Reservation(run.options.reserved_until, frozenset(map(int, run.options.reserved)))
    locking.hold(program.directory, lock, program.name, run.waits.lock, shared=True)
    if reservation.lasts(time.monotonic()):
        return reservation
    # Whoever shares the lock now belongs to another sweep.
    locking.release(lock)
    locking.hold(program.directory, lock, program.name, run.waits.lock)
    return Reservation()


def _lock(run: Run) -> str:
    return f"backup-{run.paths.cluster}"
