"""The limit on the users and roles of a cluster.

Each is a resource, and Pulumi saves the whole state twice for each resource that it changes. So the
time of a create grows with the square of their number, and beyond the limit that part dominates.
"""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model import backup, defrag
from etcd_component.plan.types import ClusterPlan

MAX_DECLARED: Final = 200
"""The limit on the users, and that on the roles. A client counts as one of each."""


def refuse_too_many(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an update that takes a cluster past the limit.

    A cluster that is past it may still grow, because a client may need a new login at any time.
    A restore and an adoption pass too, because their users exist already.
    """
    if plan.restore or plan.adopting:
        return
    cluster, previous = plan.cluster, plan.previous
    wanted = {
        "user": {user.name for user in cluster.all_users},
        "role": {role.name for role in cluster.all_roles},
    }
    counts, recorded = {}, {}
    for kind, names in wanted.items():
        timers = {backup.USER, defrag.USER} if kind == "user" else set()
        before = {*previous.declared.get(f"{kind}s", ()), *previous.access.managed.get(kind, ())}
        counts[kind] = len(names - timers)
        recorded[kind] = len(before - timers)
    kind = max(counts, key=counts.__getitem__)
    if max(recorded.values()) <= MAX_DECLARED < counts[kind]:
        text = Coded(
            "too-many-users",
            "it would have {count} {kind}s, with those of its clients, and the limit is {limit}",
            count=counts[kind],
            kind=kind,
            limit=MAX_DECLARED,
        )
        fix = "declare fewer, or declare the new ones for a cluster in another stack"
        yield Message.refusal(plan.place, text, by_hand(Action.UNDO_EDIT, fix))
