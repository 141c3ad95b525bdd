"""A review plans an update, asks the machines, runs the checks and shows what changes."""

import asyncio
from collections.abc import Callable, Iterator, Sequence, Set
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, Protocol, Self

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, message_protocol
from etcd_component.observe import edit
from etcd_component.observe.clients import known_members, scopes
from etcd_component.observe.clients.client_servers import PreviewLook
from etcd_component.observe.drift import DriftObserver
from etcd_component.plan.build import plan_stack
from etcd_component.plan.checks import BEFORE_SUMMARY, OF_MACHINES, CheckStage, checked
from etcd_component.plan.delivery.early_edits import Evidence
from etcd_component.plan.types import StackPlan
from etcd_component.preview import removals
from etcd_component.preview.changes.summary import planned
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, run
from etcd_component.resources.messages import node_warnings
from etcd_component.resources.review import machines, observation, planning
from etcd_component.resources.review.reporter import Reporter


class _Registered(Protocol):
    finished: pulumi.Resource


class UpdateReview:
    """A review compares a configuration with the last update and with the machines.

    Call `perform` before its clusters are registered, and `finish` after.
    """

    _plan: StackPlan

    def __init__(
        self,
        configuration: Configuration,
        *,
        whole_stack: bool = False,
        words: Callable[[str], str] = str,
    ) -> None:
        """Prepare the review. `words` rewrites each message.

        With `whole_stack`, the program has no cluster and no monitor outside `configuration`.
        """
        self._run, self._given, self._whole_stack = run.current(), configuration, whole_stack
        self._report = Reporter(self._run, words)
        self._has_machines = not (configuration.placeholders or sdk.is_mocked())
        is_offline = pulumi.runtime.is_dry_run() and not configuration.drift
        self._may_connect = self._has_machines and not is_offline
        self._drift: DriftObserver | None = None
        self._servers: PreviewLook | None = None

    @property
    def configuration(self) -> Configuration:
        """Return what to register, with all that `perform` has found."""
        return self._plan.configuration

    def perform(self) -> Self:
        """Run the phases before the registration. Raises InvalidInventory or RunError."""
        plan = self._in_context(planning.first_plan(self._given, self._run))
        self._plan = edit.observed(plan, may_connect=self._may_connect)
        for stage in filter(self._applies, BEFORE_SUMMARY):
            plan = self._observed_for(stage, self._plan) if self._has_machines else self._plan
            self._plan = self._check(stage, plan)
        if self._plan.run.is_preview:
            self._start_drift()
        elif self._may_connect:
            self._start_reading_scopes()
        self._run.plans.update({each.cluster.name: each for each in self._plan.clusters})
        node_warnings.follow_deletions()
        self._describe(self._in_context(self._plan))
        return self

    def finish(self, clusters: Sequence[_Registered]) -> None:
        """Run the phases that wait until the reviewed `clusters` are registered."""
        finished = pulumi.Output.all(*(cluster.finished.urn for cluster in clusters))
        if self._drift:
            self._run.drift_shown.append(finished.apply(partial(self._show_drift, self._drift)))
        if self._servers:
            finished.apply(partial(self._show_servers, self._servers))
        if not self._whole_stack and self._in_context(self._plan).run.undeclared:
            finished.apply(self._check_undeclared)
        finished.apply(self._check_deletions)
        self.check_logins(finished)

    def check_logins(self, registered: pulumi.Output[Any]) -> None:
        """In a preview, try the logins of the steps that will run, once those are `registered`."""
        if self._may_connect and self._plan.run.is_preview:
            registered.apply(self._check_logins)

    def summarise_monitor(self, clusters: Sequence[Cluster]) -> None:
        """Show in a preview what changes for the monitor of a configuration that has no cluster."""
        self._report.monitor_summary(self._plan, clusters)

    def _applies(self, stage: CheckStage) -> bool:
        if stage is CheckStage.PREDICTION:
            return self._plan.run.is_preview
        return self._has_machines or stage not in OF_MACHINES

    def _observed_for(self, stage: CheckStage, plan: StackPlan) -> StackPlan:
        """Ask the machines what the checks of a stage read."""
        match stage:
            case CheckStage.MACHINES:
                return machines.asked(plan, self._run)
            case CheckStage.ABSENT:
                return observation.absent_machines(machines.recognised(plan, self._run))
            case CheckStage.UNDO_DESTROY:
                return observation.leaving_members(plan)
            case CheckStage.CONNECTIONS:
                return observation.connections(plan)
            case CheckStage.OBSERVED:
                plan = observation.adoptions(plan, self._report.warn)
                plan = observation.restores(plan, self._run, self._report.backup_to_restore)
                return observation.other_etcd(plan)
            case CheckStage.STORED_LOGINS:
                return observation.patroni_logins(plan)
            case CheckStage.MENDED:
                return observation.mended_logins(plan)
        return plan

    def _start_drift(self) -> None:
        """Ask the nodes for their drift while the resources are registered."""
        if self._may_connect and self._plan.clusters:
            self._drift = DriftObserver(self.configuration.clusters, self._plan.previous)
            self._run.clean_ups.append(self._drift.clean_up)
            if self._run.invoked.line.is_whole_update and not self._leaves_servers_to_update():
                self._servers = PreviewLook(self._plan)

    def _leaves_servers_to_update(self) -> bool:
        """Tell whether no question and no change comes before the update's own visits."""
        line, request = self._run.invoked.line, message_protocol.request()
        is_confirmed = line.is_confirmed_update or bool(
            request and request.update_follows and request.is_confirmed
        )
        return is_confirmed and not (
            line.limits_changes
            or any(each.has_operation for each in self._plan.clusters)
            or planned(self._plan).has_changes
        )

    def _start_reading_scopes(self) -> None:
        """Read Patroni's scopes for guards and closing words, while resources are registered."""
        line, pool = self._run.invoked.line, ThreadPoolExecutor()
        if line.is_update or not line.command:
            for plan in self._plan.clusters:
                reading = pool.submit(scopes.before_update, self._plan, plan)
                self._run.scopes[plan.cluster.name] = reading
                self._run.waits[plan.cluster.name] = partial(known_members.wait_now, plan, reading)
                self._run.proven[plan.cluster.name] = Evidence(self._plan, plan).proven_scopes()
        pool.shutdown(wait=False)

    def _describe(self, plan: StackPlan) -> None:
        if plan.clusters:
            self._report.summary(plan, self._drift)
            self._report.client_notices(plan)
        self._report.configuration(plan)
        self._check(CheckStage.ADVICE, plan)

    async def _show_drift(self, observer: DriftObserver, _: object) -> Any:
        self._report.drift(self._plan, await asyncio.to_thread(observer.reports), observer.problem)

    async def _show_servers(self, look: PreviewLook, _: object) -> Any:
        self._report.servers(self._plan, await asyncio.to_thread(look.seen))

    async def _check_undeclared(self, _: object) -> Any:
        if await sdk.end_of_program() and (names := self._in_context(self._plan).run.undeclared):
            self._run.reviewed |= names
            plan = checked(self._dropping(names), CheckStage.UNDECLARED)
            self._report.warn(*plan.warnings, *plan.refusals)
            if not plan.refusals:
                self._report.warn_minor(*removals.leaving(plan.previous))
            if self._may_connect and not plan.refusals:
                await self._guard_primaries(names)

    async def _guard_primaries(self, names: Set[str]) -> None:
        """An `apply` may yet declare these clusters, so only the end of an update can refuse."""
        line = self._run.invoked.line
        if not self._plan.run.is_preview and (line.is_whole_update or not line.command):
            interceptor.around_deletions(partial(self._refusing_demotions, names))
        elif line.is_update or not line.command:
            dropped = await asyncio.to_thread(self._check_dropped, names)
            self._report.warn(*dropped.refusals, *dropped.warnings)

    @contextmanager
    def _refusing_demotions(self, names: Set[str]) -> Iterator[None]:
        self._report.problems(self._check_dropped(names), CheckStage.DROPPED)
        yield

    def _check_dropped(self, names: Set[str]) -> StackPlan:
        return checked(
            edit.observed(self._dropping(names - self._run.declared)), CheckStage.DROPPED
        )

    def _dropping(self, names: Set[str]) -> StackPlan:
        return plan_stack(self._plan.previous.only(names), Configuration((), ()), self._plan.now)

    async def _check_deletions(self, _: object) -> Any:
        plan = self._in_context(self._plan)
        if self._may_connect:
            plan = await asyncio.to_thread(observation.deletions, plan)
        self._check(CheckStage.DELETIONS, plan)

    async def _check_logins(self, _: object) -> Any:
        self._check(CheckStage.LOGINS, await machines.with_refused_logins(self._plan, self._run))

    def _check(self, stage: CheckStage, plan: StackPlan) -> StackPlan:
        """Run a stage and show its warnings. Raises InvalidInventory or RunError if it refuses."""
        plan = checked(self._in_context(plan), stage)
        self._report.problems(plan, stage)
        return plan

    def _in_context(self, plan: StackPlan) -> StackPlan:
        return replace(plan, run=planning.context(self._run, whole_stack=self._whole_stack))


class Review(UpdateReview):
    """A review that runs as soon as it is created, as released programs expect.

    An `EtcdCluster` reviews itself. One review of several clusters refuses before any of them is
    changed: create it before they are registered, and call `finish` after.
    """

    def __init__(
        self, plan: Configuration, *, whole_stack: bool = False, words: Callable[[str], str] = str
    ) -> None:
        """Perform the review. Raises InvalidInventory, and RunError if a machine hangs."""
        super().__init__(plan, whole_stack=whole_stack, words=words)
        self.perform()

    @property
    def plan(self) -> Configuration:
        """Return the configuration to register."""
        return self.configuration
