"""Querying the versions and the health of all members, without a login."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd import observe
from etcd_component.agent.etcd.client import SHORT
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import UnexpectedAnswer, Unreachable
from etcd_component.shared.io import parallel
from etcd_component.shared.members.version import Survey, survey_fault
from etcd_component.shared.observation.member import ObservedMember

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_PAUSE = 0.1


def survey_members(instance: Instance, client: EtcdClient, peers: str = "") -> Survey:
    """Query all members of the first available member list.

    `peers` are members that the command line names.
    """
    urls = [instance.peer_url, *(peer.url for peer in instance.known_peers(peers))]
    for url in urls:
        try:
            members = client.members(url, SHORT)
        except Unreachable:
            continue
        except UnexpectedAnswer as error:
            return Survey(error=str(error))
        return Survey(
            tuple(parallel.for_each(lambda member: observe.health(client, member), members))
        )
    return Survey(error="no member answers")


def await_survey(
    instance: Instance, client: EtcdClient, seconds: float, peers: str = "", version: str = ""
) -> tuple[Survey, str]:
    """Query all members until they are healthy, for at most `seconds`.

    Returns the last survey, and its problem or "". `version` is the version that the members are to
    change to.
    """
    for _ in attempts(seconds, _PAUSE):
        survey = survey_members(instance, client, peers)
        fault = survey_fault(survey, version)
        if not fault:
            break
    return survey, fault


def query_voter_versions(
    client: EtcdClient, members: Sequence[Member], excluding: Sequence[str]
) -> list[ObservedMember]:
    """Query the versions of the voters, except those with a peer URL in `excluding`."""
    voters = [member for member in members if member.is_voter and not member.is_at(excluding)]
    return parallel.for_each(lambda voter: observe.version(client, voter), voters)
