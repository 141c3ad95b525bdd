"""Ways to make a resource wait for others without recording a dependency in the state.

A plain `depends_on` has side effects. `pulumi destroy --target-dependents` follows it, and it does
not keep `pulumi up --continue-on-error` from deleting. A dependency that only some updates have
also changes the resource in the state, so that the engine saves the whole state once more.

So these functions delay the registration instead. The SDK registers a resource only once its
`depends_on` has resolved, and here that is an Output which resolves after the other resources.
"""

from collections.abc import Iterable, Sequence
from typing import Any, TypeVar

import pulumi

_Value = TypeVar("_Value")


def find_unfinished(resources: Iterable[pulumi.Resource]) -> pulumi.Output[list[pulumi.Resource]]:
    """Wait for the resources, and return those that failed or were skipped.

    In a preview the result is empty.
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
    """Return `opts` for a resource that waits for `resources`, but is not deleted with them.

    A dependency is recorded only on the resources that did not succeed. It makes the engine skip
    the waiting resource.
    """
    return pulumi.ResourceOptions.merge(
        opts, pulumi.ResourceOptions(depends_on=find_unfinished(resources))
    )


def without_dependencies(value: pulumi.Output[_Value]) -> pulumi.Output[_Value]:
    """Return `value` without its dependencies, unless a dependency failed or was skipped."""

    async def chosen() -> Any:
        if await find_unfinished(await value.resources()).future():
            return value
        plain = await value.future() if await value.is_known() else pulumi.UNKNOWN
        return pulumi.Output.secret(plain) if await value.is_secret() else plain

    return pulumi.Output.from_input(chosen())
