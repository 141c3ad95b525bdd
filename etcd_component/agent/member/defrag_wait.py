"""A member's clock, and waiting for its defragmentation. Neither needs a login."""

from __future__ import annotations

import calendar
from email.utils import parsedate
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import observe
from etcd_component.agent.etcd.client import SHORT
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.shared.io.output import doing, say

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.etcd.client import Client
    from etcd_component.etcd_api.members import Member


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
        seen = observe.metrics_of_all(client, members)
        names = [each.name for each in seen if each.is_defragmenting]
        if not names:
            return waited
        if not waited:
            doing(f"waiting for the defragmentation of {names[0]}")
            say(f"waiting until {names[0]} is defragmented")
        waited = True
    return False
