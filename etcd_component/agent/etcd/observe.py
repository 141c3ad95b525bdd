"""Querying a member's version, health, metrics or status.

The queries differ in what they need: the version only the peer port, the status a login.
"""

from __future__ import annotations

import calendar
import json
from dataclasses import replace
from email.utils import parsedate
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import SHORT
from etcd_component.etcd_api.errors import AnswerTimeout, ApiError, TokenInvalid, UnexpectedAnswer
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.etcd_api.members import Member

_HEALTH_SECONDS = 5.0
_NEVER_STARTED = "it never started"


def version(client: EtcdClient, member: Member) -> ObservedMember:
    """Observe a member's versions at its peer port, which answers before it serves clients."""
    seen = replace(ObservedMember.from_entry(member), address=member.peer_url)
    versions = client.versions_or_none(member.peer_url)
    return seen.with_versions(versions) if versions else replace(seen, error="no answer")


def health(client: EtcdClient, member: Member) -> ObservedMember:
    """Observe a member's versions and its health. All alarms except NOSPACE count as faults."""
    seen = version(client, member)
    if seen.error:
        return seen
    if not member.started:
        return replace(seen, reason="it has not announced a client URL")
    try:
        text = client.text(member.client_url, "/health?exclude=NOSPACE", _HEALTH_SECONDS)
        answer = json.loads(text)
        healthy, reason = answer["health"] == "true", str(answer.get("reason") or "")
    except ApiError as error:
        return replace(seen, reason=str(error))
    except (ValueError, TypeError, KeyError):
        return replace(seen, reason="its answer cannot be read")
    return replace(seen, healthy=healthy, reason=reason)


def metrics(client: EtcdClient, member: Member) -> ObservedMember:
    """Observe a member's database in its metrics, which it serves even while it defragments."""
    unknown = ObservedMember.from_entry(member)
    if not member.started:
        return replace(unknown, error=_NEVER_STARTED)
    try:
        seen = unknown.with_metrics(client.text(member.client_url, "/metrics", SHORT))
    except ApiError as error:
        return replace(unknown, error=str(error), is_silent=isinstance(error, AnswerTimeout))
    if not (seen.size and seen.quota):
        return replace(unknown, error="its metrics lack its database")
    return seen


def metrics_of_all(client: EtcdClient, members: Sequence[Member]) -> list[ObservedMember]:
    """Observe the metrics of each member, and return the results in the members' order."""
    return for_each(lambda member: metrics(client, member), members)


def status(session: Session, member: Member) -> ObservedMember:
    """Observe a member's readiness, quota and status. The status needs a login."""
    client, url, seen = session.client, member.client_url, ObservedMember.from_entry(member)
    if not member.started:
        return replace(seen, error=_NEVER_STARTED)
    is_ready = client.is_ready(url, () if member.is_voter else ("non_learner",))
    try:
        seen = seen.with_status(session.status(url))
    except ApiError as error:
        seen = replace(seen, error=str(error), token_refused=isinstance(error, TokenInvalid))
        if not is_ready:
            return seen
    return replace(seen, healthy=is_ready, quota=quota(client, member))


def remaining_voters(
    client: EtcdClient, members: Sequence[Member], gone: Member
) -> list[ObservedMember]:
    """Observe the readiness of the voters except `gone`.

    The check ignores data corruption: `gone` may be the corrupt member, and its alarm is raised for
    all members.
    """

    def look(voter: Member) -> ObservedMember:
        ready = voter.started and client.is_ready(voter.client_url, ["data_corruption"])
        return replace(
            ObservedMember.from_entry(voter), healthy=ready, error="" if ready else "not ready"
        )

    return [look(each) for each in members if each.is_voter and each.id != gone.id]


def quota(client: EtcdClient, member: Member) -> int:
    """Return the quota of a member's process in bytes, or 0 if it is unknown."""
    if not member.started:
        return 0
    return int(client.metric(member.client_url, "etcd_server_quota_backend_bytes") or 0)


def clock_of(client: EtcdClient, member: Member) -> int:
    """Return a member's clock, in whole seconds since 1970. Raises ApiError."""
    _, date = client.connection(member.client_url).get_with_header("/version", "Date", SHORT)
    if (parsed := parsedate(date)) is None:
        raise UnexpectedAnswer("an answer without a date")
    return calendar.timegm(parsed)
