"""The plugin that serves the components to programs in other languages.

The engine starts the plugin once for each run.
"""

import asyncio
import json
import logging
import re
import signal
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

import grpc  # type: ignore[import-untyped]
import pulumi
from pulumi.provider import ConstructResult, Provider
from pulumi.provider.server import ProviderServicer
from pulumi.runtime.proto import provider_pb2_grpc
from pulumi.runtime.stack import wait_for_rpcs

from etcd_component.inventory.arguments.table import CLUSTER, MONITOR
from etcd_component.model import resource_types
from etcd_component.resources import sdk
from etcd_component.resources.components.cluster import EtcdCluster
from etcd_component.resources.components.monitor import Monitor, MonitorArgs
from etcd_component.resources.components.provider_names import (
    camel_case,
    in_schema_terms,
    to_python_arguments,
)
from etcd_component.resources.engine import run
from etcd_component.resources.guards import failed_steps
from etcd_component.resources.messages import display

_THREADS: Final = 512
"""The size of the thread pool.

It is large because a registration holds a thread until its step is done, and members wait for each
other.
"""


class _Clusters(pulumi.runtime.ResourceModule):
    """A resolver that turns a resource reference among the inputs into its `EtcdCluster`."""

    def __init__(self) -> None:
        self.by_name: dict[str, EtcdCluster] = {}

    def version(self) -> None:
        return None

    def construct(self, name: str, typ: str, urn: str) -> Any:
        return self.by_name.get(name, urn) if typ == resource_types.CLUSTER else urn


class Components(Provider):
    """`EtcdCluster` and `Monitor` under the names of the schema."""

    def __init__(self, directory: Path) -> None:
        schema = json.loads((directory / "schema.json").read_bytes())
        # A generated SDK fetches its plugin by the schema's version. So for a plugin from Git, the
        # version must name the tag or commit.
        if from_git := re.fullmatch(r"resource-.+-v(\d+\.\d+\.\d+.*)", directory.parent.name):
            schema["version"] = from_git[1]
        super().__init__(schema["version"], json.dumps(schema))
        self._connection: Any = None
        self._run = run.EngineRun()
        self._clusters = _Clusters()
        pulumi.runtime.register_resource_module(schema["name"], "index", self._clusters)

    def construct(
        self,
        name: str,
        resource_type: str,
        inputs: pulumi.Inputs,
        options: pulumi.ResourceOptions | None = None,
    ) -> ConstructResult:
        """Register a component that the program has declared.

        Args:
            name: The resource's name.
            resource_type: The schema's type of `Cluster` or `Monitor`.
            inputs: The arguments, with the schema's camelCase names.
            options: The resource options from the program.

        Returns:
            The component's URN and outputs.

        Raises:
            pulumi.RunError: The type or an argument is invalid, or the update is unsafe.
        """
        self._connection = sdk.reuse_monitor(self._connection)
        self._run = run.current()
        sdk.rewrite_log(in_schema_terms)
        if resource_type == resource_types.CLUSTER:
            return self._cluster(name, to_python_arguments(inputs, CLUSTER), options)
        if resource_type == resource_types.MONITOR:
            return self._monitor(name, to_python_arguments(inputs, MONITOR), options)
        raise display.run_error(f"{resource_type} cannot be declared. Fix: use Cluster or Monitor")

    def require_success(self) -> None:
        """Raise RunError if a step of any component has failed."""
        failed_steps.require_none(self._run.failed)

    def cancel(self) -> None:
        """Remove temporary keys before the engine kills the plugin."""
        for clean_up in self._run.clean_ups:
            clean_up()

    def _cluster(
        self, name: str, args: dict[str, Any], opts: pulumi.ResourceOptions | None
    ) -> ConstructResult:
        cluster = self._clusters.by_name[name] = EtcdCluster(name, args, opts)
        state = _with_camel_case_keys(cluster.outputs)
        state["members"] = state["members"].apply(
            lambda members: list(map(_with_camel_case_keys, members))
        )
        state["clients"] = state["clients"].apply(
            lambda clients: {
                name: _with_camel_case_keys(client) for name, client in clients.items()
            }
        )
        return ConstructResult(cluster.urn, state)

    def _monitor(
        self, name: str, args: dict[str, Any], opts: pulumi.ResourceOptions | None
    ) -> ConstructResult:
        async def register() -> Monitor:
            clusters = await pulumi.Output.from_input(args.pop("clusters", None)).future()
            if clusters is None or not all(isinstance(each, EtcdCluster) for each in clusters):
                raise display.run_error(
                    "clusters is invalid. Fix: pass a list of Cluster resources"
                )
            try:
                return Monitor(name, MonitorArgs(args, clusters), opts)
            except ValueError as error:
                raise display.run_error(str(error)) from None

        monitor: Any = pulumi.Output.from_input(register())
        names = ("url", "ca", "user", "password")
        return ConstructResult(
            monitor.urn, {key: monitor.outputs[f"monitor_{key}"] for key in names}
        )


def _with_camel_case_keys(values: Mapping[str, Any]) -> dict[str, Any]:
    return {camel_case(name): value for name, value in values.items()}


class _Servicer(ProviderServicer):
    provider: Components
    _in_progress = 0

    async def Construct(self, request: Any, context: Any) -> Any:  # noqa: N802
        """Construct a component, and wait for the checks that run in an `apply`.

        The SDK's own method does not wait for them. A refusal is reported without a traceback.
        """
        self._in_progress += 1
        try:
            response = await super().Construct(request, context)
            await wait_for_rpcs()
            # The error ends the whole update, so only the component that finishes last raises it.
            if self._in_progress == 1:
                self.provider.require_success()
        except pulumi.RunError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, in_schema_terms(str(error)))
        finally:
            self._in_progress -= 1
        return response


def serve(directory: Path, argv: list[str]) -> None:
    """Run the plugin's gRPC server until the engine stops the process.

    Args:
        directory: The plugin's directory, which contains `schema.json`.
        argv: The plugin's arguments. The last one is the engine's address.

    Raises:
        SystemExit: There are no arguments, so Pulumi did not start the plugin.
    """

    async def listen() -> None:
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(_THREADS))
        server = grpc.aio.server(options=[("grpc.max_receive_message_length", -1)])
        servicer = _Servicer(Components(directory), argv, argv[-1])
        provider_pb2_grpc.add_ResourceProviderServicer_to_server(servicer, server)
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        print(port, flush=True)
        await server.wait_for_termination()

    if not argv:
        raise SystemExit("Pulumi starts this plugin. Use it with: pulumi package add DIRECTORY")
    # Silence asyncio's log, or each task that waited for a failed step would print a traceback.
    logging.getLogger("asyncio").setLevel(logging.CRITICAL)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    asyncio.run(listen())
