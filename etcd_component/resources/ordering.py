"""The order of an update, where a dependency would say too much or too little.

A dependency is also a path for `pulumi destroy --target-dependents`, and it does not keep `pulumi
up --continue-on-error` from deleting.
"""

from collections.abc import Callable, Iterable, Sequence

import pulumi


def _unfinished(resources: Iterable[pulumi.Resource]) -> pulumi.Output[list[pulumi.Resource]]:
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
        opts, pulumi.ResourceOptions(depends_on=_unfinished(resources))
    )


def delete_only_after(
    resources: Iterable[pulumi.Resource], cluster: str, deletes: Callable[[], bool]
) -> None:
    """Fail the program unless these resources succeed: the engine then deletes nothing.

    The SDK raises the error when all resources are registered, so other clusters are still updated.
    `deletes` says then whether the update would delete data.
    """

    def check(failed: Sequence[pulumi.Resource]) -> None:
        if failed and deletes():
            raise pulumi.RunError(
                f"the update of cluster {cluster} is not finished, so no member leaves and nothing"
                " is deleted. Fix: correct the errors above and run `pulumi up` for the whole stack"
            )

    _unfinished(resources).apply(check)
