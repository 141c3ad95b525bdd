"""The closing lines of an update about what has happened to the PostgreSQL primaries.

Patroni's keys are compared after the deletions, because those remove users and members. No resource
waits for the comparison. An update that has changed nothing reads the keys once, and does not wait
for Patroni to renew them.

An update that is no recovery fails if a scope has lost or changed its primary. It fails only after
the deletions, because Pulumi would otherwise skip them, and removed users would stay valid.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

import pulumi

from etcd_component.advice.message import FAILS_WHEN_APPLIED, Rank
from etcd_component.advice.text import join
from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import interceptor, ordering, run
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.shared.io import crashes
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.renewal import find_renewed_members
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.ssh.errors import WorkstationError
from etcd_component.status.collect import scopes
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.output.primaries import (
    advise_on_new_voters,
    compare_primaries,
    describe_failure,
    describe_unchecked,
    describe_unproven,
    find_lost_primaries,
)

_PAUSE, _MOST_SECONDS = 1.0, 100.0
_MOST_RETRY_SECONDS = 30
_ELECTION_SECONDS = 5.0
"""How long a failed reading is retried. A member may just have left and caused an election."""


class _Outcome(NamedTuple):
    """The result of the comparison for one cluster."""

    text: str
    is_warning: bool
    lost: list[str]
    """The names of the scopes for which the update fails."""

    def show(self, code: str = "") -> None:
        display.summary(self.text, Rank.URGENT if self.is_warning else Rank.NOTE, code=code)


class _Comparisons(list[Callable[[], _Outcome]]):
    """The comparison of each cluster."""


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
        # runs before them, and only warns.
        is_package = pulumi.runtime.get_root_resource() is None

        def compare() -> _Outcome:
            waits = bool(known[0]) or current.may_affect_clients(plan)
            after, stopped = _read_again(before, updated, waits=waits)
            text, is_warning = compare_primaries(updated.name, before, after, stopped)
            if is_package and not is_warning and plan.deletes_instances:
                text = describe_unproven(updated.name, "members are removed after its last look")
            lines = text, advise_on_new_voters(plan, before, joined, time.time())
            accepted = plan.cluster.settings.accept_demotion
            lost = find_lost_primaries(before, after, stopped, accepted)
            return _Outcome(
                join("\n  ", filter(None, lines)), is_warning, [] if patroni.is_recovery else lost
            )

        if is_package:
            (await asyncio.to_thread(compare)).show()
            return
        comparisons = current.state(_Comparisons)
        if not comparisons:
            interceptor.around_deletions(partial(_compare_after_deletions, comparisons))
        comparisons.append(compare)

    pulumi.Output.all(ordering.find_unfinished(steps).apply(len), finished, *credentials).apply(
        prepare
    )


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
    """Show the outcomes. Raises RunError for a lost primary, unless another error came first."""
    is_applied = False
    try:
        yield
        is_applied = True
    finally:
        outcomes = sorted(for_each(lambda compare: compare(), comparisons))
        for each in outcomes:
            each.show(FAILS_WHEN_APPLIED if is_applied and each.lost else "")
    if lost := [name for each in outcomes for name in each.lost]:
        raise display.run_error(describe_failure(lost))


def _read_again(
    before: ScopesReading, cluster: DesiredCluster, *, waits: bool
) -> tuple[ScopesReading, set[str] | None]:
    """Return the current scopes and, if `waits`, the prefixes of those whose leader has stopped."""
    try:
        with scopes.ScopeReader(cluster, {}) as reader:
            read = partial(reader.read, [each.prefix for each in before.scopes])
            after, stopped = (
                wait_for_leaders(read, before) if waits else (_read_confirmed(read), None)
            )
            # Without a quorum, even the login fails.
            if after.error and scopes.lack_quorum(reader.query_voters()[0]):
                return ScopesReading(is_stale=True), stopped
            return after, stopped
    except WorkstationError as error:
        return ScopesReading(error=str(error)), set()
    except Exception as error:  # noqa: BLE001 - a crash here must not fail a finished update
        return ScopesReading(error=crashes.describe(error)), set()


def wait_for_leaders(
    read: Callable[[], ScopesReading], before: ScopesReading
) -> tuple[ScopesReading, set[str]]:
    """Poll the scopes until each leader has renewed its key, or the time is up.

    Return the last reading, and the prefixes of the scopes whose leader was not seen to renew. Call
    this after the last change. A leader that has disappeared is waited for too, because it may come
    back. The presence of a key proves nothing: that of a cut-off Patroni remains for `ttl` seconds.
    """
    first = base = last = _read_confirmed(read)
    used = {each.prefix for each in before.scopes if each.servers}
    waiting = {
        each.prefix: _patience(each, each.leading)
        for each in (*before.scopes, *first.scopes)
        if each.leading and each.prefix in used
    }
    while waiting and not (last.error or last.is_stale):
        if last.began - base.ended > max(waiting.values()):
            break
        if last.began - first.ended > _MOST_SECONDS:
            return replace(last, error=f"no renewal was seen within {_MOST_SECONDS:g} s"), set()
        time.sleep(_PAUSE)
        last = _read_confirmed(read)
        for scope in last.scopes:
            if scope.prefix in waiting and scope.leader in find_renewed_members(
                base, last, scope.prefix
            ):
                del waiting[scope.prefix]
        if last.term != base.term:
            base = last
    return last, {*waiting}


def _patience(scope: Scope, leader: Server) -> int:
    """Return the seconds after which a leader that has not renewed its key counts as cut off.

    A request to a member that has just stopped may delay a cycle by up to `retry_timeout`, and
    Patroni keeps its primary meanwhile.
    """
    return scope.renewal_seconds(leader) + min(scope.retry_timeout, _MOST_RETRY_SECONDS)


def _read_confirmed(read: Callable[[], ScopesReading]) -> ScopesReading:
    """Call `read` until a quorum confirms the reading, and return that reading.

    After `_ELECTION_SECONDS`, the last failed or stale reading is returned.
    """
    end = time.monotonic() + _ELECTION_SECONDS
    while ((reading := read()).error or reading.is_stale) and time.monotonic() < end:
        time.sleep(_PAUSE)
    return reading
