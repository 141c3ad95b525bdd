"""An update in which a step has failed deletes nothing, also with `--continue-on-error`.

With that option, the engine would go on to delete what the update has removed or replaced. The
nodes may still use it, and the skipped steps still depend on it in the state, which the engine then
rejects as damaged. A program cannot predict every deletion, such as that of an old provider.
So this guard fails the program, after which the engine deletes nothing.
"""

from collections.abc import Container, Sequence
from functools import partial

from pulumi.runtime.proto import resource_pb2

from etcd_component.advice.text import Text
from etcd_component.resources.engine import interceptor
from etcd_component.resources.engine.update_end import Before
from etcd_component.resources.messages import display


def watch(failed: list[str], recorded: Container[str]) -> None:
    """Append each resource that fails to `failed`, and fail the program at its very end.

    The SDK signals that end when all resources are done, so other clusters are still updated.
    `recorded` holds the URNs in the state.
    """

    def record_failure(name: str, response: resource_pb2.RegisterResourceResponse) -> None:
        # If a resource of another process fails, this process sees only that steps are skipped. So
        # count a skipped step as failed, but only if it is in the state: `--target` causes the same
        # response for new resources.
        is_skipped = response.unknown and response.urn in recorded
        if is_skipped or response.result != resource_pb2.SUCCESS:
            failed.append(name)

    interceptor.on_response(record_failure)
    interceptor.update_end().before(Before.FAILED_STEPS, partial(require_none, failed))


def require_none(failed: Sequence[str]) -> None:
    """Raise RunError if a resource has failed, or was skipped because another one has."""
    if failed:
        raise display.run_error(
            Text(
                "{failed} did not succeed, so no member leaves and nothing is deleted. Fix: correct"
                " the other errors and run {pulumi:up} again",
                failed=failed[0],
            )
        )
