"""The closing lines of an update about what has happened to the PostgreSQL primaries.

Patroni's keys are compared after the deletions, because those remove users and members. No resource
waits for the comparison. An update that has changed nothing reads the keys once, and does not wait
for Patroni to renew them.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

import pulumi

from etcd_component.advice import clients
from etcd_component.advice.message import Rank
from etcd_component.advice.text import join
from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import interceptor, ordering, run
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.shared.io import crashes
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.errors import WorkstationError
from etcd_component.status.collect import renewals, scopes
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.output.primaries import (
    advise_on_new_voters,
    compare_primaries,
    describe_unchecked,
    describe_unproven,
)


class _Comparisons(list[Callable[[], tuple[str, bool]]]):
    """A function for each cluster that returns its closing text, and whether that is a warning."""


def report(
    plan: ClusterPlan,
    patroni: PatroniBaseline | None,
    steps: Sequence[pulumi.Resource],
    finished: pulumi.Output[Any],
    *credentials: pulumi.Output[str],
) -> None:
    """Schedule a comparison of Patroni's scopes before and after the update.

    Nothing is compared if no scope had a member. `credentials` are the CAs, a client's certificate
    and key, and root's password, as they are after `steps`. The comparison waits for `finished`,
    which covers the delivery of the clients' files and the leader transfer.
    """
    if patroni is None:
        return
    current = run.current()

    async def prepare(known: Sequence[Any]) -> Any:
        before = await asyncio.wrap_future(patroni.reading)
        if not any(each.servers for each in before.scopes):
            if text := describe_unchecked(plan, before):
                display.summary(text)
            return
        updated = updated_cluster(plan.cluster, *known[2:])
        joined = 0 if known[0] else time.time()
        # The plugin for other languages is not told when the deletions end, so there the comparison
        # runs before them.
        is_package = pulumi.runtime.get_root_resource() is None

        def compare() -> tuple[str, bool]:
            waits = bool(known[0]) or current.may_affect_clients(plan)
            text, is_warning = _compare(before, updated, waits=waits)
            if is_package and not is_warning and _deletes_later(plan):
                text = describe_unproven(
                    updated.name, "users and members are removed after its last look"
                )
            lines = text, advise_on_new_voters(plan, before, joined, time.time())
            return join("\n  ", filter(None, lines)), is_warning

        if is_package:
            text, is_warning = await asyncio.to_thread(compare)
            display.summary(text, Rank.URGENT if is_warning else Rank.NOTE)
            return
        comparisons = current.state(_Comparisons)
        if not comparisons:
            interceptor.around_deletions(partial(_compare_after_deletions, comparisons))
        comparisons.append(compare)

    pulumi.Output.all(ordering.find_unfinished(steps).apply(len), finished, *credentials).apply(
        prepare
    )


def _deletes_later(plan: ClusterPlan) -> bool:
    takes_access = any(each.need == clients.LOST_ACCESS for each in plan.client_needs)
    return plan.deletes_instances or takes_access


def updated_cluster(
    cluster: Cluster, ca: str, certificate: str, key: str, password: str
) -> DesiredCluster:
    """Return the addresses and credentials with which to reach a cluster after its steps."""
    version = cluster.settings.version
    members = tuple(
        DesiredMember(
            each.name, each.client_url, each.peer_url, version, each.learner, login=each.node.login
        )
        for each in cluster.present
    )
    return DesiredCluster(cluster.name, members, ca, certificate, key, (password,))


@contextmanager
def _compare_after_deletions(comparisons: _Comparisons) -> Iterator[None]:
    try:
        yield
    finally:
        for text, is_warning in sorted(for_each(lambda compare: compare(), comparisons)):
            display.summary(text, Rank.URGENT if is_warning else Rank.NOTE)


def _compare(before: ScopesReading, cluster: DesiredCluster, *, waits: bool) -> tuple[str, bool]:
    try:
        with scopes.ScopeReader(cluster, {}) as reader:
            read = partial(reader.read, [each.prefix for each in before.scopes])
            after, stopped = (
                renewals.wait_for_leaders(read, before)
                if waits
                else (renewals.read_confirmed(read), None)
            )
    except WorkstationError as error:
        after, stopped = ScopesReading(error=str(error)), set()
    except Exception as error:  # noqa: BLE001 - a report must not fail a finished update
        after, stopped = ScopesReading(error=crashes.describe(error)), set()
    return compare_primaries(cluster.name, before, after, stopped)
