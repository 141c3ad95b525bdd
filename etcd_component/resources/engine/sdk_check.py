"""Checks that the installed Pulumi SDK still has the private interfaces that we rely on.

The checks detect changes of the SDK that would otherwise go unnoticed, or would fail only in the
middle of an update.
"""

from collections.abc import Iterator
from importlib import metadata

import pulumi
from pulumi.runtime import settings

from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.messages import display
from etcd_component.toolchain import tested_versions


def require_interfaces() -> None:
    """Raise RunError if a private name is missing. Call this before anything is registered."""
    if missing := ", ".join(_find_missing_interfaces()):
        raise _unsupported_sdk_error(f"lacks {missing}, which etcd-component needs")


def require_intercepted(component: pulumi.ComponentResource, capabilities: Capabilities) -> None:
    """End the program with a RunError if the component's registration bypasses the interceptor.

    The interceptor is our set of patches of the SDK's gRPC client. Call this before the component
    has children. They wait for its URN, which is made to resolve only after the check, so no step
    runs. The engine deletes nothing after a program has failed.

    Only the component's registration is checked, because the stack and the program's own resources
    may be sent before the interceptor is installed.
    """
    if not capabilities.has_engine:
        return
    seen_urns = interceptor.install().seen_urns

    def check(urn: str) -> None:
        if urn not in seen_urns:
            raise _unsupported_sdk_error(
                "registers resources in a way that etcd-component cannot observe, so Pulumi could"
                " delete resources after a failed step"
            )

    sdk.require(component, component.urn, check)


def _unsupported_sdk_error(problem: str) -> pulumi.RunError:
    return display.run_error(
        f"Pulumi's Python SDK {metadata.version('pulumi')} {problem}. No cluster was changed."
        " Fix: upgrade etcd-component, or install"
        f" pulumi=={tested_versions.PACKAGES['pulumi']}, with which it was tested"
    )


def _find_missing_interfaces() -> Iterator[str]:
    # Check the class, because an Output instance returns another Output for any attribute.
    for name in ("future", "is_known", "resources"):
        if not hasattr(pulumi.Output, name):
            yield f"Output.{name}"
    resource = pulumi.resource.DependencyResource("urn:pulumi:stack::project::type::name")
    # `sdk.require` replaces the URN in `__dict__`, and `ordering` reads a step's outputs from it.
    if vars(resource).get("urn") is not resource.urn:
        yield "the outputs in Resource.__dict__"
    root = pulumi.runtime.get_root_resource()
    for name in ("_protect", "_outputs_registered") if root else ():
        if name not in vars(root):
            yield f"Stack.{name}"
    # The interceptor and all data that a run's components share are stored on the monitor, so the
    # SDK must return the same monitor each time.
    if settings.get_monitor() is not settings.get_monitor():
        yield "one resource monitor for each run"
