"""What a program does before it registers its configuration: it refuses, warns and summarises."""

import asyncio
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Any, Protocol, Self

import pulumi

from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory import Configuration
from etcd_component.inventory.checks import cross_checks
from etcd_component.model import Cluster
from etcd_component.model.errors import InvalidInventory
from etcd_component.observe import (
    last_sound_data,
    occupants,
    outdated_logins,
    refused_logins,
    refused_updates,
)
from etcd_component.observe.drift import DriftObserver
from etcd_component.plan import (
    absent,
    adopted_settings,
    adoption,
    cert_logins,
    moves,
    outdated_plan,
    preferred_leaders,
    refused_edits,
    release_faults,
    replaced_machines,
    replacements,
    requests,
    revocations,
)
from etcd_component.plan.build import plan_stack
from etcd_component.plan.refusals import expected_problems, refusals
from etcd_component.plan.removals import NOT_ASKED
from etcd_component.plan.removals import refusals as removal_refusals
from etcd_component.plan.types import StackPlan
from etcd_component.preview import already_done, dependents, left_behind, removals, retained, zones
from etcd_component.preview.changes.clients import notices
from etcd_component.preview.changes.monitor import changes as monitor_changes
from etcd_component.preview.changes.summary import planned
from etcd_component.preview.drift_warnings import warnings
from etcd_component.resources import display, machines, node_warnings, run, sdk
from etcd_component.resources.observation import Observed, observe
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

_ROLLING = frozenset(
    {Operation.RESTART, Operation.UPGRADE, Operation.DOWNGRADE, Operation.CA_ROTATION}
)


class _Registered(Protocol):
    finished: pulumi.Resource


class UpdateReview:
    """Compares a configuration with the last update and with the machines.

    Call `perform` before its clusters are registered, and `finish` after.
    """

    def __init__(
        self,
        configuration: Configuration,
        *,
        whole_stack: bool = False,
        words: Callable[[str], str] = str,
    ) -> None:
        """`whole_stack`: the program has no cluster and no monitor but those of `configuration`.

        `words` rewrites each message.
        """
        self._run, self._whole_stack, self._words = run.current(), whole_stack, words
        self._previous = self._run.previous
        self._observed = Observed(configuration)
        self._occupants = NOT_ASKED

    @property
    def configuration(self) -> Configuration:
        """What to register, with all that `perform` has found."""
        return self._observed.configuration

    @property
    def _may_connect(self) -> bool:
        asks = self.configuration.drift or not pulumi.runtime.is_dry_run()
        return asks and not (self.configuration.placeholders or sdk.is_mocked())

    def perform(self) -> Self:
        """Refuse unsafe changes, ask the machines, and show what changes.

        Raises InvalidInventory, and RunError if a machine hangs.
        """
        self._complete_from_state()
        if self._may_connect:
            self._occupants = occupants.observed(self._concerned(), self.configuration.clusters)
        self._refuse()
        if not (self.configuration.placeholders or sdk.is_mocked()):
            self._observed = observe(self.configuration, self._run, self._warn, self._words)
        self._refuse_outdated_plan()
        plan = plan_stack(self._previous, self.configuration, time.time())
        self._run.plans.update({each.cluster.name: each for each in plan.clusters})
        node_warnings.follow_deletions()
        if self.configuration.clusters:
            self._summarise(plan)
            self._advise_clients()
        for warning in self.configuration.warnings:
            self._warn(warning)
        for cluster in self.configuration.clusters:
            record = self._previous.cluster(cluster.name)
            for warning in (
                *adopted_settings.warnings(record, cluster, datetime.now(UTC)),
                *cert_logins.warnings(record, cluster),
                *release_faults.warnings(record, cluster),
                *revocations.warnings(record, cluster),
                *absent.warnings(cluster),
                *left_behind.warnings(record, cluster),
                *preferred_leaders.warnings(cluster),
                *zones.warnings(record, cluster, [*self._run.clusters.values()]),
            ):
                self._warn(warning)
        return self

    def _complete_from_state(self) -> None:
        """Give the clusters their running version and their adoption, and tell the run of them."""
        clusters = tuple(
            _completed(self._previous.cluster(cluster.name), cluster)
            for cluster in self.configuration.clusters
        )
        self._observed = Observed(replace(self.configuration, clusters=clusters))
        self._run.reviewed.update(cluster.name for cluster in clusters)
        self._run.clusters.update({cluster.name: cluster for cluster in clusters})

    def finish(self, clusters: Sequence[_Registered]) -> None:
        """Show drift, and clusters that the program no longer has; `clusters` were reviewed.

        The program fails if a deletion would, because the SSH login in the state is outdated,
        or if it would take a cluster's last sound data.
        """
        finished = pulumi.Output.all(*(cluster.finished.urn for cluster in clusters))
        if self._observed.drift:
            finished.apply(partial(self._warn_of_drift, self._observed.drift))
        if not self._whole_stack and self._undeclared():
            finished.apply(self._warn_of_undeclared)
        if self._previous.retained:
            finished.apply(self._warn_of_retained)
        if self._may_connect:
            finished.apply(self._refuse_outdated_logins)
            finished.apply(self._refuse_loss_of_data)
        self.check_logins(finished)

    def check_logins(self, registered: pulumi.Output[Any]) -> None:
        """In a preview, try the logins of the steps that will run, once those are `registered`."""
        if self._may_connect and pulumi.runtime.is_dry_run():
            registered.apply(self._check_logins)

    async def _check_logins(self, _: object) -> Any:
        await machines.check_logins(self.configuration, self._run, self._words)

    def summarise_monitor(self, clusters: Sequence[Cluster]) -> None:
        """Show in a preview what changes for the monitor of a configuration that has no cluster."""
        if pulumi.runtime.is_dry_run():
            for change in monitor_changes(self._previous, self.configuration.monitor, clusters):
                display.summary(self._words(change))

    def _warn(self, text: str) -> None:
        display.warn(self._words(text))

    def _warn_of_retained(self, _: object) -> None:
        for cluster in self.configuration.clusters:
            for warning in retained.warnings(self._previous, cluster, self._run.commands):
                self._warn(warning)

    async def _warn_of_drift(self, observer: DriftObserver, _: object) -> Any:
        """Show the drift once the nodes have answered."""
        clusters = {cluster.name: cluster for cluster in self.configuration.clusters}
        for report in await asyncio.to_thread(observer.reports):
            cluster = clusters.get(report.cluster.name)
            record = self._previous.cluster(report.cluster.name)
            # Members that are still to be adopted differ from the state in everything.
            if not cluster or adoption.pending(record, cluster):
                continue
            for text in dependents.warnings((row.name, row.facts) for row in report.rows):
                self._warn(text)
            # Members that move were asked at their former addresses.
            if not moves.unfinished(record, cluster):
                asked = [each.operation for each in requests.asked(record, cluster)]
                step = already_done.remaining(record, cluster, report)
                for text in warnings(report, step, asked):
                    self._warn(text)
                if remark := already_done.remark(record, cluster, report):
                    display.info(self._words(remark))
                line = self._run.invoked.line
                remark = zones.handover(
                    cluster, report.leader, only_with_changes=line.limits_changes
                )
                if remark and line.is_whole_update:
                    display.info(self._words(remark))
        if observer.problem:
            display.info(self._words("drift was not checked: " + observer.problem))

    async def _refuse_outdated_logins(self, _: object) -> Any:
        """Raises RunError. The engine deletes nothing if the program fails."""
        today = [node.login for node in self.configuration.nodes.values()]
        own = None if self._whole_stack else {each.name for each in self.configuration.clusters}
        check = partial(outdated_logins.refusal, self._previous, {*self._run.commands}, today, own)
        if refusal := await asyncio.to_thread(check):
            self._refuse_deletions(refusal)

    async def _refuse_loss_of_data(self, _: object) -> Any:
        """Raises RunError if the members that leave have the last sound data."""
        for cluster in self.configuration.clusters:
            record = self._previous.cluster(cluster.name)
            if refusal := await asyncio.to_thread(last_sound_data.refusal, record, cluster):
                self._refuse_deletions(refusal)

    def _refuse_deletions(self, refusal: str) -> None:
        # The update fails only after its other steps, but a failed preview would prevent those too.
        is_cure = refused_logins.is_cure(self.configuration, self._previous)
        if pulumi.runtime.is_dry_run() and (is_cure or not machines.needs_all(self._run)):
            self._warn(refusal)
        else:
            sdk.show_errors_once()
            raise display.run_error(self._words(refusal))

    def _undeclared(self) -> set[str]:
        """The clusters of the state that the program has not declared so far."""
        recorded = {instance.cluster for instance in self._previous.instances.values()}
        return recorded - self._run.declared - self._run.reviewed

    def _concerned(self) -> StackRecord:
        """The last update, without the clusters that another call may declare.

        One whose port or data directory the configuration takes cannot be among those.
        """
        if self._whole_stack:
            return self._previous
        own = [
            instance for cluster in self.configuration.clusters for instance in cluster.instances
        ]
        directories = {(each.node.address, each.data_dir) for each in own}
        displaced = {
            record.name
            for record in map(self._previous.cluster, self._undeclared())
            if {*record.peer_urls.values()} & {each.peer_url for each in own}
            or directories & {(each.address, each.data_dir) for each in record.instances.values()}
        }
        return self._previous.only(displaced | {each.name for each in self.configuration.clusters})

    async def _warn_of_undeclared(self, _: object) -> Any:
        """Only a warning, since an `apply` may still declare them. The engine keeps a safeguard."""
        if await sdk.end_of_program() and (names := self._undeclared()):
            self._run.reviewed |= names
            previous = self._previous.only(names)
            for sentence in removal_refusals(previous, ()) or removals.leaving(previous):
                self._warn(str(sentence))

    def _refuse(self) -> None:
        """Refuse what the state shows to be unsafe. Raises InvalidInventory."""
        previous, clusters = self._previous, self.configuration.clusters
        replacements.refuse(previous, self._run.invoked.line.replaced)
        replaced = replaced_machines.foresee(previous, clusters)
        first = [*refused_edits.overriding(previous, clusters)]
        declared = list(self._run.clusters.values())
        errors = first or [
            *refused_updates.errors(
                previous,
                self.configuration,
                concerned=self._concerned(),
                occupants=self._occupants,
                whole_stack=self._whole_stack,
                # Mocks have neither the snapshot nor the past that a restore refers to.
                with_restore=bool(previous.resources) or not sdk.is_mocked(),
            ),
            *cross_checks.between_loads(clusters, declared),
            *refusals(previous, clusters, partial(cert_logins.shared_ca, declared)),
            *replaced.errors,
        ]
        if errors:
            # A value without effect may be the cause.
            for warning in self.configuration.warnings:
                self._warn(warning)
            raise InvalidInventory(errors)
        for warning in replaced.warnings:
            self._warn(warning)

    def _refuse_outdated_plan(self) -> None:
        """Raises InvalidInventory. It follows the observation, which learns new host keys."""
        plan, configuration = self._run.saved_plan, self.configuration
        if not plan or configuration.unknown or not self._run.invoked.line.is_whole_update:
            return
        if errors := [*outdated_plan.refusals(self._previous, configuration, plan)]:
            raise InvalidInventory(errors)

    def _summarise(self, plan: StackPlan) -> None:
        """Show what changes and who leaves. Raises InvalidInventory if the nodes would refuse."""
        previous, clusters = self._previous, self.configuration.clusters
        leaving = [*removals.leaving(self._concerned(), clusters, occupants=self._occupants)]
        if not pulumi.runtime.is_dry_run():
            for sentence in leaving:
                self._warn(sentence)
            return
        if expected := refusals(previous, clusters, expected_problems):
            raise InvalidInventory(expected)
        monitor = self.configuration.monitor
        knows = self._whole_stack or monitor is not None
        done = self._up_to_date()
        text, has_changes = planned(plan, leaving, with_monitor=knows, up_to_date=done)
        names = {cluster.name for cluster in clusters}
        others = (self._run.declared | self._undeclared()) - names
        more_may_come = pulumi.runtime.get_root_resource() is None  # In the plugin.
        if not has_changes and self.configuration.unknown:
            text = f"Cluster {', '.join(sorted(names))}: what changes depends on other resources."
        elif not has_changes and (others or more_may_come) and not self._whole_stack:
            text = Text("Cluster {names}: {text}", names=", ".join(sorted(names)), text=text)
        if unknown := ", ".join(self.configuration.unknown):
            text += f" Not known before the update, which checks them: {unknown}."
        # A removal deletes data, so it is a warning.
        display.summary(self._words(text), is_warning=bool(leaving))
        for sentence in (*self._observed.details, *removals.safeguards(previous, clusters)):
            display.info(self._words(sentence))

    def _up_to_date(self) -> set[str]:
        """The members that an interrupted update has restarted, perhaps without a record.

        Only after such an update does the summary wait for the answers of the nodes.
        """
        previous, observer = self._previous, self._observed.drift
        resumed = {
            cluster.name: cluster
            for cluster in self.configuration.clusters
            if previous.cluster(cluster.name).under_way & _ROLLING
        }
        return {
            name
            for report in (observer.reports() if observer and resumed else ())
            if (cluster := resumed.get(report.cluster.name))
            for name in already_done.up_to_date(previous.cluster(cluster.name), cluster, report)
        }

    def _advise_clients(self) -> None:
        """Show what the update asks of clients.

        An update shows it before it begins: after a failure, the state may no longer reveal the
        edit to the next run. Pulumi repeats all messages at the end.
        """
        now, is_preview = datetime.now(UTC), pulumi.runtime.is_dry_run()
        for cluster in self.configuration.clusters:
            record = self._previous.cluster(cluster.name)
            for notice in notices(record, cluster, now, is_preview=is_preview):
                (display.warn if notice.need.interrupts else display.info)(self._words(notice.text))


class Review(UpdateReview):
    """A review that is performed when it is made, as released programs expect.

    An `EtcdCluster` reviews itself. One review of several clusters refuses before any of them is
    changed: create it before they are registered, and call `finish` after.
    """

    def __init__(
        self, plan: Configuration, *, whole_stack: bool = False, words: Callable[[str], str] = str
    ) -> None:
        """Raises InvalidInventory, and RunError if a machine hangs."""
        super().__init__(plan, whole_stack=whole_stack, words=words)
        self.perform()

    @property
    def plan(self) -> Configuration:
        """What to register."""
        return self.configuration


def _completed(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    return adoption.from_record(previous, _with_running_version(previous, cluster))


def _with_running_version(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """The cluster with the version that it runs, if it was loaded without one outside the program.

    Raises RunError for another minor version, against which its options were not validated.
    """
    settings = cluster.settings
    kept = previous.release
    if not settings.version_is_default or kept is None or kept.version == settings.version:
        return cluster
    if minor_of(kept.version) != settings.minor or not kept.checksums:
        raise display.run_error(
            Text(
                "according to the state, cluster {name} runs etcd {version}, but was loaded with"
                " the default, {settings_version}. Set {etcd_version}, or call etcd_component.load"
                " in the program",
                name=cluster.name,
                version=kept.version,
                settings_version=settings.version,
            )
        )
    settings = replace(settings, version=kept.version, archive_sha256=kept.checksums)
    return replace(cluster, settings=settings)
