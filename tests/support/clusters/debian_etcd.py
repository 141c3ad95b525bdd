"""Debian's own `etcd-server` on further nodes of a lab, set up as guides do: with plain HTTP."""

from __future__ import annotations

import shutil
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from dev.lab import Lab, base, cache, disk, mounts
from dev.lab.shell import run
from dev.nodes.foreign import Autobase
from tests.support.packages import apt

NUMBERS = (30, 31, 32)
"""Apart from the nodes that other tests clean and reuse."""
ETCDCTL = "/usr/bin/etcdctl --endpoints http://127.0.0.1:2379"

_DOWNLOAD = apt.download("etcd-server etcd-client")
_SETTINGS = """\
ETCD_NAME=node{number}
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_ADVERTISE_CLIENT_URLS=http://{address}:2379
ETCD_LISTEN_PEER_URLS=http://{address}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{address}:2380
ETCD_INITIAL_CLUSTER={peers}
ETCD_ENABLE_V2={v2}
"""
_INSTALL = """
cat >/etc/default/etcd
DEBIAN_FRONTEND=noninteractive dpkg --force-confold -i /root/packages/*.deb
systemctl enable --now etcd
"""


@contextmanager
def cluster(lab: Lab, suite: str, *, v2: bool, numbers: Sequence[int] = NUMBERS) -> Iterator[None]:
    """A running cluster on new nodes with that release of Debian, which are removed afterwards.

    A node that exists already must have that release, and stays.
    """
    new = sorted({*numbers} - {node.number for node in lab.nodes()})
    packages, address = _packages(suite), lab.naming.address
    peers = ",".join(f"node{number}=http://{address(number)}:2380" for number in numbers)

    def install(number: int) -> None:
        shutil.copytree(packages, disk.root(lab.naming, number) / "root/packages")
        settings = _SETTINGS.format(number=number, address=address(number), peers=peers, v2=v2)
        lab.exec(number, "sh", "-ec", _INSTALL, stdin=settings)

    try:
        lab.up_with_system(suite, *new)
        with ThreadPoolExecutor() as pool:
            list(pool.map(install, numbers))
        yield
    finally:
        for number in new:
            lab.remove(number)


def _packages(suite: str) -> Path:
    below = base.ensure(print, suite)

    def download(target: Path) -> None:
        scratch = target / "scratch"
        scratch.mkdir()
        mounts.overlay("etcd-lab-packages", scratch, (below,))
        try:
            (scratch / "root/etc/resolv.conf").write_text(disk.resolvers())
            run(["chroot", str(scratch / "root"), "sh"], stdin=_DOWNLOAD)
            for package in scratch.glob("root/var/cache/apt/archives/*.deb"):
                shutil.copy(package, target)
        finally:
            mounts.unmount_below(scratch)
            mounts.remove_tree(scratch)

    return cache.cached(f"etcd-server-{below.parent.name}", download)


class Debian(Autobase):
    """TLS for the unit and the programs that `cluster` has installed."""

    data_dir, programs = "/var/lib/etcd/default", "/usr/bin"

    def node(self, seq: int) -> int:
        return NUMBERS[seq - 1]

    def address(self, seq: int) -> str:
        return self.lab.naming.address(self.node(seq))

    def files(self, seq: int) -> dict[str, tuple[str, str, str]]:
        files = super().files(seq)
        del files[f"{self.unit_directory}/{self.unit}"]
        files["/etc/default/etcd"] = files.pop("/etc/etcd/etcd.conf")
        return files

    def build(self):
        self.on_all(lambda seq: self.shell(seq, f"systemctl stop etcd; rm -r {self.data_dir}"))
        self.run_playbook()
        self.await_health()
        return self
