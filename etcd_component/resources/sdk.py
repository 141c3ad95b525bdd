"""Workarounds that use private interfaces of the Pulumi SDK.

No workaround affects another preview or update in the same process. The patches of the resource
monitor are in `engine.interceptor`. If a later SDK removes a name that is imported here, the import
fails. `engine.sdk_check` detects the changes that cause no error.
"""

import asyncio
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

import grpc  # type: ignore[import-untyped]
import pulumi
from google.protobuf.json_format import MessageToDict  # type: ignore[import-untyped]
from pulumi.runtime import rpc, settings
from pulumi.runtime.proto import engine_pb2, resource_pb2
from pulumi.runtime.sync_await import _sync_await

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.errors import InvalidInventory
from etcd_component.resources.messages import display
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.workstation import local_failures
from etcd_component.toolchain import tested_versions


class _NeverRaised(pulumi.RunError):
    """A substitute for an exception that only newer SDKs have."""


# From Pulumi 3.279 on, Pulumi's script that starts Python programs names this class in an `except`.
# An older SDK lacks the class, so every refusal would end in an AttributeError and its tracebacks.
# Add a substitute if the class is missing.
vars(settings).setdefault("_ErrorAlreadyReported", _NeverRaised)


class FailedDependency(pulumi.RunError):
    """A component was not registered, because a resource that it needs failed or was skipped."""


def is_failed_dependency(error: BaseException) -> bool:
    """Return whether an error only follows from a failed resource that the engine has reported.

    Older SDKs raise an exception of their own where newer SDKs leave the outputs unknown.
    """
    is_from_sdk = type(error).__module__.startswith("pulumi.runtime.")
    return is_from_sdk or isinstance(error, FailedDependency)


def _invoke(function: str, **arguments: Any) -> Any:
    """Call a function of the engine. Raises RpcError.

    The SDK's `invoke` is avoided because it would drop the secret flags of values, and let pending
    resources begin.
    """
    request = resource_pb2.ResourceInvokeRequest(tok=f"pulumi:pulumi:{function}")
    request.args.update(arguments)
    monitor: Any = settings.get_monitor()
    return MessageToDict(getattr(monitor.Invoke(request), "return"))


def resource_outputs(stack: str) -> Mapping[str, Any]:
    """Return the type and outputs of each resource in the state, by URN. Raises RunError."""
    try:
        outputs = _invoke("readStackResourceOutputs", stackName=stack).get("outputs")
    except grpc.RpcError as error:
        problem = f"the state of {stack} cannot be read: {error.details()}"
        raise display.run_error(f"{problem}. No cluster was changed; try again") from None
    if not isinstance(outputs, dict) or not all("type" in each for each in outputs.values()):
        raise unsupported_engine(f"gives the state of {stack} in an unknown form")
    return outputs


def unsupported_engine(problem: str) -> pulumi.RunError:
    """Return the error for an internal function of the engine that has changed."""
    return display.run_error(
        f"this Pulumi {problem}. No cluster was changed. Fix: upgrade etcd-component, or use"
        f" Pulumi {tested_versions.ENGINE}, with which it was tested"
    )


async def ids_of(resource: pulumi.Resource, *, has_engine: bool) -> list[str | None]:
    """Return a list with the resource's ID, or an empty list for a component.

    The list contains None if the previewed update changes the resource. Raises RunError.
    """
    is_foreign = isinstance(resource, pulumi.resource.DependencyResource)
    has_id = isinstance(resource, pulumi.CustomResource) and not is_foreign
    ids = [await vars(resource)["id"].future()] if has_id else []
    if not has_engine or not (is_foreign or pulumi.runtime.is_dry_run()):
        return ids
    # If another process registered the resource, the SDK knows only its URN, so ask the engine.
    try:
        found = _invoke("getResource", urn=await resource.urn.future())
    except grpc.RpcError as error:
        if "unknown resource" in error.details():  # The engine has skipped it.
            return ids
        # Fail, because without the ID the replacement of a machine would go unnoticed.
        raise unsupported_engine(f"cannot look up a node's machine: {error.details()}") from None
    # Some providers make up an ID in a preview, so the ID does not reveal a change. Treat the
    # resource as changing if any of its outputs is unknown.
    changes = [None] if rpc.UNKNOWN in str(found) else []
    return [found["id"] or None, *changes] if found["id"] or found.get("provider") else []


def disable_debug_log(argv: Sequence[str], environment: Mapping[str, str]) -> None:
    """Send no debug messages to the engine unless `pulumi`, with these arguments, shows them.

    The SDK waits for each message, which takes a tenth of a run without changes.
    """
    engine: Any = settings.get_engine()
    line = PulumiCommandLine.parse(argv, environment)
    if engine and not (line.is_on("debug") or line.is_on("logflow") or line.value("verbose")):
        log = engine.Log
        engine.Log = lambda request: request.severity == engine_pb2.DEBUG or log(request)


def rewrite_log(rewrite: Callable[[str], str]) -> None:
    """Pass each message for the engine through `rewrite`, and drop debug messages."""
    engine: Any = settings.get_engine()
    log = engine.Log

    def log_rewritten(request: engine_pb2.LogRequest) -> None:
        if request.severity != engine_pb2.DEBUG:
            request.message = rewrite(request.message)
            log(request)

    engine.Log = log_rewritten


def reuse_monitor(first: Any) -> Any:
    """Make `first` the SDK's resource monitor, unless it is None. Return the monitor in use.

    In a provider, the SDK creates a monitor for each component. Our components must share one,
    because it holds the run's interceptor and data.
    """
    settings.SETTINGS.monitor = first or settings.get_monitor()
    return settings.get_monitor()


@contextmanager
def as_run_error() -> Iterator[None]:
    """Turn InvalidInventory or a local failure into a RunError, which has no traceback."""
    try:
        with local_failures.translate_errors():
            yield
    except (InvalidInventory, WorkstationError) as errors:
        raise display.run_error(str(errors)) from None


def watch_end_of_program(
    clusters: Sequence[pulumi.Resource], under_way: Sequence[pulumi.Resource]
) -> None:
    """Record whether the program raised, and let the other clusters finish if one fails.

    The caller adds each cluster's last resource to `clusters`. The SDK registers the stack's
    outputs in a `finally` block, and then exits at the first error, even while steps are running.
    So this patch waits for the clusters before those outputs are registered. After a refusal, it
    waits only for those that the caller has also added to `under_way`.
    """
    root: Any = pulumi.runtime.get_root_resource()
    if root is not None:
        register = root.register_outputs

        def register_at_end(outputs: Any) -> None:
            root.has_failed = sys.exception() is not None
            if clusters[1:] and not pulumi.runtime.is_dry_run():
                _sync_await(_await_registrations(clusters))
                _sync_await(_await_each(under_way))
            register(outputs)

        root.register_outputs = register_at_end


async def _await_registrations(resources: Sequence[pulumi.Resource]) -> None:
    """Wait until each resource is registered or its dependency failed. Stop at any other error."""
    for registered in asyncio.as_completed([each.urn.future() for each in resources]):
        try:
            await registered
        except Exception as error:  # noqa: BLE001 - the SDK raises it again
            if not is_failed_dependency(error):
                return


async def _await_each(resources: Sequence[pulumi.Resource]) -> None:
    """Wait until each resource is registered or has failed, also one that is added meanwhile."""
    for each in resources:
        with ignoring(Exception):  # The SDK raises it again.
            await each.urn.future()


async def end_of_program() -> bool:
    """Wait until the program has returned, and return whether it succeeded.

    Return False also if the program runs in another process.
    """
    root = pulumi.runtime.get_root_resource()
    while root is not None and not vars(root)["_outputs_registered"]:
        await asyncio.sleep(0.05)
    return root is not None and not getattr(root, "has_failed", False)


def require(
    resource: pulumi.Resource, output: pulumi.Output[Any], check: Callable[[Any], None]
) -> None:
    """Make the dependents of a resource wait until `check` has accepted one of its outputs.

    `check` raises RunError to reject the output. A resource that failed (`--continue-on-error`) or
    was skipped (`--target`) has no output to check. Its URN must still resolve, because Pulumi
    would ignore a dependency without a URN and create the dependent resources.
    """
    checked = output.apply(shown_once(check))

    async def once_checked(urn: str) -> str:
        await checked.future()
        return urn

    # Dependent resources wait for the URN, so replace it with an Output that waits for the check.
    # The property has no setter, so write to `__dict__`.
    resource.__dict__["urn"] = resource.urn.apply(once_checked)


def shown_once(check: Callable[[Any], None]) -> Callable[[Any], None]:
    """Wrap a check for `apply`, so that its RunError is not repeated for each waiting resource."""

    def checked(value: Any) -> None:
        try:
            check(value)
        except pulumi.RunError:
            show_errors_once()
            raise

    return checked


def show_errors_once() -> None:
    """Suppress the traceback of each task that fails with a RunError; Pulumi shows the error."""
    loop = asyncio.get_event_loop()
    previous = loop.get_exception_handler() or type(loop).default_exception_handler

    def report(_: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if not isinstance(context.get("exception"), pulumi.RunError):
            previous(loop, context)

    if getattr(previous, "__module__", "") != __name__:
        loop.set_exception_handler(report)


def wait_for(last: Sequence[pulumi.Resource]) -> None:
    """Wait for these resources, which depend on all others, before the SDK starts to wait.

    This saves time: while the SDK waits, it checks all Outputs again whenever one resolves. Thirty
    nodes have nine thousand Outputs, and that check takes a fifth of the run's processor time.
    Errors are left to the SDK. Source: `wait_for_rpcs` in `pulumi/runtime/stack.py`.
    """

    async def wait() -> None:
        known = [asyncio.ensure_future(resource.urn.future()) for resource in last]
        if known:
            await asyncio.wait(known, return_when=asyncio.FIRST_EXCEPTION)

    pulumi.run(wait)


def with_saved_outputs(
    component: pulumi.ComponentResource, outputs: Mapping[str, str]
) -> pulumi.Output[list[pulumi.Resource]]:
    """Register a component's outputs; return a dependency on it that waits until they are saved.

    `register_outputs` cannot be awaited, and the SDK drops a dependency on a childless component.
    """
    monitor: Any = settings.get_monitor()

    async def saved() -> list[pulumi.Resource]:
        urn = await component.urn.future() or ""
        request = resource_pb2.RegisterResourceOutputsRequest(urn=urn)
        request.outputs.update(outputs)
        await asyncio.to_thread(monitor.RegisterResourceOutputs, request)
        return [pulumi.resource.DependencyResource(urn)]

    return pulumi.Output.from_input(saved())


def by_urn(resources: Sequence[pulumi.Resource]) -> pulumi.Output[list[pulumi.Resource]]:
    """Return dependencies on custom resources by URN only, for use in long dependency chains.

    For each new dependency the SDK searches all indirect ones for a cycle, recursively. In a chain
    that takes cubic time, and ends in a RecursionError. The search stops at a plain URN.
    """

    async def references() -> list[pulumi.Resource]:
        urns = [await resource.urn.future() for resource in resources]
        return [pulumi.resource.DependencyResource(urn) for urn in urns if urn]

    return pulumi.Output.from_input(references())
