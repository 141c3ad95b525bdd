"""The closing lines of an update about what has happened to the PostgreSQL primaries.

Patroni's keys are compared after the deletions, because those remove users and members. No resource
waits for the comparison. An update that has changed nothing reads the keys once, and does not wait
for Patroni to renew them.

An update that is no recovery fails if a scope has lost or changed its primary. It fails only after
the deletions, because Pulumi would otherwise skip them, and removed users would stay valid.

An update that may be a recovery names the primary of each scope, also if there were no keys before.
Those lines end with the next step, and nothing follows them.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

import pulumi

from etcd_component.advice.message import FAILS_WHEN_APPLIED, RECOVERY_OUTCOME, Rank
from etcd_component.advice.text import join
from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import interceptor, ordering, run
from etcd_component.resources.engine.update_end import After
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.shared.io.parallel import for_each
from etcd_component.status.collect import leaders
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.output.primaries import (
    advise_on_lost_endpoints,
    advise_on_new_voters,
    compare_primaries,
    describe_failure,
    describe_unchecked,
    describe_unproven,
    find_doubtful,
    find_lost_primaries,
)
from etcd_component.status.output.recovery import describe_primaries


class _Outcome(NamedTuple):
    """The result of the comparison for one cluster."""

    text: str
    is_warning: bool
    lost: list[str]
    """The names of the scopes for which the update fails."""
    doubtful: set[str]
    """The names of the scopes whose keys show no loss."""
    advice: tuple[str, ...]
    """What to do for a Patroni that may not know the current members."""
    is_recovery: bool

    def show(self, *, fails: bool = False) -> None:
        lines, code = (self.text, *self.advice), ""
        if self.is_recovery:
            # The text ends with the next step, so the advice stands before it.
            lines, code = (self.text,), RECOVERY_OUTCOME
            for each in self.advice:
                display.summary(each)
        if text := join("\n  ", filter(None, lines)):
            rank = Rank.URGENT if self.is_warning else Rank.NOTE
            display.summary(text, rank, code=FAILS_WHEN_APPLIED if fails else code)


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

    If no scope had a member, only a finished recovery reads the keys again, and any restore, which
    may have replaced the keys before a later step failed. `credentials` are the CAs, a client's
    certificate and key, and root's password, as they are after `steps`. The comparison waits for
    `finished`, which covers the delivery of the clients' files and the leader transfer.
    """
    if patroni is None:
        return
    current = run.current()

    async def prepare(known: Sequence[Any]) -> Any:
        before = await asyncio.wrap_future(patroni.reading)
        had_members = any(each.servers for each in before.scopes)
        may_recover = patroni.is_recovery or plan.may_recover
        declared = plan.cluster.settings.patroni_prefixes
        expected = plan.restore.known_scopes if plan.restore else declared
        may_have_scopes = expected or before.scopes or before.doubt
        if not (had_members or plan.restore or (may_recover and may_have_scopes and not known[0])):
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
            after, stopped = leaders.read_again(
                before,
                updated,
                {},
                expected,
                waits=waits or not had_members,
                awaits_new=may_recover,
            )
            names_primaries = may_recover and stopped is not None
            if names_primaries:
                text, is_warning = describe_primaries(
                    updated.name, before, after, stopped or (), expects_patroni=bool(expected)
                )
            else:
                text, is_warning = compare_primaries(updated.name, before, after, stopped)
            if is_package and text and not is_warning and plan.deletes_instances:
                text = describe_unproven(updated.name, "members are removed after its last look")
            advice = [advise_on_new_voters(plan, before, joined, time.time())]
            if is_warning and not had_members:
                advice.append(advise_on_lost_endpoints(plan))
            accepted = plan.cluster.settings.accept_demotion
            lost = find_lost_primaries(before, after, stopped, accepted)
            return _Outcome(
                text,
                is_warning,
                [] if patroni.is_recovery else lost,
                find_doubtful(before, after),
                tuple(filter(None, advice)),
                is_recovery=names_primaries,
            )

        if is_package:
            (await asyncio.to_thread(compare)).show()
            return
        comparisons = current.state(_Comparisons)
        if not comparisons:
            interceptor.update_end().after(After.PRIMARIES, partial(_compare_all, comparisons))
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


def _compare_all(comparisons: _Comparisons, is_applied: bool) -> Iterator[str]:
    """Show the outcomes, and yield the reason to fail the update if a primary was lost."""
    outcomes = sorted(for_each(lambda compare: compare(), comparisons))
    for each in sorted(outcomes, key=lambda each: each.is_recovery):
        each.show(fails=is_applied and bool(each.lost))
    lost = [name for each in outcomes for name in each.lost if name not in each.doubtful]
    doubtful = [name for each in outcomes for name in each.lost if name in each.doubtful]
    if lost or doubtful:
        yield describe_failure(lost, doubtful)
