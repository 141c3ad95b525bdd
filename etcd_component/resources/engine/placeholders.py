"""Make a preview send uncertain inputs as plain unknowns, so that its saved plan stays valid.

A placeholder is a marked string that stands for an Output which the preview does not know yet.
Values derived from a placeholder are sent as unknown, and unknown secrets lose their secret flag.
"""

from collections.abc import Mapping
from typing import Any

import pulumi

from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.model import resource_types


def mask(value: Any) -> Any:
    """Return the Input with each string that contains a placeholder made unknown in a preview."""
    if not pulumi.runtime.is_dry_run():
        return value
    if isinstance(value, pulumi.Output):
        return value.apply(mask)
    if isinstance(value, Mapping):
        return {key: mask(item) for key, item in value.items()}
    return [*map(mask, value)] if isinstance(value, list) else mask_derived(value, value)


def mask_derived(source: object, value: Any) -> Any:
    """Return `value`, or an unknown in a preview if `source` contains a placeholder."""
    if value is None or not (has_placeholder(source) and pulumi.runtime.is_dry_run()):
        return value
    # Keep the value's dependencies, because a saved plan compares those too.
    return pulumi.Output.from_input(value).apply(lambda _: pulumi.UNKNOWN)


def mask_inputs(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
    """Mask the inputs of a component's child. This is a Pulumi transformation."""
    return pulumi.ResourceTransformationResult(mask(args.props), args.opts)


def unmark_unknown_secrets(
    args: pulumi.ResourceTransformationArgs,
) -> pulumi.ResourceTransformationResult | None:
    """Send each unknown secret as a plain unknown. This transformation follows `mask_inputs`.

    From 3.261 on, the SDK keeps the secret flag on an unknown value. The `command` plugin answers
    that with an empty secret, which a saved plan would then require of the update.
    """
    if not (pulumi.runtime.is_dry_run() and args.type_.startswith(resource_types.PLUGINS)):
        return None
    return pulumi.ResourceTransformationResult(_secret_if_known(args.props), args.opts)


def _secret_if_known(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _secret_if_known(item) for key, item in value.items()}
    if isinstance(value, list):
        return [*map(_secret_if_known, value)]
    if not isinstance(value, pulumi.Output):
        return value

    async def chosen() -> pulumi.Output[Any]:
        return value if await value.is_known() else pulumi.Output.unsecret(value)

    return pulumi.Output.from_input(chosen())
