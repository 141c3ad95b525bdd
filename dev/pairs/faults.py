"""Faults of the third member's network, disk and login, which last until a step names them."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from dev.lab import Lab
from dev.nodes import login_faults, machine_faults, network_faults
from dev.pairs.cells import Fault
from dev.pairs.scene import Scene
from dev.waiting import TimedOut, eventually
from dev.walk.damage import number_of
from dev.walk.invariants import ADVICE, Violation
from etcd_component.advice.remedy import Action, Manual, Step

_NAME, _POSITION = "etcd-3", Scene.machine_of(3)
_NUMBER = number_of(_POSITION)
_FLUSH = 1.5
"""Seconds."""
_POLL = 0.1
_RETRANSMISSION = 120
"""Seconds: the longest pause of TCP before it repeats a lost packet."""
_USE_UP_INODES = """mkdir /data/many; cd /data/many
seq "$(df --output=iavail . | tail -n 1)" | xargs touch || :"""
_HANG = 'case $BASH_EXECUTION_STRING in *" rollout "*) touch /root/hangs; sleep 300;; esac\n'

Inject = Callable[[Scene], AbstractContextManager[None]]


@dataclass(frozen=True)
class Kind:
    """How a fault is made, and how a message names it."""

    inject: Inject
    cause: str = ""
    """A regular expression. Without one, the injection ends with the cell's next step."""
    may_stay: bool = False
    """Whether the cluster is healthy in spite of it, so that the status need not name it."""
    serves: bool = True
    """Whether the member is sure to answer this machine's reads."""


class Injected:
    """The fault of one cell, if it has one."""

    def __init__(self, scene: Scene) -> None:
        """There is none yet."""
        self._scene, self._injection = scene, ExitStack()
        self._kind: Kind | None = None

    def begin(self, kind: Kind) -> None:
        """Inject it."""
        self._injection.enter_context(kind.inject(self._scene))
        self._kind = kind

    def after_next_step(self) -> None:
        """End a fault that strikes once. Raises Violation if the step has not named it."""
        if self._kind and not self._kind.cause:
            self.cure()

    def cure(self) -> None:
        """End it, unless it has ended."""
        self._kind = None
        self._injection.close()

    @property
    def unserving(self) -> set[int]:
        """The machines that it is no use to wait for."""
        return {_POSITION} if self._kind and not self._kind.serves else set()

    def is_cured_by(self, step: Step) -> bool:
        """Whether a step names the cause, and blames no other member."""
        if not (self._kind and isinstance(step, Manual)):
            return False
        # Without a third member, nothing shows at which end of their link the fault is.
        is_other_end = _NAME in step.words and set(self._scene.cluster.members) in ({1, 3}, {2, 3})
        is_located = step.instance in {"", _NAME} or is_other_end
        return is_located and bool(re.search(self._kind.cause, step.words))

    def cure_in(self, error: str, *, is_observed: bool) -> Manual | None:
        """The step in an error that cures a fault which the status need not name.

        `is_observed`: whether the status has asked the members.
        """
        if not self._kind:
            return None
        if not self._kind.may_stay:
            error = error.partition("Fix:")[2].partition("; then run")[0]
            if is_observed or _NAME not in error:
                return None
        found = re.search(self._kind.cause, error)
        return Manual(Action.OTHER, found[0]) if found else None

    def require_harmless(self) -> None:
        """Raises Violation if a status without problems overlooks it."""
        if self._kind and not self._kind.may_stay:
            raise Violation(ADVICE, f"the status is content, and {_NAME} still has its fault")


def _on_node(inject: Callable[[Lab, int], AbstractContextManager[None]]) -> Inject:
    return lambda scene: inject(scene.site.lab, _NUMBER)


def _losing_packets(inject: Callable[[Lab, int], AbstractContextManager[None]]) -> Inject:
    """After the cure, etcd's connections stay stuck until TCP tries again."""

    @contextmanager
    def until_reconnected(scene: Scene) -> Iterator[None]:
        begun = time.monotonic()
        with inject(scene.site.lab, _NUMBER):
            yield
        # The pauses double, so none is longer than the loss has lasted.
        seconds = min(time.monotonic() - begun, _RETRANSMISSION)
        with suppress(TimedOut):
            eventually("it serves", lambda: _POSITION in scene.members.serving(), seconds, pause=1)

    return until_reconnected


@contextmanager
def _in_background(work: Callable[[threading.Event], None]) -> Iterator[None]:
    """The event is set when the block is over."""
    over = threading.Event()
    with ThreadPoolExecutor() as pool:
        future = pool.submit(work, over)
        try:
            yield
        finally:
            over.set()
    future.result()


@contextmanager
def _cut_off(lab: Lab, number: int) -> Iterator[None]:
    lab.cut(number, peers=True)
    try:
        yield
    finally:
        lab.heal(number)


def _slow_disk(lab: Lab, number: int) -> AbstractContextManager[None]:
    """The delay belongs to one process, so it is renewed after each restart."""

    def delay_each_etcd(over: threading.Event) -> None:
        while not over.wait(_POLL):
            with suppress(AssertionError, OSError, ValueError):  # No etcd runs, or it has ended.
                etcd = machine_faults.etcd_process(lab, number)
                with machine_faults.slow_disk(lab, number, _FLUSH):
                    while not over.wait(5 * _POLL) and _is_traced(etcd):
                        pass

    return _in_background(delay_each_etcd)


def _is_traced(pid: int) -> bool:
    """Whether all its threads are: strace can miss those that start while it attaches."""
    threads = Path(f"/proc/{pid}/task").iterdir()
    return all("TracerPid:\t0" not in (each / "status").read_text() for each in threads)


def _no_inodes(lab: Lab, number: int) -> AbstractContextManager[None]:
    """Without the restart of `machine_faults.no_inodes`, which would load half-applied files."""
    return login_faults.changed(lab, number, _USE_UP_INODES, "rm -r /data/many")


@contextmanager
def _closed_home(scene: Scene) -> Iterator[None]:
    """The inventory gets a login with sudo. The cure is another login, so the home stays closed."""
    login_faults.close_home(scene.site.lab, _NUMBER, "admin")
    inventories = scene.story.inventories
    inventories[:] = (each.using(ansible_user="admin") for each in inventories)
    yield
    inventories[:] = (each.using(ansible_user=None) for each in inventories)


@contextmanager
def _power_cut(scene: Scene) -> Iterator[None]:
    """The power fails during the member's rollout, or else after the update, and stays off."""
    home, has_struck = scene.machines.root(_POSITION) / "root", threading.Event()
    start_file = home / ".bashrc"
    former = start_file.read_text()

    def cut_power(over: threading.Event) -> None:
        while not (has_struck.is_set() or over.wait(_POLL)):
            if (home / "hangs").exists():
                has_struck.set()
        start_file.write_text(former)
        machine_faults.power_off(scene.site.lab, _NUMBER)

    start_file.write_text(_HANG + former)
    with _in_background(cut_power):
        yield
    scene.note(f"the power has failed {'during' if has_struck.is_set() else 'after'} the update")
    if has_struck.is_set() and not any("went away" in entry for entry in scene.log):
        raise Violation(ADVICE, "the update does not say that the machine went away")


KINDS: Mapping[Fault, Kind] = {
    Fault.PEER_PORT_CLOSED: Kind(_on_node(network_faults.closed_port), "open port 2380"),
    Fault.SMALL_MTU: Kind(_losing_packets(network_faults.small_mtu), "MTU", serves=False),
    Fault.CUT_OFF: Kind(_losing_packets(_cut_off), "network between", serves=False),
    Fault.SLOW_DISK: Kind(_on_node(_slow_disk), "disk .*faster", serves=False),
    Fault.NO_INODES: Kind(_on_node(_no_inodes), "inodes"),
    Fault.NO_FORWARDING: Kind(
        _on_node(lambda lab, number: login_faults.no_forwarding(lab, number, network_faults.RESET)),
        "AllowTcpForwarding",
        may_stay=True,
        serves=False,
    ),
    Fault.PRINTING_BASHRC: Kind(
        _on_node(login_faults.printing_start_file), r"/root/\.bashrc.*?; delete", may_stay=True
    ),
    Fault.CLOSED_HOME: Kind(_closed_home, "closed to root.*?; .*?ansible_user", may_stay=True),
    Fault.POWER_CUT: Kind(_power_cut),
}
