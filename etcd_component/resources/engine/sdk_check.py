"""Refuses a Pulumi SDK without the private interfaces that the components rely on.

Only those are listed whose loss would have no error, or one in the middle of an update.
"""

from collections.abc import Iterator
from importlib import metadata

import pulumi
from pulumi.runtime import settings

from etcd_component.model import tested_versions
from etcd_component.resources.messages import display


def require_interfaces() -> None:
    """Raises RunError. Call it before anything is registered."""
    if missing := ", ".join(_missing()):
        raise display.run_error(
            f"Pulumi's Python SDK {metadata.version('pulumi')} lacks {missing}, which"
            " etcd-component needs. No cluster was changed. Fix: upgrade etcd-component, or install"
            f" pulumi=={tested_versions.PACKAGES['pulumi']}, with which it was tested"
        )


def _missing() -> Iterator[str]:
    # An Output answers for any attribute with another Output.
    for name in ("future", "is_known", "resources"):
        if not hasattr(pulumi.Output, name):
            yield f"Output.{name}"
    resource = pulumi.resource.DependencyResource("urn:pulumi:stack::project::type::name")
    # `sdk.require` replaces the URN there, and `ordering` finds failed steps by the outputs there.
    if vars(resource).get("urn") is not resource.urn:
        yield "the outputs in Resource.__dict__"
    root = pulumi.runtime.get_root_resource()
    for name in ("_protect", "_outputs_registered") if root else ():
        if name not in vars(root):
            yield f"Stack.{name}"
    # `run` keeps there what all components share, such as the names of the clusters.
    if settings.get_monitor() is not settings.get_monitor():
        yield "one resource monitor for each run"
