"""The Pulumi program: stack configuration -> model -> clusters and monitor -> outputs."""
# ruff: noqa: E402 - the signal handler comes before slow imports

import gc
import os
import signal

# The engine interrupts the program when a run is cancelled. Python's tracebacks would hide the
# error that a person should read.
signal.signal(signal.SIGINT, lambda *_: os._exit(130))
# Nearly all objects live until the end, and searching them for garbage takes a tenth of a run.
gc.set_threshold(200_000)

import pulumi

from etcd_component import read_state

# In the background, while the rest is imported, which takes as long.
read_state()

from pathlib import Path
from typing import Any

from etcd_component import (
    EtcdCluster,
    InvalidInventory,
    Monitor,
    MonitorArgs,
    Review,
    by_cluster,
    load,
)
from etcd_component.inventory.plaintext_secrets import plaintext_warnings
from etcd_component.inventory.stack_config import parse_value
from etcd_component.inventory.stack_file import as_written, settings
from etcd_component.preview.pulumi_arguments import pulumi_arguments
from etcd_component.resources.sdk import disable_debug_log, hide_exit_code, wait_for


def stack_value(key: str) -> Any:
    """The stack's value of a configuration key, secrets in the clear; None if unset or empty."""
    return parse_value(key, pulumi.runtime.get_config(f"etcd:{key}"))


def main() -> None:
    """Register all clusters and the monitor; nothing if the inventory has errors."""
    stack, directory = pulumi.get_stack(), Path.cwd()
    try:
        review = Review(load(as_written(stack_value, stack, directory), os.environ))
    except InvalidInventory as errors:
        raise pulumi.RunError(str(errors)) from None
    for warning in plaintext_warnings(settings(stack, directory)):
        pulumi.warn(warning)

    plan = review.plan
    clusters = [EtcdCluster(cluster.name, cluster) for cluster in plan.clusters]
    monitor = Monitor("monitor", MonitorArgs(plan.monitor, clusters)) if plan.monitor else None
    outputs = by_cluster({cluster.model.name: cluster.outputs for cluster in clusters})
    for key, value in (outputs | (monitor.outputs if monitor else {})).items():
        pulumi.export(key, value)
    pulumi.export("runbook_url", plan.runbook_url)
    review.finish(clusters)
    wait_for([cluster.finished for cluster in clusters])


disable_debug_log(pulumi_arguments(), os.environ)
hide_exit_code()
main()
