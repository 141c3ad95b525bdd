"""The lab's machines: their disks are saved and put back, and their addresses can change."""

from __future__ import annotations

import json
import socket
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from dev.lab import Lab, disk, keys, mounts, node
from dev.lab.shell import run
from dev.nodes.inspection import readdress
from dev.walk.damage import number_of
from dev.walk.machine import numbers_of
from etcd_component.agent.system import waits

MOVED = 200
"""Added to a machine's position, it gives the position of the same machine at another address."""

_WAITS = {
    "gate": 10,
    "peers": 12,
    "access": 12,
    "members": 8,
    "login": 8,
    "abandoned": 15,
    "can_run": 25,
    "busy": 20,
    "start": 25,
    "settle": 25,
    "add": 20,
    "remove": 20,
    "join": 60,
    "promote": 60,
}
"""Seconds: a refusal must not take minutes. The login is root, so no sudo drops the variable."""
SHORT_WAITS = f"{waits.VARIABLE}={json.dumps(_WAITS)}"
_FOR_LOGINS = f"""
echo "SetEnv '"'{SHORT_WAITS}'"'" >/etc/ssh/sshd_config.d/waits.conf
"""
_FREEZE = "systemctl kill --signal=STOP etcd; sync -f /data"


@dataclass(frozen=True)
class Disks:
    """The disks of all machines, as a power failure leaves them."""

    directory: Path
    running: frozenset[int]
    moved: frozenset[int]

    def delete(self) -> None:
        """Free their space."""
        mounts.remove_tree(self.directory)


class Machines:
    """By their positions in the lab, counted from 0."""

    def __init__(self, lab: Lab) -> None:
        """All must be running. The short waits take effect at their next start."""
        self._lab = lab
        self.all = range(len(numbers_of(lab)))
        self.moved: frozenset[int] = frozenset()
        for position in self.all:
            lab.exec(number_of(position), "sh", "-ec", _FOR_LOGINS)
            self._moved_keys(position).unlink(missing_ok=True)
            self._moved_keys(position).symlink_to(str(number_of(position)))

    def _moved_keys(self, position: int) -> Path:
        """A link that puts the machine's other address into `known_hosts`."""
        return keys.host_keys_home(self._lab.naming, number_of(position + MOVED))

    @property
    def running(self) -> list[int]:
        """Those that are on."""
        return [each for each in self.all if node.running(self._lab.naming, number_of(each))]

    def address(self, position: int) -> str:
        """The address that it has now."""
        return self._lab.address(position + MOVED * (position in self.moved))

    def runs_etcd(self, position: int) -> bool:
        """Whether its peer port is open."""
        with socket.socket() as probe:
            probe.settimeout(1)
            return probe.connect_ex((self.address(position), 2380)) == 0

    def root(self, position: int) -> Path:
        """Its files, while it is on."""
        return disk.root(self._lab.naming, number_of(position))

    def move(self, moved: Iterable[int]) -> None:
        """Give these machines their other address, and all others their usual one."""
        former, self.moved = self.moved, frozenset(moved)
        if changed := former ^ self.moved:
            numbers = {each: number_of(each + MOVED * (each in self.moved)) for each in changed}
            readdress(self._lab, {number_of(each): number for each, number in numbers.items()})

    def start(self, positions: Iterable[int]) -> None:
        """Boot those that are off."""
        off, moved = set(positions) - set(self.running), self.moved
        if off:
            # The lab waits for a node at its usual address.
            self.move(moved - off)
            # Members that start together wait seven seconds for each other's hashes.
            for position in sorted(off):
                self._lab.start(number_of(position))
            self.move(moved)

    def kill(self, positions: Iterable[int]) -> None:
        """Cut their power."""
        _for_each(lambda each: node.kill(self._lab.naming, number_of(each)), positions)

    def save(self, directory: Path, running: Iterable[int]) -> Disks:
        """Cut the power of all and copy their disks; `put_back` will boot `running`."""
        _for_each(
            lambda each: self._lab.exec(number_of(each), "sh", "-c", _FREEZE, check=False),
            self.running,
        )
        self.kill(self.all)
        directory.mkdir(mode=0o700, parents=True)
        _for_each(lambda each: _copy(self._upper(each), directory / str(each)), self.all)
        return Disks(directory, frozenset(running), self.moved)

    def put_back(self, disks: Disks) -> None:
        """Replace all disks, and boot."""

        def replace(position: int) -> None:
            disk.empty(self._lab.naming, number_of(position))
            _copy(disks.directory / str(position), self._upper(position))

        self.kill(self.all)
        _for_each(replace, self.all)
        self.move(disks.moved)
        self.start(disks.running)

    def _upper(self, position: int) -> Path:
        return disk.home(self._lab.naming, number_of(position)) / "upper"

    def close(self) -> None:
        """Turn all off, and leave the lab's addresses as they were."""
        self.kill(self.all)
        self.move(())
        for position in self.all:
            self._moved_keys(position).unlink()
        keys.write_known_hosts(self._lab.naming)


def _copy(source: Path, target: Path) -> None:
    """Most of a disk are etcd's programs, which are never changed in place, and so are linked."""
    linked = [*source.glob("opt")]
    copied = [each for each in source.iterdir() if each not in linked]
    target.mkdir()
    for how, entries in (("--reflink=auto", copied), ("--link", linked)):
        if entries:
            run(["cp", "--archive", how, *map(str, entries), str(target)])


def _for_each(do: Callable[[int], object], positions: Iterable[int]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(do, positions))
