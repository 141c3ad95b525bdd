"""The review: the checks that run before an update's resources are registered.

A review plans the update, queries the machines, runs the checks and shows what changes.
"""

import asyncio
from collections.abc import Callable, Sequence, Set
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol, Self

import pulumi

from etcd_component.advice.message import Message, Rank
from etcd_component.command_lines import message_protocol
from etcd_component.inventory import Configuration
from etcd_component.model import Cluster
from etcd_component.model.login import Transport
from etcd_component.observe import edit
from etcd_component.observe.clients import known_members, reconnects, scopes
from etcd_component.observe.clients.client_servers import PreviewLook
from etcd_component.plan.build import plan_stack
from etcd_component.plan.checks import BEFORE_CORRECTION, OF_MACHINES, CheckStage, run_stages
from etcd_component.plan.delivery.early_edits import Evidence
from etcd_component.plan.patroni.update_work import find_awaited
from etcd_component.plan.recovery import is_recovery, waits_for_no_server
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.preview import removals
from etcd_component.preview.changes.summary import summarize
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, run
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.engine.update_end import Before
from etcd_component.resources.messages import node_warnings
from etcd_component.resources.messages.shown_warnings import ShownWarnings
from etcd_component.resources.review import (
    login_correction,
    machines,
    observation,
    planning,
    state_disk,
)
from etcd_component.resources.review.reporter import Reporter
from etcd_component.resources.review.result import PatroniBaseline, ReviewedClusters, ReviewResult
from etcd_component.ssh import launcher
from etcd_component.ssh.workstation import local_failures

if TYPE_CHECKING:
    from etcd_component.observe.drift import DriftObserver


class _Registered(Protocol):
    finished: pulumi.Resource


class UpdateReview:
    """The comparison of a configuration with the last update and with the machines.

    Call `perform` before the configuration's clusters are registered, and `finish` after.
    """

    results: dict[str, ReviewResult]
    """The result for each cluster by name, after `perform`."""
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
        self._run, self._requested, self._whole_stack = run.current(), configuration, whole_stack
        self._report = Reporter(self._run, words)
        self._has_machines = self._run.capabilities.has_machines and not configuration.placeholders
        is_offline = pulumi.runtime.is_dry_run() and not configuration.drift
        self._may_connect = self._has_machines and not is_offline
        self._drift: DriftObserver | None = None
        self._servers: PreviewLook | None = None

    @property
    def configuration(self) -> Configuration:
        """The models to register, completed with facts from the machines, such as host keys."""
        return self._plan.configuration

    def perform(self) -> Self:
        """Run the phases before the registration. Raises ReportedError or RunError."""
        self._require_workstation()
        if pulumi.runtime.is_dry_run():
            self._start_drift_early()
        self._plan_update()
        self._observe_and_check()
        self._correct_patroni_logins()
        if self._plan.run.is_preview:
            self._start_drift()
        self._publish_results()
        node_warnings.follow_deletions()
        self._describe(self._with_run_context(self._plan))
        return self

    def finish(self, clusters: Sequence[_Registered]) -> None:
        """Schedule the remaining checks, which need to know all steps. A refusal fails the program.

        Args:
            clusters: The `EtcdCluster` of each reviewed model.
        """
        finished = pulumi.Output.all(*(cluster.finished.urn for cluster in clusters))
        if self._drift:
            shown = finished.apply(partial(self._show_drift, self._drift))
            self._run.state(ShownWarnings).expect_drift_report(shown)
        if self._servers:
            finished.apply(partial(self._show_servers, self._servers))
        if not self._whole_stack and self._with_run_context(self._plan).run.undeclared:
            finished.apply(self._check_undeclared)
        finished.apply(self._check_deletions)
        self.check_logins(finished)

    def check_logins(self, registered: pulumi.Output[Any]) -> None:
        """In a preview, try the logins of the steps that will run, once `registered` resolves."""
        if self._may_connect and self._plan.run.is_preview:
            registered.apply(self._check_logins)

    def summarise_monitor(self, clusters: Sequence[Cluster]) -> None:
        """Show in a preview what changes for the monitor of a configuration that has no cluster."""
        self._report.show_monitor_summary(self._plan, clusters)

    def _require_workstation(self) -> None:
        """Raise WorkstationError before any step if the files for `ssh` cannot be written."""
        if not self._may_connect:
            return
        local_failures.require_writable(local_failures.temporary_directory())
        if any(each.transport is Transport.OPENSSH for each in self._requested.clusters):
            launcher.require_own_directory()

    def _plan_update(self) -> None:
        """Compare the configuration with the state, and gather the facts for the edit's checks."""
        plan = self._with_run_context(planning.first_plan(self._requested, self._run))
        self._plan = edit.observe(plan, may_connect=self._may_connect)

    def _observe_and_check(self) -> None:
        """Run each stage of checks, after asking the machines for the facts that it needs."""
        for stage in filter(self._applies, BEFORE_CORRECTION):
            plan = self._observe_for(stage, self._plan) if self._has_machines else self._plan
            self._plan = self._check(stage, plan)

    def _correct_patroni_logins(self) -> None:
        """Rewrite outdated credentials on Patroni's servers, now that no check has refused."""
        if self._has_machines:
            plan = login_correction.correct_logins(self._plan)
            self._plan = self._check(CheckStage.CORRECTED_LOGINS, plan)

    def _applies(self, stage: CheckStage) -> bool:
        if stage is CheckStage.PREDICTION:
            return self._plan.run.is_preview
        return self._has_machines or stage not in OF_MACHINES

    def _observe_for(self, stage: CheckStage, plan: StackPlan) -> StackPlan:
        """Return the plan with the facts from the machines that the checks of a stage need."""
        match stage:
            case CheckStage.MACHINES:
                return machines.query_changed(plan, self._run)
            case CheckStage.ABSENT:
                return observation.mark_absent_machines(machines.apply_answers(plan, self._run))
            case CheckStage.UNDO_DESTROY:
                return observation.try_leaving_logins(plan)
            case CheckStage.CONNECTIONS:
                return observation.try_connections(plan)
            case CheckStage.OBSERVED:
                plan = observation.inspect_adoptions(plan, self._report.warn)
                plan = observation.complete_restores(
                    plan, self._run, self._report.show_backup_to_restore
                )
                return observation.find_other_etcd(plan)
            case CheckStage.STORED_LOGINS:
                return observation.try_patroni_logins(plan)
            case CheckStage.STATE:
                return state_disk.find_shortage(plan, self._run)
        return plan

    def _start_drift_early(self) -> None:
        """Ask the nodes for their drift during the plan and its checks, if no login is new."""
        clusters = self._requested.clusters
        if not (self._may_connect and clusters and self._run.previous.clusters):
            return
        from etcd_component.observe.drift import has_recorded_logins

        if has_recorded_logins(clusters, self._run.previous):
            self._observe_drift(clusters)

    def _observe_drift(self, clusters: Sequence[Cluster]) -> None:
        """Start the observation, unless one of the same nodes has started already."""
        from etcd_component.observe.drift import DriftObserver  # Only a preview needs the status.

        if self._drift and self._drift.inspects(clusters):
            return
        if self._drift:
            self._drift.clean_up()
        self._drift = DriftObserver(clusters, self._run.previous)
        self._run.clean_ups.append(self._drift.clean_up)

    def _start_drift(self) -> None:
        """Ask the nodes for their drift while the resources are registered."""
        if self._may_connect and self._plan.clusters:
            if self._plan.previous.clusters:  # Only a recorded cluster can drift.
                self._observe_drift(self.configuration.clusters)
            if self._run.invoked.line.is_whole_update and not self._can_skip_client_servers():
                self._servers = PreviewLook(self._plan)

    def _can_skip_client_servers(self) -> bool:
        """Return whether a confirmed update without changes follows this preview.

        That update logs in to the servers that run etcd's clients anyway, so the preview need not.
        """
        line, request = self._run.invoked.line, message_protocol.request()
        is_confirmed = line.is_confirmed_update or bool(
            request and request.update_follows and request.is_confirmed
        )
        return is_confirmed and not (
            line.limits_changes
            or any(each.has_operation for each in self._plan.clusters)
            or summarize(self._plan).has_changes
        )

    def _publish_results(self) -> None:
        self.results = {
            plan.cluster.name: ReviewResult(plan, self._start_reading_patroni(plan))
            for plan in self._plan.clusters
        }
        self._run.state(ReviewedClusters).update(self.results)

    def _start_reading_patroni(self, plan: ClusterPlan) -> PatroniBaseline | None:
        """In an update, read Patroni's keys in a thread while the resources are registered."""
        context = self._plan.run
        if context.is_preview or not context.is_update or not self._may_connect:
            return None
        pool = ThreadPoolExecutor(1)
        reading = pool.submit(scopes.read_before_update, self._plan, plan)
        pool.shutdown(wait=False)
        return PatroniBaseline(
            reading,
            departures=find_awaited(self._plan, plan),
            required_wait=partial(known_members.find_wait, plan, reading),
            ready_for_tls_change=Evidence(self._plan, plan).proven_scopes(),
            guarded_removal=observation.prepare_removal_check(self._plan, plan),
            is_recovery=is_recovery(self._plan, plan),
            waits_for_no_server=waits_for_no_server(self._plan, plan),
            object_to_disconnect=partial(reconnects.find_objection, self._plan, plan),
        )

    def _describe(self, plan: StackPlan) -> None:
        if plan.clusters:
            self._report.show_summary(plan, self._drift)
            self._report.show_client_notices(plan)
        self._report.show_settings_warnings(plan)
        self._check(CheckStage.ADVICE, plan)

    async def _show_drift(self, observer: "DriftObserver", _: object) -> Any:
        reports = await asyncio.to_thread(observer.reports)
        observer.clean_up()
        self._report.show_drift(self._plan, reports, observer.problem)

    async def _show_servers(self, look: PreviewLook, _: object) -> Any:
        with sdk.as_run_error():
            self._report.show_outdated_servers(
                self._plan, await asyncio.to_thread(look.wait_for_reports)
            )

    async def _check_undeclared(self, _: object) -> Any:
        if await sdk.end_of_program() and (
            names := self._with_run_context(self._plan).run.undeclared
        ):
            self._run.state(Declarations).reported_missing.update(names)
            plan = run_stages(self._plan_deletion(names), CheckStage.UNDECLARED)
            self._report.warn(*plan.warnings, *plan.refusals)
            if not plan.refusals:
                for text in removals.describe_leaving(plan.previous):
                    self._report.show(Message(text, rank=Rank.MINOR))
            if self._may_connect and not plan.refusals:
                await self._guard_primaries(names)

    async def _guard_primaries(self, names: Set[str]) -> None:
        """Check whether deleting these undeclared clusters would demote a primary.

        An `apply` may still declare the clusters. So an update refuses only just before its
        deletions, and a preview only warns.
        """
        line = self._run.invoked.line
        if not self._plan.run.is_preview and (line.is_whole_update or not line.command):
            refuse = partial(self._refuse_demotions, names)
            interceptor.update_end().before(Before.DROPPED_CLUSTERS, refuse)
        elif line.is_update or not line.command:
            dropped = await asyncio.to_thread(self._check_dropped, names)
            self._report.warn(*dropped.refusals, *dropped.warnings)

    def _refuse_demotions(self, names: Set[str]) -> None:
        self._report.show_problems(self._check_dropped(names), CheckStage.DROPPED)

    def _check_dropped(self, names: Set[str]) -> StackPlan:
        dropped = names - self._run.state(Declarations).names
        with sdk.as_run_error():
            return run_stages(edit.observe(self._plan_deletion(dropped)), CheckStage.DROPPED)

    def _plan_deletion(self, names: Set[str]) -> StackPlan:
        return plan_stack(
            self._plan.previous.with_only(names), Configuration((), ()), self._plan.now
        )

    async def _check_deletions(self, _: object) -> Any:
        plan = self._with_run_context(self._plan)
        if self._may_connect:
            with sdk.as_run_error():
                plan = await asyncio.to_thread(observation.inspect_deletions, plan)
        self._check(CheckStage.DELETIONS, plan)

    async def _check_logins(self, _: object) -> Any:
        with sdk.as_run_error():
            plan = await machines.with_refused_logins(self._plan, self._run)
        self._check(CheckStage.LOGINS, plan)

    def _check(self, stage: CheckStage, plan: StackPlan) -> StackPlan:
        """Run a stage of checks and show its warnings.

        Raises InvalidInventory or RunError if a check refuses the update.
        """
        plan = run_stages(self._with_run_context(plan), stage)
        self._report.show_problems(plan, stage)
        return plan

    def _with_run_context(self, plan: StackPlan) -> StackPlan:
        return replace(plan, run=planning.context(self._run, whole_stack=self._whole_stack))
