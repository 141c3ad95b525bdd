"""Show the results of the review, which is the set of checks before an update.

The results are refusals, warnings, the summary of the changes, and the drift.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import pulumi

from etcd_component.advice.codes import code_of
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.text import Text, join
from etcd_component.command_lines import message_protocol
from etcd_component.inventory.checks.client_advice import DEMOTION_ACCEPTED
from etcd_component.model import Cluster
from etcd_component.model.errors import InvalidInventory
from etcd_component.observe.clients.client_servers import Seen
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.checks import CheckStage
from etcd_component.plan.delivery.early_edits import Evidence
from etcd_component.plan.engine import review_scope
from etcd_component.plan.engine.replace_option import RefusedReplacement
from etcd_component.plan.monitor.build import plan_monitor
from etcd_component.plan.monitor.types import MonitorPlan
from etcd_component.plan.patroni import demotions
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.preview import dependent_units, removals, zones
from etcd_component.preview.changes.adoption import describe_settings, describe_takeover
from etcd_component.preview.changes.clients import announce_connection_resets, notices
from etcd_component.preview.changes.deliveries import (
    describe_catch_up,
    login_corrections,
    warn_of_unreached,
)
from etcd_component.preview.changes.monitor import changes as monitor_changes
from etcd_component.preview.changes.restore import fence_warnings
from etcd_component.preview.changes.summary import summarize
from etcd_component.resources import sdk
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import display
from etcd_component.resources.messages.shown_warnings import ShownWarnings
from etcd_component.shared.operations.operations import Operation

if TYPE_CHECKING:
    from etcd_component.observe.drift import DriftObserver
    from etcd_component.observe.restore.restore_source import FoundBackup
    from etcd_component.status.results import Report

_ROLLING = frozenset(
    {Operation.RESTART, Operation.UPGRADE, Operation.DOWNGRADE, Operation.CA_ROTATION}
)


@dataclass(frozen=True, slots=True)
class Reporter:
    """A reporter passes the messages of one review to Pulumi, after `words` has rewritten them."""

    run: EngineRun
    words: Callable[[str], str] = str

    def show(self, message: Message) -> None:
        """Show a message after `words` has rewritten it."""
        display.show(message.map_texts(self.words))

    def warn(self, *messages: str | Message) -> None:
        """Show each message as a warning."""
        for each in messages:
            self.show(each if isinstance(each, Message) else Message(each))

    def show_settings_warnings(self, plan: StackPlan) -> None:
        """Show the warnings about the settings, which recur until the settings are edited."""
        for each in plan.configuration.warnings:
            code = code_of(each)
            rank = Rank.URGENT if code == DEMOTION_ACCEPTED else Rank.MINOR
            self.show(Message(each, code=code, rank=rank))

    def show_backup_to_restore(self, cluster: str, backup: FoundBackup) -> None:
        """Show which backup a restore uses.

        The text includes the backup's age, and so differs between a preview and its update.
        """
        text = f"cluster {cluster}: " + Text("{etcd_restore} brings back {backup}", backup=backup)
        subject = f"{cluster}/{backup.entry.name}"
        self.show(Message(text, code="backup-to-restore", subjects=(subject,), rank=Rank.MINOR))

    def info(self, *messages: str) -> None:
        """Show each message that is not empty."""
        for each in filter(None, messages):
            display.info(self.words(each))

    def show_problems(self, plan: StackPlan, stage: CheckStage) -> None:
        """Show the result of a stage. Raises InvalidInventory or RunError if it has refused."""
        if not plan.refusals:
            restored = {each.place for each in plan.clusters if each.restore}
            for each in plan.warnings:
                # During a restore, omit the cluster's minor warnings, such as advice to upgrade,
                # because they would distract from the restore.
                if each.rank > Rank.MINOR or each.place not in restored:
                    self.warn(each)
            return
        lines = self.words(join("\n", map(str, plan.refusals)))
        match stage:
            case CheckStage.REPLACEMENT:
                raise RefusedReplacement.from_plan(plan)
            case CheckStage.UNDO_DESTROY | CheckStage.DROPPED:
                raise display.run_error(lines)
            case CheckStage.STATE | CheckStage.CONNECTIONS:
                raise display.run_error(lines + "\nNo changes were made")
            case CheckStage.CORRECTED_LOGINS:
                raise display.run_error(lines + "\nNo member was changed")
            case CheckStage.DELETIONS | CheckStage.LOGINS:
                self.warn(*plan.warnings)
                sdk.show_errors_once()
                raise display.run_error(lines)
            case CheckStage.PRECONDITION | CheckStage.EDIT:
                # Show the warnings about the settings, because a value without effect may be the
                # cause.
                self.show_settings_warnings(plan)
        raise InvalidInventory(plan.errors)

    def show_summary(self, plan: StackPlan, drift: DriftObserver | None) -> None:
        """Show which members leave. In a preview, show all other changes too."""
        clusters, occupants = plan.configuration.clusters, plan.observed.occupants
        reviewed = review_scope.records_under_review(plan)
        leaving = [*removals.describe_leaving(reviewed, plan.clusters, occupants=occupants)]
        # A removal deletes data, so it is shown as a warning. A preview makes it part of the
        # summary.
        removal = Message(
            join(".\n  ", leaving), code="removal", subjects=(*reviewed.clusters,), rank=Rank.MINOR
        )
        if not plan.run.is_preview:
            if leaving:
                self.show(removal)
            for each in plan.clusters:
                if each.restore:
                    for text in fence_warnings(each.restore):
                        self.show(Message(text, rank=Rank.URGENT))
            return
        changes = self._describe_changes(plan, leaving, drift)
        if leaving:
            self.show(replace(removal, text=changes, is_summary=True))
        else:
            display.summary(self.words(changes))
        for text in login_corrections(plan):
            display.summary(self.words(text))
        for cluster in clusters:
            if waiting := plan.observed.to_adopt.get(cluster.name):
                self.info(describe_settings(cluster, waiting), *describe_takeover(cluster, waiting))
        self.info(*removals.announce_safeguards(plan.clusters))

    def _describe_changes(
        self, plan: StackPlan, leaving: list[str], drift: DriftObserver | None
    ) -> str:
        configuration, whole_stack = plan.configuration, plan.run.whole_stack
        knows_monitor = whole_stack or configuration.monitor is not None
        monitor = _monitor(plan, configuration.clusters) if knows_monitor else None
        done = _find_restarted_members(plan, drift)
        text, has_changes = summarize(plan, leaving, monitor_plan=monitor, up_to_date=done)
        names = {cluster.name for cluster in configuration.clusters}
        others = (self.run.state(Declarations).names | plan.run.undeclared) - names
        more_may_come = pulumi.runtime.get_root_resource() is None  # In the plugin.
        if not has_changes and configuration.unknown:
            text = f"Cluster {', '.join(sorted(names))}: what changes depends on other resources."
        elif not has_changes and (others or more_may_come) and not whole_stack:
            text = Text("Cluster {names}: {text}", names=", ".join(sorted(names)), text=text)
        if unknown := ", ".join(configuration.unknown):
            text += f" Not known before the update, which checks them: {unknown}."
        return text

    def show_monitor_summary(self, plan: StackPlan, clusters: Sequence[Cluster]) -> None:
        """Show in a preview what changes for the monitor of these clusters."""
        if plan.run.is_preview:
            for change in monitor_changes(_monitor(plan, clusters)):
                display.summary(self.words(change))

    def show_client_notices(self, stack: StackPlan) -> None:
        """Show what the update requires of clients.

        An update shows these notices before it begins, because after a failure the state may no
        longer reveal the edit to the next run. Pulumi repeats all messages at the end.
        """
        request = message_protocol.request()
        for plan in stack.clusters:
            is_judged = demotions.is_judged(stack, plan)
            for notice in notices(
                plan,
                is_preview=stack.run.is_preview,
                is_judged=is_judged,
                update_follows=bool(request and request.update_follows),
                seen=stack.observed.patroni.get(plan.cluster.name),
                commands=ClientCommands.from_plan(stack, plan),
            ):
                rank = Rank.URGENT if notice.need.interrupts else Rank.NOTE
                self.show(Message(notice.text, rank=rank, afterwards=notice.afterwards))
            seen = stack.observed.patroni.get(plan.cluster.name)
            self.info(announce_connection_resets(plan, seen, Evidence(stack, plan).proven_scopes()))

    def show_outdated_servers(self, stack: StackPlan, further: Seen) -> None:
        """Show in a preview which of the servers that run etcd's clients are not up to date.

        `further` has more reports of those servers by cluster name, and overrides the reports in
        `stack`.
        """
        seen = {**stack.observed.servers, **further}
        for plan in stack.clusters:
            reports = seen.get(plan.cluster.name, {})
            if text := describe_catch_up(plan, reports):
                display.summary(self.words(text))
            self.warn(*warn_of_unreached(plan, reports))

    def show_drift(self, stack: StackPlan, reports: Iterable[Report], failure: str = "") -> None:
        """Show the drift in the status reports. `failure` says why a cluster was not observed."""
        plans = {plan.cluster.name: plan for plan in stack.clusters}
        for report in reports:
            plan = plans.get(report.cluster.name)
            # Skip a cluster that is being adopted, because everything on its members would show as
            # drift.
            if not plan or plan.adopting:
                continue
            self.warn(*dependent_units.warnings((row.name, row.facts) for row in report.rows))
            # Skip a cluster whose members move, because they were queried at their previous
            # addresses.
            if not plan.moving:
                self._show_member_drift(plan, report)
        if failure:
            self.info("drift was not checked: " + failure)

    def _show_member_drift(self, plan: ClusterPlan, report: Report) -> None:
        from etcd_component.preview import already_done, drift_warnings  # They load the status.

        for each in drift_warnings.warnings(report, already_done.remaining_plan(plan, report)):
            self.run.state(ShownWarnings).add(each)
            self.show(each)
        self.info(already_done.remark(plan, report))
        if (line := self.run.invoked.line).is_whole_update:
            self.info(
                zones.announce_leader_transfer(
                    plan.cluster, report.leader, only_with_changes=line.limits_changes
                )
            )


def _monitor(plan: StackPlan, clusters: Sequence[Cluster]) -> MonitorPlan:
    return plan_monitor(plan.previous.monitor, plan.configuration.monitor, clusters, plan.now)


def _find_restarted_members(stack: StackPlan, drift: DriftObserver | None) -> set[str]:
    """Return the members that an interrupted update has restarted, perhaps without a record.

    Only after such an update does the summary wait for the answers of the nodes.
    """
    resumed = {
        each.cluster.name: each for each in stack.clusters if each.previous.under_way & _ROLLING
    }
    if not (drift and resumed):
        return set()
    from etcd_component.preview import already_done

    return {
        name
        for report in drift.reports()
        if (plan := resumed.get(report.cluster.name))
        for name in already_done.up_to_date_members(plan, report)
    }
