"""The command `renewals` waits until the leaders of Patroni's scopes have renewed their leases."""

from __future__ import annotations

import json
import time
from dataclasses import asdict
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.io.output import print_json
from etcd_component.shared.patroni import reader, renewal
from etcd_component.shared.protocol.clients import Renewals

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.patroni.scope import ScopesReading

_PAUSE = 1.0


def run(run: Run) -> None:
    """Print `Renewals`. Standard input has the request on one line, and then root's logins.

    It asks only the local member, so an answer also proves that this member serves.
    """
    line, _, logins = run.stdin.partition("\n")
    request = json.loads(line)
    session = Session(EtcdClient(run.paths.pki), Credentials(logins), run.waits)
    session.choose([Instance.load(run.paths).client_url])
    reading, renewing = await_renewals(
        lambda: reader.read(session.call, request["hints"]), request["seconds"]
    )
    print_json(asdict(Renewals(reading, tuple(sorted(renewing)), bool(session.alarms()))))


def await_renewals(
    read: Callable[[], ScopesReading], seconds: Mapping[str, float]
) -> tuple[ScopesReading, set[str]]:
    """Wait until the leader of each prefix renews its lease, for at most its `seconds`.

    Returns the last reading, and the prefixes whose leaders have renewed.
    """
    first = last = read()
    began = time.monotonic()
    renewing: set[str] = set()
    while any(time.monotonic() - began < seconds[each] for each in seconds.keys() - renewing):
        time.sleep(_PAUSE)
        last = read()
        for scope in last.scopes:
            if scope.leader in renewal.find_renewed_members(first, last, scope.prefix):
                renewing.add(scope.prefix)
        if last.term and not last.is_stale and (first.is_stale or last.term != first.term):
            # Start over from this reading. The first one is no baseline if it was stale, or if etcd
            # has elected a new leader since, which refreshes all leases.
            first, began = last, time.monotonic()
    return last, renewing
