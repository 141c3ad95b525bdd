"""Damage whose cure is taken from `status`."""

from __future__ import annotations

from dev.driver.run import Outcome
from dev.waiting import TimedOut, eventually
from dev.walk import advice, invariants
from dev.walk.invariants import ADVICE, SETTLED, Violation, require_soon
from dev.walk.model import Cluster
from dev.walk.site import Site


def follow_status(site: Site, before: Cluster, after: Cluster) -> Cluster:
    """If `etcd-cluster status` reports a problem, make the edit that it advises instead."""
    advised = before

    def is_conclusive(status: Outcome) -> bool:
        nonlocal advised
        if not status.status:
            return True
        previous, advised = advised, advice.edited(before, status.text, site.addresses)
        # A member that has just been started has not yet failed.
        return advised == previous != before

    try:
        status = eventually("advice", site.stack.status, SETTLED, accept=is_conclusive, pause=3)
    except TimedOut as timeout:
        raise Violation(ADVICE, f"status advises no edit:\n{timeout.last.text}") from None
    return _with_room_to_rejoin(site, before, advised if status.status else after)


def _with_room_to_rejoin(site: Site, before: Cluster, after: Cluster) -> Cluster:
    """A rejoin beside a learner is refused, and the refusal says whom to promote."""
    rejoins = any(after.hosts[seq].rejoin > host.rejoin for seq, host in before.voters.items())
    if not (rejoins and before.learners):
        return after
    (seq,) = before.learners
    site.write(after)
    outcome = site.up()
    invariants.is_refused(outcome, f"set etcd_learner: false on the host of {before.name(seq)}")
    invariants.require("nothing changed by a refused update", outcome.changed, {})
    return after.changing(seq, learner=False)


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
    site.expect_fault("a rolled back disk")
    # In this order the others reach a higher term, so the holder cannot become their leader.
    site.shell(rolled_back, f"{stop}; cp -a /data/etcd/member /root/older; {start}")
    require_soon(lambda: write(rolled_back))
    site.shell(behind, stop)
    for _ in range(20):
        require_soon(lambda: write(holder))
    site.shell(holder, kill)
    site.shell(rolled_back, f"{kill}; rm -r /data/etcd/member; mv /root/older /data/etcd/member")
    for node in (rolled_back, behind):
        site.shell(node, start)
    require_soon(lambda: write(behind))
    site.shell(holder, start)
    invariants.status_says(site, "ONLY COPY")
    return follow_status(site, before, after)
