"""The guard that changes a member's TLS only if Patroni can use the members changed before it.

The check is not a Command and changes no input, so it restarts nothing and saved plans stay valid.
"""

import asyncio
from collections.abc import Sequence

import pulumi

from etcd_component.advice.message import Message, Rank
from etcd_component.advice.text import render
from etcd_component.resources import sdk
from etcd_component.resources.engine import ordering, run
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.trust_change import outcomes
from etcd_component.status.trust_change.members import Members
from etcd_component.status.trust_change.watch import TrustChangeWatch


class TrustGuard:
    """The guard of a cluster's restarts, or of the installation of its certificates."""

    def __init__(self, context: ClusterContext, *, restarts: bool) -> None:
        """Select the members to guard.

        There are none in a preview, or if Patroni has no other voter to use.
        """
        self._context, self._restarts = context, restarts
        change = context.plan.trust_change
        self._voters = change.voters
        self._pending = change.at_restart if restarts else change.at_install[-1:]
        if not context.capabilities.changes_machines or not self._voters[1:]:
            self._pending = ()
        self._watch: TrustChangeWatch | None = None
        self._proven = context.patroni.ready_for_tls_change if context.patroni else frozenset()

    def check_before(self, name: str, earlier: Sequence[pulumi.Resource]) -> pulumi.ResourceOptions:
        """Return options that make a member's step wait for `earlier`, and then for the check."""
        if name not in self._pending:
            return pulumi.ResourceOptions()

        async def checked() -> Sequence[pulumi.Resource]:
            context = self._context
            if not await _may_have_patroni(context.patroni):
                return []
            failed = await ordering.find_unfinished(earlier).future()
            owner, logins = await context.owner.future(), await context.root.logins.future()
            if owner and logins and not failed:
                await self._check(name, Members(context.cluster, owner, logins))
            return failed or []

        return pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(checked()))

    async def _check(self, name: str, members: Members) -> None:
        """Check Patroni's connections, and raise RunError if the member must not change."""
        plan = self._context.plan
        unchanged = self._pending[self._pending.index(name) :]
        changed = [each for each in self._voters if each not in unchanged]
        self._watch = self._watch or TrustChangeWatch.from_plan(
            plan, members, restarts=self._restarts, proven=self._proven
        )
        display.progress(f"Checking Patroni's connections before {name} changes")
        try:
            await asyncio.to_thread(self._watch.check, changed, unchanged)
        except (outcomes.UnprovenError, InspectionError) as error:
            # Warn only at the last member. Before that, Patroni still has an unchanged member, and
            # a later check may succeed.
            if len(unchanged) == 1:
                text = f"{plan.place}: " + outcomes.unproven_warning(name, error, plan)
                display.show(Message(text, rank=Rank.URGENT))
        except outcomes.StopError as stop:
            sdk.show_errors_once()
            is_shared = len(run.current().state(Declarations).models) > 1
            new_files = stop.advise_on_new_files(plan, run.stack_name(), is_shared=is_shared)
            message = stop.message(name, restarts=self._restarts, new_files=new_files)
            text = render(message, plan.cluster.terms)
            raise display.run_error(f"{plan.place}: " + text) from None


async def _may_have_patroni(patroni: PatroniBaseline | None) -> bool:
    """Return whether the cluster may have a Patroni that could reject the TLS change."""
    if patroni is None:
        return True
    reading = await asyncio.wrap_future(patroni.reading)
    at_risk = (each for each in reading.scopes if each.prefix not in patroni.ready_for_tls_change)
    return bool(reading.doubt) or any(each.servers for each in at_risk)
