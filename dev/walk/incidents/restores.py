"""Restores that fail at first, and machines that return after one."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence

from dev.walk import advice, invariants
from dev.walk.damage import number_of
from dev.walk.invariants import ADVICE, Violation, is_refused, require, require_soon
from dev.walk.model import SERVERS, Cluster
from dev.walk.site import Site

_WATCHED = 8
"""Seconds in which systemd would have started a stopped member again."""


def try_wrong_source(site: Site, before: Cluster, after: Cluster, mistake: str) -> Cluster:
    """First try the same number with a snapshot file that is damaged; it must change nothing."""
    file = site.save_snapshot(f"{mistake}-{after.restores}.db")
    middle = file.stat().st_size // 2
    if mistake == "truncated":
        os.truncate(file, middle)
    else:
        content = bytearray(file.read_bytes())
        content[middle] ^= 0xFF
        file.write_bytes(content)
    processes = site.processes(before)
    site.write(after.restoring_from(str(file)))
    outcome = site.up()
    is_refused(outcome, "truncated|incomplete|damaged|checksum|cannot be restored")
    require("no stack trace", "goroutine " in outcome.text, False)
    require("no restart by a refused update", site.processes(before), processes)
    return after


def bring_back(site: Site, before: Cluster, after: Cluster, how: str) -> Cluster:
    """Power on the machines that missed the restore; they must not serve. Follow any advice."""
    nodes = [before.hosts[seq].node for seq in before.left_behind]
    # The manual says to keep a second cluster away from Patroni.
    others = [*(host.node for host in before.members.values()), *(SERVERS * before.has_patroni)]
    for node in nodes:
        for other in others if how != "connected" else ():
            site.lab.cut(number_of(node), number_of(other))
        site.lab.start(number_of(node))
    if how != "connected":
        text = invariants.status_says(site, "TWO CLUSTERS")
        if how == "stopped by hand":
            _stop_as_advised(site, nodes, text)
        for node in nodes:
            site.lab.heal(number_of(node))
        require_soon(lambda: _are_down(site, nodes))
    for _ in range(_WATCHED):
        time.sleep(1)
        _are_down(site, nodes)
    if after == before:
        return after
    reverted = after
    for seq in before.left_behind:
        reverted = reverted.changing(seq, rejoin=before.hosts[seq].rejoin)
    site.write(reverted)
    outcome = site.up()
    is_refused(outcome, "missed restore")
    return advice.edited(reverted, outcome.text, site.addresses)


def _stop_as_advised(site: Site, nodes: Sequence[int], text: str) -> None:
    commands = advice.commands(text, site.addresses)
    if not commands or not commands.keys() <= set(nodes):
        raise Violation(ADVICE, text)
    for node, command in commands.items():
        site.shell(node, command)
    _are_down(site, list(commands))


def _are_down(site: Site, nodes: Sequence[int]) -> None:
    serving = [node for node in nodes if '"etcd"' in site.shell(node, "ss -Hltnp")]
    require("no member with former data", [site.addresses[node] for node in serving], [])
