"""Close the clients' connections after access was taken away, and record where that is pending.

This is not a Command, which would fail the update if its machine were down. It precedes Pulumi's
deletions, after which nothing can be recorded and the plugin for other languages is not called. So
the removed users and roles are deleted here first.
"""

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pulumi

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, render
from etcd_component.model import Instance, resource_names
from etcd_component.plan.access.types import UNTRIED, Disconnects
from etcd_component.plan.types import ClusterPlan, names_of
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources.engine import ordering, rerun_triggers, run
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.messages import display, node_warnings
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.held_access import HeldAccess
from etcd_component.shared.access.names import Names
from etcd_component.shared.io import crashes
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.clients import Disconnected
from etcd_component.ssh.errors import InspectionError, WorkstationError
from etcd_component.state import results
from etcd_component.text.words import join_words

_RUN_AGAIN = Remedy("Then run {up} again", up=UP)


def schedule(
    context: ClusterContext,
    steps: Sequence[pulumi.Resource],
    finished: pulumi.Output[Any],
    has_released: Callable[[], bool],
) -> pulumi.Output[Any]:
    """Close the connections once `steps` and `finished` are done. Return the record for the state.

    `has_released` says by then whether a delivery has ended a login or a certificate on hold.
    """
    plan = context.plan
    owed = plan.disconnects.owed
    may_be_due = owed.pending or plan.disconnects.may_take_more
    if not (may_be_due and context.capabilities.has_machines):
        return pulumi.Output.from_input(_encode(Disconnects(owed.number)))
    if context.capabilities.is_preview:
        # Which members answer is unknown. Say so, to keep a saved plan valid either way.
        is_open = owed.pending or plan.delivery.hold or plan.has_operation
        return pulumi.Output.from_input(pulumi.UNKNOWN if is_open else _encode(owed))

    async def disconnect() -> dict[str, Any] | None:
        await finished.future()
        ran = [step for step in steps if await rerun_triggers.has_run(step)]
        outputs = [await each.stdout.future() for each in ran if isinstance(each, StepCommand)]
        due = owed
        if has_released() or any(results.has_removed_access(each or "") for each in outputs):
            due = replace(owed, pending=dict.fromkeys(names_of(plan.present), UNTRIED))
        current = run.current()
        line = current.invoked.line
        # Pulumi does not see a disconnect, so --expect-no-changes would pass despite one.
        if not (due.pending and line.is_update) or (line.is_on("expect-no-changes") and not ran):
            return _encode(due)
        has_failed = await ordering.find_unfinished(steps).future() or any(
            step.pulumi_resource_name in current.failed for step in steps
        )
        owner, logins = await context.owner.future(), await context.root.logins.future()
        if has_failed or not (owner and logins):
            return _encode(due)
        task = Disconnect(plan, owner, logins, due.pending)
        if line.is_whole_update:
            assert context.patroni
            current.has_acted = True
            object_to = context.patroni.object_to_disconnect
            await asyncio.to_thread(task.run, plan.disconnects.removed, object_to)
        else:
            task.warn(Remedy("this update is limited. Run {up} for the whole stack", up=UP))
        return _encode(replace(due, pending=task.pending))

    return pulumi.Output.from_input(disconnect())


def _encode(record: Disconnects) -> dict[str, Any] | None:
    if record == Disconnects():
        return None
    return {"number": record.number, "pending": {**record.pending}}


class Disconnect:
    """One attempt to close the connections on some members. It warns, and never fails."""

    def __init__(
        self, plan: ClusterPlan, owner: str, logins: str, pending: Mapping[str, int]
    ) -> None:
        """Store the stack's ID `owner`, and root's `logins` in the format that the agent reads."""
        self._plan, self._owner, self._logins = plan, owner, logins
        self.pending = {**pending}
        """The members that are left, as in `Disconnects.pending`."""

    def run(self, removed: Names, object_to: Callable[[bool], str]) -> None:
        """Delete `removed`, close the connections, and restart the members that cannot do that.

        `object_to` returns why Patroni may not survive a restart (True) or a disconnect (False).
        """
        try:
            if answer := HeldAccess(self._plan, self._owner, self._logins).remove(removed):
                step = resource_names.declared_access(self._plan.cluster.name)
                node_warnings.show(run.current(), step, answer.output)
            if objection := object_to(False):
                self.warn(objection)
            elif faults := self._close():
                self._restart(faults, object_to(True))
        except (InspectionError, WorkstationError) as error:
            self.warn(Text("{error}. Correct that. {fix}", error=str(error), fix=_RUN_AGAIN))
        except Exception as error:  # noqa: BLE001 - a crash would skip Pulumi's deletions
            self.warn(f"the update has met an {crashes.describe(error)}")

    def warn(self, reason: str, names: Sequence[str] = ()) -> None:
        """Say why these members, by default all that are pending, keep their connections."""
        text = Coded(
            "disconnect-left",
            "{place}: watches of removed access may still be open on {names}: {reason}",
            place=self._plan.place,
            names=join_words(names or [*self.pending]),
            reason=reason,
        )
        display.warn(render(text, self._plan.cluster.terms))

    def _members(self) -> Iterator[Instance]:
        members = (each.instance for each in self._plan.restart_order)
        return (each for each in members if each.name in self.pending)

    def _call(self, member: Instance, command: str) -> calls.CallAnswer:
        agent = Agent.from_instance(member, self._owner)
        if member.is_absent:
            raise CallError(agent, "this update leaves it out")
        return agent.call(command, "--started", str(self.pending[member.name]), stdin=self._logins)

    def _close(self) -> dict[str, str]:
        """Close the connections, and return the fault of each member that needs a restart."""

        def close(member: Instance) -> Disconnected | CallError:
            try:
                return self._call(member, "disconnect").decode(Disconnected)
            except CallError as error:
                return error

        members, faults, errors = [*self._members()], {}, []
        for member, answer in zip(members, for_each(close, members), strict=True):
            if isinstance(answer, CallError):
                errors.append(answer)
            elif answer.fault:
                self.pending[member.name], faults[member.name] = answer.started, answer.fault
            else:
                del self.pending[member.name]
        if errors:
            fix = Remedy("Run {up} again when it is back", up=UP)
            reason = Text("{errors}. {fix}", errors=calls.summary(errors), fix=fix)
            self.warn(reason, [each.agent.name for each in errors])
        return faults

    def _restart(self, faults: Mapping[str, str], objection: str) -> None:
        """Restart one member after another, until the rule for Patroni or a node refuses."""
        for member in [each for each in self._members() if each.name in faults]:
            if objection:
                break
            display.progress(f"Restarting {member.name}, to end the watches of removed access")
            try:
                self._call(member, "rollout")
            except CallError as error:
                objection = Text("{error}. {fix}", error=error.named, fix=_RUN_AGAIN)
            else:
                del self.pending[member.name]
        cause = ", ".join(dict.fromkeys(faults.values()))
        if done := [name for name in faults if name not in self.pending]:
            text = Text(
                "Cluster {name}: restarted {done} to end the watches of removed access, because"
                " connections cannot be closed there ({cause}).",
                name=self._plan.cluster.name,
                done=join_words(done),
                cause=cause,
            )
            display.summary(render(text, self._plan.cluster.terms))
        if left := [name for name in faults if name in self.pending]:
            reason = Text(
                "connections cannot be closed there ({cause}), and the restart stays pending:"
                " {objection}",
                cause=cause,
                objection=objection,
            )
            self.warn(reason, left)
