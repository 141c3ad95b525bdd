"""Two edits at once, and the undoing of the edit before."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Operation, Plan
from dev.walk.operations.certificates import cas

_RAISED = ("etcd_cert_generation", "etcd_clients", "etcd_restore", "etcd_root_password_generation")
"""Variables with numbers that are never lowered."""


class Both(Operation):
    """Two edits, and one update."""

    weight = 6

    def __init__(self, operations: Mapping[str, Operation]) -> None:
        """`operations` are those that can be combined, by name."""
        self._operations = operations

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        first, second = random.sample(sorted(self._operations), 2)
        begun = self._operations[first].draw(cluster, random)
        plan = self._operations[first].plan(cluster, begun) if begun is not None else None
        ended = self._operations[second].draw(plan.after, random) if plan else None
        if begun is None or ended is None:
            return None
        return {"edits": [[first, dict(begun)], [second, dict(ended)]]}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        after = cluster
        for name, drawn in arguments["edits"]:
            plan = self._operations[name].plan(after, drawn)
            if not plan or plan.refused:
                return None
            after = plan.after
        return Plan(after, refused=_refusal(cluster, after))


class Undo(Operation):
    """The inventory of the step before."""

    weight = 4

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        before = cluster.before
        if before is None or not _can_return(cluster, before):
            return None
        after = replace(before, last=cluster.last, restores=cluster.restores)
        if cluster.guarded and before.is_guarded_by_default:
            # An update refuses to lift the safeguard by an omission.
            after = after.using(etcd_safeguard=False)
        return Plan(after, refused=_refusal(cluster, after))


def _refusal(before: Cluster, after: Cluster) -> str:
    """Why one update cannot make all these changes, as a key of `REASONS`; empty if it can."""

    def changed(variable: str) -> bool:
        return before.variables.get(variable) != after.variables.get(variable)

    joining = after.hosts.keys() - before.hosts.keys()
    leaving = before.hosts.keys() - after.hosts.keys()
    taken = {host.node for host in before.hosts.values()}
    removes = leaving or before.users - after.users
    applies = {
        "safeguard": leaving and before.guarded,
        "demote": before.voters.keys() & after.learners.keys(),
        "learners": joining and before.learners.keys() - after.voters.keys(),
        "number": any(after.hosts[seq].node in taken for seq in joining),
        "joins": changed("etcd_version") and joining,
        "former": changed("etcd_root_password_generation") and removes,
    }
    return next((reason for reason, is_so in applies.items() if is_so), "")


def _can_return(cluster: Cluster, before: Cluster) -> bool:
    """Whether only things are undone that a person may undo."""
    if cluster.dead or before.dead:
        return False
    if any(cluster.variables.get(name) != before.variables.get(name) for name in _RAISED):
        return False
    if set(cas(before)[0]) - set(cas(cluster)[0]):
        # The key of a CA that was removed is gone.
        return False
    return all(
        replace(cluster.hosts[seq], learner=host.learner) == host
        for seq, host in before.hosts.items()
        if seq in cluster.hosts
    )
