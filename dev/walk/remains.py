"""What a removed member must leave on its machine, and what becomes of the data that it keeps."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Set
from contextlib import contextmanager

from dev.nodes.inspection import traces
from dev.walk import advice
from dev.walk.damage import number_of
from dev.walk.invariants import ADVICE, Violation, require
from dev.walk.model import Cluster
from dev.walk.site import Site

_DATA, _SNAPSHOTS, _BACKUPS = "/data/etcd", "/var/lib/etcd-node", "/var/backups/etcd"
_STORED = f"""ls -d {_DATA}/member*/snap/db {_DATA}/member*/wal 2>/dev/null || :
find {_SNAPSHOTS} {_BACKUPS} -type f ! -name '.*' ! -name '*.part' 2>/dev/null || :"""
_WITH_THE_DATA = re.compile(rf"{_DATA}/.*|{_SNAPSHOTS}/[^/]+/before-[^/]+\.db")
"""The files that `etcd_rm_data` decides on: the data, its former copies, and the snapshots."""


@contextmanager
def removing(site: Site, cluster: Cluster, seqs: Iterable[int]) -> Iterator[None]:
    """Check the files of these members, which the context uninstalls. Raises Violation."""
    nodes = [cluster.hosts[seq].node for seq in seqs]
    before = {node: _stored(site, node) for node in nodes}
    yield
    for node in nodes:
        wrong = wrong_files(before[node], _stored(site, node), data_kept=cluster.keeps_data)
        if wrong:
            raise Violation("files after a removal", f"{site.addresses[node]}: {', '.join(wrong)}")
    if cluster.keeps_data:
        site.occupied.update(nodes)


def _stored(site: Site, node: int) -> set[str]:
    return set(site.shell(node, _STORED).splitlines())


def wrong_files(before: Set[str], after: Set[str], *, data_kept: bool) -> list[str]:
    """The files that a removal should have kept or deleted, each as a sentence."""
    keepable = {file for file in before | after if data_kept and _WITH_THE_DATA.fullmatch(file)}
    finals = {file for file in before | after if file.startswith(f"{_BACKUPS}/final/")}
    backups = {file for file in before | after if file.startswith(_BACKUPS)} - finals
    # A timer that has stored another backup meanwhile may have pruned older ones.
    required = keepable | finals | (backups if backups <= before else set())
    return [
        *(f"{file} is gone" for file in sorted(required - after)),
        *(f"{file} is left" for file in sorted(after - keepable - finals - backups)),
    ]


def leaves_no_trace(site: Site, node: int, *, data_kept: bool) -> None:
    """Only etcd's programs are left on a machine, and kept data with its snapshots and its user."""
    found = {re.sub("^etcd:x:.*", "user", line) for line in traces(site.lab, number_of(node))}
    expected = {_DATA, "user"} | (found & {_SNAPSHOTS}) if data_kept else set()
    require("no trace after destroy", sorted(found - {"/opt/etcd"}), sorted(expected))


def move_away(site: Site, cluster: Cluster, text: str) -> bool:
    """Move what the preflights in a text say to move. Returns whether there was anything.

    Raises Violation for such advice about a machine on which nothing should be in the way.
    """
    nodes = {cluster.name(seq): host.node for seq, host in cluster.hosts.items()}
    advised = advice.paths_to_move(text)
    for name, paths in advised.items():
        if nodes[name] not in site.occupied:
            raise Violation(ADVICE, f"{name} should have no files to move away:\n{text}")
        site.shell(nodes[name], f"mv {paths} $(mktemp -d -p /root)")
        site.occupied.remove(nodes[name])
        site.lab.say(f"    moved {paths} away for {name}")
    return bool(advised)


def are_not_reused(site: Site, cluster: Cluster) -> None:
    """No member has been installed over files that were still to be moved away."""
    over = [
        cluster.name(seq) for seq, host in cluster.members.items() if host.node in site.occupied
    ]
    require("no member over kept data", over, [])
