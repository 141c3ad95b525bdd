"""The guard that fails an update after it has repaired members, and so defers its other steps.

Those steps would invalidate the auth token of a Patroni that cannot log in to etcd again.
"""

import asyncio
from collections.abc import Sequence

import pulumi

from etcd_component.advice.text import render
from etcd_component.plan.delivery.types import Deferral
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources import sdk
from etcd_component.resources.engine import ordering
from etcd_component.resources.messages import display
from etcd_component.resources.steps.context import ClusterContext


def barrier(
    context: ClusterContext, deferral: Deferral, earlier: Sequence[pulumi.Resource]
) -> pulumi.Resource:
    """Return a resource that fails the program after `earlier`, and so never reaches the state.

    No step that waits for the resource runs, and the engine deletes nothing.
    """

    async def fail() -> Sequence[pulumi.Resource]:
        if not await ordering.find_unfinished(earlier).future():
            await _remove_members(context, deferral.leaving)
        sdk.show_errors_once()
        raise display.run_error(render(str(deferral.problem), context.cluster.terms))

    opts = pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(fail()))
    return pulumi.Stash(f"{context.cluster.name}-deferral", input="", opts=opts)


async def _remove_members(context: ClusterContext, names: Sequence[str]) -> None:
    """Remove these members from the cluster now.

    They keep their data until a complete update uninstalls them.
    """
    owner, logins = await context.owner.future(), await context.root.logins.future()
    for member in context.plan.leaving:
        if member.name in names and member.node:
            agent = Agent(member.node.login, context.cluster.name, member.name, owner or "")
            try:
                await asyncio.to_thread(agent.call, "leave", stdin=logins or "")
                display.info(f"{member.name} has left the cluster, and is not uninstalled yet")
            except CallError as error:
                display.warn(f"{member.name} could not leave: " + error.reason)
