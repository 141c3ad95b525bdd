"""What a preview derives from a placeholder is unknown, so a saved plan leaves it open."""

from collections.abc import Mapping
from typing import Any

import pulumi

from etcd_component.inventory.arguments.assumptions import has_placeholder


def masked(value: Any) -> Any:
    """An Input whose texts with a placeholder are unknown in a preview."""
    if not pulumi.runtime.is_dry_run():
        return value
    if isinstance(value, pulumi.Output):
        return value.apply(masked)
    if isinstance(value, Mapping):
        return {key: masked(item) for key, item in value.items()}
    return [*map(masked, value)] if isinstance(value, list) else derived(value, value)


def derived(source: object, value: Any) -> Any:
    """An Input that is unknown in a preview if `source` has a placeholder."""
    if value is None or not (has_placeholder(source) and pulumi.runtime.is_dry_run()):
        return value
    # A plan compares dependencies too.
    return pulumi.Output.from_input(value).apply(lambda _: pulumi.UNKNOWN)


def mask_inputs(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
    """A transformation that masks the inputs of a component's children."""
    return pulumi.ResourceTransformationResult(masked(args.props), args.opts)
