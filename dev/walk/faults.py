"""Faults of machines and of `pulumi up`, and how they are reverted."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from random import Random
from typing import Self

from dev.driver.run import Run, command_line
from dev.driver.stack import Stack
from dev.lab import Lab

Revert = Callable[[], object]


@dataclass(frozen=True)
class Fault:
    """One fault during one update."""

    kind: str
    """A key of `KINDS`, or of `dev.walk.postgres.acts.DURING`."""
    node: int | None
    """Position of its machine, None for the leader's; only those `OF_MACHINES` use it."""
    after: float
    """Seconds from the start of the update."""
    lasting: float
    """Seconds; at the latest it ends with the update."""

    @classmethod
    def draw(cls, nodes: list[int], random: Random) -> Self:
        """Any fault, at any of these machines."""
        return cls(
            random.choice(sorted(KINDS)),
            random.choice([*nodes, None]),
            round(random.uniform(0.5, 20), 1),
            round(random.uniform(1, 20), 1),
        )


@dataclass(frozen=True)
class Machine:
    """What the faults of a machine act on."""

    stack: Stack
    number: int

    @property
    def lab(self) -> Lab:
        """The machines."""
        return self.stack.project.lab

    def shell(self, script: str) -> None:
        """Run a script on the machine, and ignore its result."""
        self.lab.exec(self.number, "sh", "-c", script, check=False)


@dataclass(frozen=True)
class Scene(Machine):
    """What any fault acts on."""

    run: Run


def _kill_etcd(machine: Machine) -> None:
    machine.shell("systemctl kill -s KILL etcd")


def _freeze_etcd(machine: Machine) -> Revert:
    machine.shell("systemctl kill -s STOP etcd")
    return lambda: machine.shell("systemctl kill -s CONT etcd")


def _kill_node(machine: Machine) -> Revert:
    machine.lab.kill(machine.number)
    return lambda: machine.lab.start(machine.number)


def _reboot_node(machine: Machine) -> None:
    machine.lab.reboot(machine.number)


def _cut_from_peers(machine: Machine) -> Revert:
    machine.lab.cut(machine.number, peers=True)
    return lambda: machine.lab.heal(machine.number)


def _cut_from_all(machine: Machine) -> Revert:
    machine.lab.cut(machine.number)
    return lambda: machine.lab.heal(machine.number)


def _cut_from_here(machine: Machine) -> Revert:
    machine.lab.cut(machine.number, host=True)
    return lambda: machine.lab.heal(machine.number)


def _cut_from_one(machine: Machine) -> Revert:
    others = [node.number for node in machine.lab.nodes() if node.number != machine.number]
    machine.lab.cut(machine.number, others[0])
    return lambda: machine.lab.heal(machine.number)


def _stop_sshd(machine: Machine) -> Revert:
    machine.shell("systemctl stop ssh")
    return lambda: machine.shell("systemctl start ssh")


def _fill_run(machine: Machine) -> Revert:
    machine.shell(
        "mount -o remount,size=$(($(df -k --output=used /run | tail -n 1) + 8))k /run;"
        " head -c 1M /dev/zero >/run/full"
    )
    return lambda: machine.shell("mount -o remount,size=20% /run; rm -f /run/full")


def _fill_disk(machine: Machine) -> Revert:
    machine.shell("fallocate -l $(df -B1 --output=avail /data | tail -n 1) /data/full")
    return lambda: machine.shell("rm -f /data/full")


def _kill_pulumi(scene: Scene) -> None:
    scene.run.kill()


def _kill_engine(scene: Scene) -> None:
    scene.run.kill_engine()
    scene.run.wait_until_gone(60)


def _kill_program(scene: Scene) -> None:
    for pid in scene.run.session_pids():
        if "pulumi-language-python-exec" in command_line(pid):
            os.kill(pid, signal.SIGKILL)


def _second_up(scene: Scene) -> None:
    with scene.stack.started("up", "--yes", "--skip-preview") as run:
        run.wait()


OF_MACHINES: Mapping[str, Callable[[Machine], Revert | None]] = {
    "kill etcd": _kill_etcd,
    "freeze etcd": _freeze_etcd,
    "kill node": _kill_node,
    "reboot node": _reboot_node,
    "cut node from peers": _cut_from_peers,
    "cut node from all": _cut_from_all,
    "cut node from this machine": _cut_from_here,
    "cut node from another": _cut_from_one,
    "stop sshd": _stop_sshd,
    "fill /run": _fill_run,
    "fill disk": _fill_disk,
}
KINDS: Mapping[str, Callable[[Scene], Revert | None]] = {
    **OF_MACHINES,
    "kill pulumi": _kill_pulumi,
    "kill engine": _kill_engine,
    "kill program": _kill_program,
    "second up": _second_up,
}


@contextmanager
def happening(fault: Fault, cause: Callable[[], Revert | None]) -> Iterator[None]:
    """Call `cause` at the fault's time in this context, and revert it afterwards.

    Raises the error of a fault that could not be caused or reverted.
    """
    ended = threading.Event()

    def happen() -> None:
        if ended.wait(fault.after):
            return
        if revert := cause():
            ended.wait(fault.lasting)
            revert()

    with ThreadPoolExecutor() as pool:
        happened = pool.submit(happen)
        try:
            yield
        finally:
            ended.set()
        happened.result()
