"""Telling a cluster that has lost its quorum from one that is electing a leader."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.io.output import doing
from etcd_component.shared.io.parallel import for_each

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.etcd_api.members import Member

_SECONDS = 30
"""How long to wait for a leader.

An election takes up to two election timeouts, and may have to be repeated.
"""


def voter_client_urls(members: Iterable[Member]) -> set[str]:
    """Return the client URLs of the members that can tell whether there is a leader.

    A voter that misses its leader forgets it, and calls an election. A learner calls none, so it
    keeps reporting a leader that is dead or out of its reach.
    """
    return {member.client_url for member in members if member.is_voter and member.started}


def finds_leader(
    client: EtcdClient, client_urls: Collection[str], members: Iterable[Member]
) -> bool:
    """Return whether a voter at one of these URLs has a leader, now or after an election.

    This waits only if a quorum of the voters among `members` answers.
    """
    if any(map(client.has_leader, client_urls)):
        return True
    voters = [member.peer_url for member in members if member.is_voter]
    answering = sum(answer is not None for answer in for_each(client.members_or_none, voters))
    if not voters or answering < quorum(len(voters)):
        return False
    doing("waiting for the election of a leader")
    return any(any(map(client.has_leader, client_urls)) for _ in attempts(_SECONDS))
