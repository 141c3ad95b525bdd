"""The order of an update, where a dependency would say too much or too little.

A dependency is also a path for `pulumi destroy --target-dependents`, and it does not keep `pulumi
up --continue-on-error` from deleting. And a dependency that only some updates have changes the
resource in the state, so that the engine saves the whole state once more.
"""

from collections.abc import Iterable, Sequence
from typing import Any, TypeVar

import pulumi

_Value = TypeVar("_Value")


def unfinished(resources: Iterable[pulumi.Resource]) -> pulumi.Output[list[pulumi.Resource]]:
    """Those of the resources that failed or were skipped, once the engine is done with all.

    Empty in a preview.
    """

    async def wait(awaited: Sequence[pulumi.Resource]) -> list[pulumi.Resource]:
        return [resource for resource in awaited if not await _succeeds(resource)]

    return pulumi.Output.from_input(wait(list(resources)))


async def _succeeds(resource: pulumi.Resource) -> bool:
    await resource.urn.future()
    if pulumi.runtime.is_dry_run() or not isinstance(resource, pulumi.CustomResource):
        return True
    outputs = [value for value in vars(resource).values() if isinstance(value, pulumi.Output)]
    return all([await output.is_known() for output in outputs])


def after(
    resources: Iterable[pulumi.Resource], opts: pulumi.ResourceOptions | None = None
) -> pulumi.ResourceOptions:
    """`opts` for a resource that waits for others to succeed, but is not deleted with them.

    It depends only on those that did not succeed, so that the engine skips it.
    """
    return pulumi.ResourceOptions.merge(
        opts, pulumi.ResourceOptions(depends_on=unfinished(resources))
    )


def awaited(value: pulumi.Output[_Value]) -> pulumi.Output[_Value]:
    """An input that a resource waits for. It depends on the value's sources only if one failed."""

    async def chosen() -> Any:
        if await unfinished(await value.resources()).future():
            return value
        plain = await value.future() if await value.is_known() else pulumi.UNKNOWN
        return pulumi.Output.secret(plain) if await value.is_secret() else plain

    return pulumi.Output.from_input(chosen())
