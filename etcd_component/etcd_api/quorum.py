"""Quorum calculations: whether a voter may be added, be removed or leave.

`voters` includes the voter in question. `healthy_others` counts the other voters that are healthy:
each has a leader or has completed a linearizable read.
"""

from __future__ import annotations


def quorum(voters: int) -> int:
    """Return the number of voters that must agree. Raises ValueError without voters."""
    if voters < 1:
        raise ValueError("a cluster without voters has no quorum")
    return voters // 2 + 1


def can_spare_one(voters: int) -> bool:
    """Return whether the other voters are a quorum while one of them is away."""
    return voters - 1 >= quorum(voters)


def may_add(voters: int, healthy: int) -> bool:
    """Return whether etcd would add a member. It requires the quorum of the larger cluster."""
    return healthy >= min(voters, quorum(voters + 1))


def may_remove(voters: int, healthy_others: int) -> bool:
    """Return whether a voter that is down may be removed.

    The voter still counts while the others vote on its removal, so they need a quorum of all
    current voters. A cluster of one or two voters cannot remove any.
    """
    return healthy_others >= quorum(voters)


def may_leave(voters: int, healthy_others: int) -> bool:
    """Return whether a healthy voter may be removed. The others need a quorum of their own."""
    return voters > 1 and healthy_others >= quorum(voters - 1)
