"""The guard that removes a voter only if each Patroni can reach a voter that stays.

When an update replaces voters, no other check can ensure that. The checks before the update (the
review) run before the new voters join, and the clients' files are delivered in parallel with the
deletions. So this check runs just before the deletions, and a refusal fails the program.
The engine then deletes nothing, also with `--continue-on-error`, and the next update checks again.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import pulumi

from etcd_component.advice.text import join, render
from etcd_component.model import Delivery
from etcd_component.plan.delivery import reachability_problems
from etcd_component.plan.delivery.reachability import assume_primaries
from etcd_component.plan.delivery.reachability_types import RemovalCheck
from etcd_component.plan.patroni.known_members import compute_wait_after_check
from etcd_component.plan.patroni.types import Departure
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, run
from etcd_component.resources.engine.update_end import Before
from etcd_component.resources.guards import known_members
from etcd_component.resources.messages import display, primaries
from etcd_component.resources.messages.update_summary import HeldSummaries
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.servers import Servers
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.status.collect import scopes

_OUTPUTS_SECONDS = 5
"""How long the check waits for the Outputs in `hosts`, which may in turn wait for the cluster."""


@dataclass(frozen=True, slots=True)
class _Removal:
    """The voters that leave one cluster, and the function that checks its database servers."""

    plan: ClusterPlan
    departure: Departure
    check: Callable[[], RemovalCheck]


class _Removals(list[_Removal]):
    """The voter removals of all clusters of a program.

    One refusal prevents all deletions, so the removals are checked together.
    """

    is_guarded = False


def guard_removal(
    context: ClusterContext,
    servers: Servers,
    credentials: Sequence[pulumi.Output[str]],
    after: Any,
) -> Any:
    """Arrange the check of a voter's removal once `after` resolves. Return a `depends_on`.

    If the update removes no voter, return `after` unchanged. `credentials` are the same as for
    `primaries.report`.
    """
    guarded = context.patroni.guarded_removal if context.patroni else None
    if guarded is None:
        return after
    current = run.current()
    current.state(HeldSummaries).hold()
    # The plugin for other languages is not told when the deletions begin, so there the check runs
    # as soon as the steps have finished.
    is_package = pulumi.runtime.get_root_resource() is None
    removals = current.state(_Removals)
    if not (is_package or removals.is_guarded):
        removals.is_guarded = True
        check_all = partial(_check_before_deletions, removals)
        interceptor.update_end().before(Before.REACHED_VOTER, check_all)

    async def prepare() -> Sequence[pulumi.Resource]:
        await pulumi.Output.from_input(after).future()
        known = await pulumi.Output.all(*credentials).future()
        deliveries = await _resolve_servers(context.plan, servers)
        read = partial(_read_scopes, context, known)
        check = partial(guarded.check, deliveries, read)
        removal = _Removal(context.plan, guarded.departure, check)
        if is_package:
            sdk.show_errors_once()
            await _admit_or_refuse([removal])
        else:
            removals.append(removal)
        return []

    # Make the result wait for `prepare`, which resolves to an empty list. The dependencies then
    # match those of the preview, so a saved plan stays valid.
    prepared = pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(prepare()))
    return pulumi.ResourceOptions(depends_on=after).merge(prepared).depends_on


async def _resolve_servers(plan: ClusterPlan, servers: Servers) -> Mapping[str, Delivery]:
    """Return the servers by client, assuming those of the last update where they are unknown."""
    declared = plan.cluster.settings.deliveries
    resolved = asyncio.ensure_future(servers.await_deliveries())
    is_complete = all(each.is_complete for each in declared.values())
    await asyncio.wait([resolved], timeout=None if is_complete else _OUTPUTS_SECONDS)
    known = resolved.result() if resolved.done() else declared
    return {name: each.assuming(plan.previous.deliveries.get(name)) for name, each in known.items()}


def _read_scopes(context: ClusterContext, credentials: Sequence[Any] | None) -> ScopesReading:
    """Read Patroni's keys again, because the steps and the wait may have taken many minutes.

    If a scope has no primary now, assume the primary from the start of the update, so that it is
    still protected.
    """
    assert context.patroni
    earlier = context.patroni.reading.result()
    if not credentials or None in credentials:
        return earlier  # `--target` or `--exclude` has left out the cluster's credentials.
    with scopes.ScopeReader(primaries.updated_cluster(context.cluster, *credentials), {}) as reader:
        reading = reader.read([each.permission.key for each in context.plan.delivery.clients])
    if reading.error:
        return replace(earlier, error=reading.error)
    return assume_primaries(reading, earlier)


def _check_before_deletions(removals: Sequence[_Removal]) -> None:
    with sdk.as_run_error():
        asyncio.run(_admit_or_refuse(removals))


async def _admit_or_refuse(removals: Sequence[_Removal]) -> None:
    """Return once the voters may leave. Raises RunError if that could cut off a Patroni."""
    current = run.current()
    if current.failed:  # The guard `failed_steps` prevents the deletions.
        current.state(HeldSummaries).release(deletes=False)
        return
    checks = await _check_all(removals)
    if not _find_refusals(checks):
        waits = [
            known_members.wait_with_progress(each.plan, wait)
            for each, check in checks
            if (wait := compute_wait_after_check(each.departure, check))
        ]
        if waits:
            await asyncio.gather(*waits)
            checks = await _check_all(removals)
    refusals = _find_refusals(checks)
    current.state(HeldSummaries).release(deletes=not refusals)
    if refusals:
        raise display.run_error(join("\n", refusals))
    for each, check in checks:
        for warning in reachability_problems.warn_of_unseen(each.plan, check.step, check.seen):
            in_terms = partial(render, terms=each.plan.cluster.terms)
            display.show(warning.map_texts(in_terms))


async def _check_all(removals: Sequence[_Removal]) -> list[tuple[_Removal, RemovalCheck]]:
    checks = await asyncio.gather(*(asyncio.to_thread(each.check) for each in removals))
    return [*zip(removals, checks, strict=True)]


def _find_refusals(checks: Sequence[tuple[_Removal, RemovalCheck]]) -> list[str]:
    return [
        render(str(problem), each.plan.cluster.terms)
        for each, check in checks
        if (problem := reachability_problems.refuse_removal(each.plan, check))
    ]
