"""An update in which a step has failed deletes nothing, also with `--continue-on-error`.

With that option, the engine would go on to delete what the update has removed or replaced. The
nodes may still use it, and the skipped steps still depend on it in the state, which the engine then
rejects as damaged. No program can tell beforehand all that the engine deletes, such as a former
provider. But the engine deletes nothing if the program fails.
"""

from collections.abc import Container, Sequence
from typing import Any

from pulumi.runtime import settings
from pulumi.runtime.proto import resource_pb2

from etcd_component.advice.text import Text
from etcd_component.resources.messages import display


def watch(failed: list[str], recorded: Container[str]) -> None:
    """Collect the names of the resources that fail, and let the program fail at its very end.

    The SDK signals that end when all resources are done, so other clusters are still updated.
    `recorded` are the URNs in the state.
    """
    monitor: Any = settings.get_monitor()
    register, signal_end = monitor.RegisterResource, monitor.SignalAndWaitForShutdown

    def noting(request: resource_pb2.RegisterResourceRequest, **options: Any) -> Any:
        response = register(request, **options)
        # Of a failure in another process, only the skipped steps are seen here. `--target` gives
        # the same answer, but only for new resources.
        is_skipped = response.unknown and response.urn in recorded
        if is_skipped or response.result != resource_pb2.SUCCESS:
            failed.append(request.name)
        return response

    def unless_failed(request: Any, **options: Any) -> Any:
        require_none(failed)
        return signal_end(request, **options)

    monitor.RegisterResource, monitor.SignalAndWaitForShutdown = noting, unless_failed


def require_none(failed: Sequence[str]) -> None:
    """Raises RunError if a resource has failed, or was skipped because another one has."""
    if failed:
        raise display.run_error(
            Text(
                "{failed} did not succeed, so no member leaves and nothing is deleted. Fix: correct"
                " the other errors and run {pulumi:up} again",
                failed=failed[0],
            )
        )
