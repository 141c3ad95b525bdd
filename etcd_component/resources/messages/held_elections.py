"""The closing lines of a restore about the elections that it holds.

The keys are read at the end, because a primary that still runs may have ended the hold by then, and
because the step that wrote the hold may have run in an earlier, interrupted update.
"""

import asyncio
from collections.abc import Sequence
from typing import Any

import pulumi

from etcd_component.advice.message import Rank
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import ordering
from etcd_component.resources.messages import display, primaries
from etcd_component.shared.io import crashes
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.collect.scopes import ScopeReader
from etcd_component.status.output.held_elections import describe_holds


def report(
    plan: ClusterPlan,
    steps: Sequence[pulumi.Resource],
    finished: pulumi.Output[Any],
    *credentials: pulumi.Output[str],
) -> None:
    """Schedule the message. The arguments are those of `primaries.report`."""
    if plan.restore is None or pulumi.runtime.is_dry_run() or sdk.is_mocked():
        return
    cluster, restore = plan.cluster, plan.restore

    async def show(known: Sequence[Any]) -> Any:
        updated = primaries.updated_cluster(cluster, *known[2:])
        after = await asyncio.to_thread(_read, updated, restore.known_scopes)
        # After a failed step, the restore may not have written anything.
        expected = () if known[0] else restore.expected_holds
        if text := describe_holds(cluster.name, after, expected):
            display.summary(text, Rank.URGENT)

    failures = ordering.find_unfinished(steps).apply(len)
    pulumi.Output.all(failures, finished, *credentials).apply(show)


def _read(cluster: DesiredCluster, prefixes: Sequence[str]) -> ScopesReading:
    try:
        with ScopeReader(cluster, {}) as reader:
            return reader.read(prefixes, leases=False)
    except Exception as error:  # noqa: BLE001 - a report must not fail a finished update
        return ScopesReading(error=crashes.describe(error))
