"""What a program does with its plan besides registering it: it refuses, warns and summarises."""

import os
import shutil
import signal
import tempfile
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import pulumi

from etcd_component.inventory import Plan
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.preview import ca_rotation, expired_ca, removals, replacements, root_password
from etcd_component.preview.changes import restore
from etcd_component.preview.changes.refusals import expected_refusals, learner_conflicts
from etcd_component.preview.changes.summary import planned
from etcd_component.preview.drift.observation import DriftObserver
from etcd_component.preview.pulumi_arguments import pulumi_arguments
from etcd_component.preview.restore_source import is_to_be_located, locate
from etcd_component.preview.ssh_banner import SshBanners
from etcd_component.resources import drift_warnings, stored
from etcd_component.resources.cluster import EtcdCluster
from etcd_component.resources.sdk import ERROR_WAS_SHOWN, ensure_state_is_read
from etcd_component.state import reading


class Review:
    """Compares a plan with the last update and with the machines.

    Create it before the clusters are registered, and call `finish` after.
    """

    plan: Plan
    """What to register: with the backups that pending restores bring back."""

    def __init__(self, plan: Plan) -> None:
        """Refuse unsafe changes, and show what changes. Raises InvalidInventory."""
        ensure_state_is_read()
        self._previous = reading.last_update()
        if self._previous.unknown_format:
            raise self._previous.unknown_format
        plan = replace(plan, clusters=tuple(map(stored.with_running_version, plan.clusters)))
        self._refuse_replacements()
        self._removal = removals.removals(self._previous, plan.clusters)
        self._refuse_unsafe_changes(plan)
        self.plan = self._locate_backups(plan)
        self._drift_observer = self._start_drift_check()
        self._summarise()
        self._banners = SshBanners(self.plan)
        for warning in plan.warnings:
            pulumi.warn(warning)

    def finish(self, clusters: Sequence[EtcdCluster]) -> None:
        """Show drift, and end an update if a machine hangs. `clusters` are all of the plan.

        Call it when everything is registered.
        """
        finished = [cluster.finished for cluster in clusters]
        if self._drift_observer:
            drift_warnings.report(
                self._drift_observer, self._previous, self.plan.clusters, finished
            )
        _refuse_unresponsive(self._banners.problems())

    def _refuse_replacements(self) -> None:
        """Refuse a `--replace` that would break a cluster. Raises InvalidInventory."""
        targets = replacements.requested(pulumi_arguments(), os.environ)
        if errors := replacements.refusals(self._previous, targets):
            raise InvalidInventory(errors)

    def _refuse_unsafe_changes(self, plan: Plan) -> None:
        """Refuse what the state shows to be unsafe. Raises InvalidInventory."""
        errors = [
            *self._removal.refusals,
            *ca_rotation.refusals(self._previous, plan.clusters),
            *expired_ca.refusals(self._previous, plan.clusters),
            *root_password.refusals(self._previous, plan.clusters),
            *restore.refusals(self._previous, plan.clusters),
            *learner_conflicts(self._previous, plan.clusters),
        ]
        if self._removal.unknown and not pulumi.runtime.is_dry_run():
            errors.append(
                ConfigurationError(
                    "state",
                    self._removal.unknown,
                    "put `pulumi` on the PATH, or run `pulumi up` again",
                )
            )
        if errors:
            raise InvalidInventory(errors)

    def _locate_backups(self, plan: Plan) -> Plan:
        """Find the backups of pending restores, and show them. Raises InvalidInventory."""
        is_wanted = any(is_to_be_located(self._previous, cluster) for cluster in plan.clusters)
        if not is_wanted or (pulumi.runtime.is_dry_run() and not plan.drift):
            return plan
        clusters = []
        with tempfile.TemporaryDirectory(prefix="etcd-restore-") as directory:
            _clean_up_when_interrupted(partial(shutil.rmtree, directory, ignore_errors=True))
            for cluster in plan.clusters:
                located = locate(self._previous, cluster, Path(directory))
                clusters.append(located[0] if located else cluster)
                if located:
                    pulumi.warn(f"cluster {cluster.name}: etcd_restore brings back {located[1]}")
        return replace(plan, clusters=tuple(clusters))

    def _start_drift_check(self) -> DriftObserver | None:
        """Check nodes and members in the background of a preview, unless that is disabled."""
        if not (self.plan.drift and pulumi.runtime.is_dry_run()):
            return None
        drift_observer = DriftObserver(self.plan.clusters, reading.exported_state)
        _clean_up_when_interrupted(drift_observer.clean_up)
        return drift_observer

    def _summarise(self) -> None:
        """Show what changes and who leaves. Raises InvalidInventory if the nodes would refuse."""
        clusters, leaving = self.plan.clusters, self._removal.leaving
        if self._removal.unknown:
            pulumi.warn(self._removal.unknown)
        if not pulumi.runtime.is_dry_run():
            for sentence in leaving:
                pulumi.warn(sentence)
            return
        if expected := expected_refusals(self._previous, clusters):
            raise InvalidInventory(expected)
        if text := planned(self._previous, clusters, self.plan.monitor, leaving, datetime.now(UTC)):
            # A removal deletes data, so it is a warning.
            (pulumi.warn if leaving else pulumi.info)(text)
        for sentence in self._removal.safeguards:
            pulumi.info(sentence)


def _clean_up_when_interrupted(clean_up: Callable[[], None]) -> None:
    """Leave no private key behind when the run is cancelled."""
    if threading.current_thread() is not threading.main_thread():
        return  # A program of Pulumi's Automation API, whose host handles signals.

    def cancel(*_: object) -> None:
        clean_up()
        os._exit(130)

    signal.signal(signal.SIGINT, cancel)


def _refuse_unresponsive(complaints: Sequence[str]) -> None:
    """End an update if a machine accepts connections without answering: it would hang there.

    A preview shows a warning.
    """
    if not complaints:
        return
    if not pulumi.runtime.is_dry_run():
        pulumi.log.error("\n".join([*complaints, "No changes were made"]))
        # The engine starts no step before the program returns. An exception would first let it
        # process everything that is registered.
        os._exit(ERROR_WAS_SHOWN)
    for complaint in complaints:
        pulumi.warn(f"{complaint}. An update is refused until then")
