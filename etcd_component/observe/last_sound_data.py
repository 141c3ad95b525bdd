"""Whether a shrink would leave only voters that could not start again.

A member that leaves cannot see the disks of the others, so the program asks their nodes.
"""

from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan import restore
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import Login
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status import nodes


def refusal(previous: ClusterRecord, cluster: Cluster) -> str:
    """Why no member may leave; empty unless the nodes show that the last sound data would go."""
    leaving = [previous.of(name) for name in previous.leaving(cluster)]
    if not leaving or restore.pending(previous, cluster):
        return ""
    for voter in cluster.voters:
        # A voter that joins or rejoins has new data before any member leaves.
        if voter in previous.joining(cluster) or previous.rejoins(voter):
            return ""
        facts = _facts(cluster, voter.data_dir, voter.node.login)
        if facts is None or not _is_damaged(facts):
            return ""
    sound = [
        each.name
        for each in leaving
        if (facts := _facts(cluster, each.data_dir, each.claimed_with))
        if facts.stage == "joined" and not _is_damaged(facts)
    ]
    if not sound:
        return ""
    return (
        f"{join_words(sound)} cannot leave: {join_words(each.name for each in cluster.voters)}"
        " could not start again, so no voter would have complete data on its disk. Nothing was"
        " removed. Fix: undo the removal, and follow `etcd-cluster status` first"
    )


def _facts(cluster: Cluster, data_dir: str, login: Login | None) -> Facts | None:
    found = nodes.inspect(cluster.name, data_dir, login, is_brief=False) if login else None
    return found if isinstance(found, Facts) else None


def _is_damaged(facts: Facts) -> bool:
    return any(each.is_of_data for each in facts.start_obstacles)
