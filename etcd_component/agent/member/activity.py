"""What members are doing with their databases, from their metrics. It needs no login.

A member that defragments answers no gRPC request, but still serves its metrics.
"""

from __future__ import annotations

import calendar
import re
from email.utils import parsedate
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import SHORT, metric_in
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import AnswerTimeout, ApiError, UnexpectedAnswer
from etcd_component.shared.io.output import doing, say
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.space.defrag import Activity

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.etcd.client import Client
    from etcd_component.etcd_api.members import Member


def of_all(client: Client, members: Sequence[Member]) -> list[Activity]:
    """The activity of each member, in their order."""
    return for_each(lambda member: of(client, member), members)


def of(client: Client, member: Member) -> Activity:
    """The activity of a member, or why it is unknown."""
    if not member.started:
        return Activity(member.label, member.id, member.is_voter, "it never started")
    try:
        return parse(member, client.text(member.client_url, "/metrics", SHORT))
    except ApiError as error:
        is_silent = isinstance(error, AnswerTimeout)
        return Activity(member.label, member.id, member.is_voter, str(error), is_silent)


def parse(member: Member, metrics: str) -> Activity:
    """The activity in a member's metrics."""

    def value(name: str) -> int:
        return int(metric_in(metrics, name) or 0)

    def total(series: str) -> float:
        return sum(map(float, re.findall(rf"\n{series}.* (\S+)", metrics)))

    def is_serving(method: str) -> bool:
        labels = f'_total{{[^}}]*grpc_method="{method}"'
        return total(f"grpc_server_started{labels}") > total(f"grpc_server_handled{labels}")

    size = value("etcd_mvcc_db_total_size_in_bytes")
    quota = value("etcd_server_quota_backend_bytes")
    if not (size and quota):
        return Activity(member.label, member.id, member.is_voter, "its metrics lack its database")
    to_peer = total("etcd_network_snapshot_send_inflights_total") > 0
    return Activity(
        member.label,
        member.id,
        member.is_voter,
        size=size,
        in_use=value("etcd_mvcc_db_total_size_in_use_in_bytes"),
        quota=quota,
        revision=value("etcd_debugging_mvcc_current_revision"),
        compacted=value("etcd_debugging_mvcc_compact_revision"),
        is_leader=bool(value("etcd_server_is_leader")),
        has_leader=bool(value("etcd_server_has_leader")),
        # A request may wait for the database before it counts as in flight.
        is_defragmenting=bool(value("etcd_disk_defrag_inflight")) or is_serving("Defragment"),
        sends_snapshot=to_peer or is_serving("Snapshot"),
        started=value("process_start_time_seconds"),
    )


def clock_of(client: Client, member: Member) -> int:
    """A member's clock, in whole seconds since 1970. Raises ApiError."""
    _, date = client.connection(member.client_url).get_with_header("/version", "Date", SHORT)
    if (parsed := parsedate(date)) is None:
        raise UnexpectedAnswer("an answer without a date")
    return calendar.timegm(parsed)


def await_defragmentation(client: Client, members: Sequence[Member], seconds: float) -> bool:
    """Wait for up to `seconds` while a member defragments. Returns whether one did, and ended."""
    waited = False
    for _ in attempts(seconds, 0.5):
        names = [each.name for each in of_all(client, members) if each.is_defragmenting]
        if not names:
            return waited
        if not waited:
            doing(f"waiting for the defragmentation of {names[0]}")
            say(f"waiting until {names[0]} is defragmented")
        waited = True
    return False
