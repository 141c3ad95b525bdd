"""This program runs a stack whose configuration has an inventory."""

import os
from collections.abc import Mapping
from pathlib import Path

import pulumi

from etcd_component import inventory
from etcd_component.inventory import stack_file
from etcd_component.inventory.plaintext_secrets import plaintext_warnings
from etcd_component.inventory.stack_config import KEYS, GetSetting, with_configuration
from etcd_component.model import deprecated
from etcd_component.observe.pulumi_arguments import config_file, pulumi_arguments
from etcd_component.resources import sdk
from etcd_component.resources.components.stack_settings import stack_setting
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display


def load(get: GetSetting, environ: Mapping[str, str]) -> inventory.Configuration:
    """Validate a stack's settings, and look up SSH logins. Raises InvalidInventory.

    `get` returns the value of a setting by its name without the namespace, or None.
    """
    if sdk.is_mocked():
        # Outside a program there is no monitor at all, and the result may be for a real update.
        return inventory.load(get, environ, offline=bool(pulumi.runtime.settings.get_monitor()))
    return inventory.load(get, environ, previous=run.current().previous, stack=run.stack_name())


def run_stack() -> None:
    """Register and export all clusters and the monitor of the stack's `etcd:` settings.

    The program must have no other cluster, and no `pulumi.run`. Raises RunError before anything
    is registered if the inventory has errors or the update is refused.
    """
    # Reading the state and these imports each take a quarter of a second, so they run side by side.
    with run.reading_state():
        from etcd_component.resources.components.cluster import EtcdCluster, by_cluster
        from etcd_component.resources.components.monitor import Monitor, MonitorArgs
        from etcd_component.resources.review.phases import UpdateReview

    get: GetSetting = stack_setting
    warnings: list[str] = []
    if not sdk.is_mocked():
        sdk.disable_debug_log(pulumi_arguments(), os.environ)
        directory = Path(pulumi.get_root_directory() or ".").absolute()
        file = pulumi.get_stack(), directory, config_file(directory)
        get = stack_file.as_written(get, *file)
        warnings = [
            *plaintext_warnings(stack_file.settings(*file)),
            *stack_file.warnings(*file),
            *stack_file.empty_secrets(get, *file),
        ]
    with sdk.as_run_error():
        review = UpdateReview(load(get, _environment()), whole_stack=True).perform()
    for warning in warnings:
        display.warn(warning)

    configuration = review.configuration
    clusters = [EtcdCluster(cluster.name, cluster) for cluster in configuration.clusters]
    monitor = (
        Monitor("monitor", MonitorArgs(configuration.monitor, clusters))
        if configuration.monitor
        else None
    )
    outputs = by_cluster({cluster.model.name: cluster.outputs for cluster in clusters})
    previous = run.current().previous
    if any(previous.cluster(each.name).has_former_outputs for each in configuration.clusters):
        outputs = deprecated.exports(outputs, display.warn)
    for key, value in (outputs | (monitor.outputs if monitor else {})).items():
        pulumi.export(key, value)
    pulumi.export("runbook_url", configuration.runbook_url)
    review.finish(clusters)
    if not sdk.is_mocked():  # It works once in a process.
        sdk.wait_for([cluster.finished for cluster in clusters])


def _environment() -> dict[str, str]:
    """Return the environment with the project's settings, which an inline program lacks there."""
    keys = (f"{pulumi.get_project()}:{key}" for key in KEYS)
    values = {key: value for key in keys if (value := pulumi.runtime.get_config(key))}
    return with_configuration(os.environ, values)
