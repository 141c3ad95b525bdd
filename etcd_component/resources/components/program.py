"""The Pulumi program for a stack whose configuration has an inventory.

Before it registers any resource, the program reviews the update: it compares the inventory with the
state and the machines, and refuses an unsafe update.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pulumi

from etcd_component import inventory, model
from etcd_component.advice.text import Text
from etcd_component.inventory import exposed_secrets, stack_file
from etcd_component.inventory.plaintext_secrets import plaintext_warnings
from etcd_component.inventory.stack_config import KEYS, NAMESPACE, GetSetting, with_configuration
from etcd_component.observe.pulumi_arguments import config_file, pulumi_arguments
from etcd_component.resources import sdk
from etcd_component.resources.components.stack_settings import stack_setting
from etcd_component.resources.engine import run
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.messages import display
from etcd_component.ssh.workstation import loaded_files

if TYPE_CHECKING:
    from etcd_component.resources.components.cluster import EtcdCluster
    from etcd_component.resources.components.monitor import Monitor


class ReviewedStack:
    """The stack's `etcd:` settings, validated and reviewed together.

    Create an `EtcdCluster` for each of `clusters` and a `Monitor` for `monitor`, from the unchanged
    models, and then call `finish`. The program must not declare another cluster, or call
    `pulumi.run`.
    """

    def __init__(self) -> None:
        """Read the settings, and review the update that they describe.

        Raises:
            pulumi.RunError: The settings are invalid, or the update is unsafe.
        """
        # Reading the state and importing the components each take 0.25 s, so do both at once.
        with run.read_state_in_background():
            import etcd_component.resources.components.cluster  # noqa: F401
            from etcd_component.resources.review.phases import UpdateReview

        self._capabilities = capabilities = run.current().capabilities
        if capabilities.has_engine:
            sdk.disable_debug_log(pulumi_arguments(), os.environ)
        elif not capabilities.has_stack:
            display.warn(
                Text("only Pulumi gives this program its stack file. Run {pulumi:preview}")
            )
        get, warnings = _settings(capabilities)
        with sdk.as_run_error():
            self._review = UpdateReview(load(get, _environment()), whole_stack=True).perform()
        for warning in warnings:
            display.warn(warning)

    @property
    def clusters(self) -> Sequence[model.Cluster]:
        """The model of each cluster in the inventory."""
        return self._review.configuration.clusters

    @property
    def monitor(self) -> model.Monitor | None:
        """The model of the monitor, if the stack has one."""
        return self._review.configuration.monitor

    def finish(
        self, clusters: "Sequence[EtcdCluster]", monitor: "Monitor | None" = None
    ) -> dict[str, Any]:
        """Complete the review, after the program has created all components.

        Args:
            clusters: One `EtcdCluster` for each model in `self.clusters`.
            monitor: The `Monitor`, if `self.monitor` is set.

        Returns:
            The values to export, by output name. Outputs of clusters, such as `endpoints`, map
            each cluster's name to its value.

        Raises:
            pulumi.RunError: A component is missing. Pulumi would delete it without a review.
        """
        from etcd_component.resources.components.cluster import by_cluster, exports
        from etcd_component.resources.steps.cluster_resources import ClusterResources

        declared = {
            cluster.registered.model.name: exports(cluster.registered)
            for cluster in clusters
            if isinstance(cluster.registered, ClusterResources)
        }
        missing = [f"cluster {each.name}" for each in self.clusters if each.name not in declared]
        if self.monitor and not monitor:
            missing.append("the monitor")
        if missing:
            raise display.run_error(
                f"the program leaves out {' and '.join(missing)}, which the stack's settings"
                " declare. Fix: create each component, and pass it to `finish`"
            )
        outputs = by_cluster(declared)
        self._review.finish(clusters)
        # Tests with mocks share one stack, which allows only one `pulumi.run`.
        if self._capabilities.has_engine:
            sdk.wait_for([cluster.finished for cluster in clusters])
        return {
            **outputs,
            **(monitor.outputs if monitor else {}),
            "runbook_url": self._review.configuration.runbook_url,
        }


def run_stack() -> None:
    """Register and export all clusters and the monitor of the stack's `etcd:` settings.

    The program must not declare another cluster, or call `pulumi.run`.

    Raises:
        pulumi.RunError: The settings are invalid, or the update is unsafe.
    """
    stack = ReviewedStack()
    from etcd_component.resources.components.cluster import EtcdCluster
    from etcd_component.resources.components.monitor import Monitor, MonitorArgs

    clusters = [EtcdCluster(cluster.name, cluster) for cluster in stack.clusters]
    monitor = Monitor("monitor", MonitorArgs(stack.monitor, clusters)) if stack.monitor else None
    for name, value in stack.finish(clusters, monitor).items():
        pulumi.export(name, value)


def load(get: GetSetting, environ: Mapping[str, str]) -> inventory.Configuration:
    """Validate a stack's settings, and look up the SSH login of each machine.

    Args:
        get: Returns a setting's value, or None if it is not set. It receives the name without
            the `etcd:` prefix, such as `inventory`.
        environ: The environment variables, usually `os.environ`.

    Returns:
        The models of the clusters and the monitor, and any warnings about the settings.

    Raises:
        InvalidInventory: The settings are invalid. The message lists the errors.
        pulumi.RunError: The stack's state cannot be read, or Pulumi's SDK is not supported.
    """
    current = run.current()
    if not current.capabilities.has_stack:
        # A script may pass the result to a real update, which needs the SSH logins.
        return inventory.load(get, environ)
    if not current.capabilities.has_local_files:
        return inventory.load(get, environ, offline=True)
    stack, directory, file = _stack_file()
    configuration = inventory.load(
        get,
        environ,
        previous=current.previous,
        stack=run.stack_name(),
        config_file=os.path.relpath(file, directory),
    )
    loaded_files.require_same()
    written = stack_file.settings(stack, directory, file)
    secret_keys = [key for key in KEYS if pulumi.runtime.is_config_secret(f"{NAMESPACE}:{key}")]
    exposed = exposed_secrets.in_settings(get, written, current.previous, secret_keys)
    current.state(Declarations).exposed_settings = exposed
    return replace(configuration, exposed_places=exposed)


def _stack_file() -> tuple[str, Path, Path]:
    """Return the stack, the project's directory, and the file with the stack's settings."""
    stack, directory = pulumi.get_stack(), Path(pulumi.get_root_directory() or ".").absolute()
    return stack, directory, config_file(directory) or stack_file.default_file(stack, directory)


def _settings(capabilities: Capabilities) -> tuple[GetSetting, list[str]]:
    """Return the stack's settings as its file spells them, and the warnings about that file."""
    if not capabilities.has_local_files:
        return stack_setting, []
    with sdk.as_run_error():
        file = _stack_file()
        get = stack_file.as_written(stack_setting, *file)
    return get, [
        *plaintext_warnings(stack_file.settings(*file)),
        *stack_file.warnings(*file),
        *stack_file.empty_secret_warnings(get, *file),
    ]


def _environment() -> dict[str, str]:
    """Return the environment, with the project's settings added to Pulumi's variable for them.

    An inline program of the Automation API does not inherit that variable.
    """
    keys = (f"{pulumi.get_project()}:{key}" for key in KEYS)
    values = {key: value for key in keys if (value := pulumi.runtime.get_config(key))}
    return with_configuration(os.environ, values)
