"""Damage whose cure is taken from `status`."""

from __future__ import annotations

import time

from dev.walk import advice, invariants
from dev.walk.invariants import ADVICE, SETTLED, Violation, eventually
from dev.walk.model import Cluster
from dev.walk.site import Site


def follow_status(site: Site, before: Cluster, after: Cluster) -> Cluster:
    """If `etcd-cluster status` reports a problem, make the edit that it advises instead."""
    deadline, previous = time.monotonic() + SETTLED, before
    while (status := site.stack.status()).status:
        advised = advice.edited(before, status.text, site.addresses)
        # A member that has just been started has not yet failed.
        if advised == previous != before:
            return advised
        if time.monotonic() > deadline:
            raise Violation(ADVICE, f"status advises no edit:\n{status.text}")
        previous = advised
        time.sleep(3)
    return after


def lose_writes(site: Site, before: Cluster, after: Cluster, seq: int) -> Cluster:
    """One peer of `seq` misses writes, the other is rolled back; follow `etcd-cluster status`."""
    holder = before.hosts[seq].node
    rolled_back, behind = (host.node for host in before.without(seq).voters.values())

    def write(node: int) -> None:
        url = f"https://{site.addresses[node]}:{before.variables.get('etcd_port', 2379)}"
        written = site.etcdctl.run("put", "/lost", str(node), ETCDCTL_ENDPOINTS=url)
        assert written.returncode == 0, written.stderr

    stop, start = "systemctl stop etcd", "systemctl start --no-block etcd"
    kill = f"systemctl kill -s KILL etcd; {stop}"
    # In this order the others reach a higher term, so the holder cannot become their leader.
    site.shell(rolled_back, f"{stop}; cp -a /data/etcd/member /root/older; {start}")
    eventually(lambda: write(rolled_back))
    site.shell(behind, stop)
    for _ in range(20):
        eventually(lambda: write(holder))
    site.shell(holder, kill)
    site.shell(rolled_back, f"{kill}; rm -r /data/etcd/member; mv /root/older /data/etcd/member")
    for node in (rolled_back, behind):
        site.shell(node, start)
    eventually(lambda: write(behind))
    site.shell(holder, start)
    invariants.status_says(site, "ONLY COPY")
    return follow_status(site, before, after)
