"""The names, options and command lines of an instance's Commands."""

from collections.abc import Sequence
from typing import Any

import pulumi

from etcd_component.model import resource_names
from etcd_component.model.resource_names import Service, Step
from etcd_component.plan.types import ClusterPlan, MemberPlan
from etcd_component.render import NODE_PROGRAM
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.steps.commands import Machine
from etcd_component.resources.steps.context import ClusterContext

Options = Sequence[str | Sequence[str]]
"""Each item is a flag of the agent, or a flag with its value."""


def _steps_to_rerun(plan: ClusterPlan, member: MemberPlan) -> Sequence[Step]:
    """Return the steps that must run with unchanged inputs, because their work may be lost."""
    # Each node keeps a list of the machines that missed a restore. After an unfinished destroy, the
    # extra step `reguard` protects the node against an uninstall again, and thereby empties that
    # list. Only the regular step `guard` writes the list, so force it to run.
    guard: Sequence[Step] = ("guard",) if plan.unfinished_destroy else ()
    if member.node.is_half_removed:
        return "login", "agent", "node", *guard
    # An interrupted update may have installed new files without recording the rollout, the step
    # that restarts the member. If the edit is then reverted, Pulumi sees no change in the rollout,
    # although the member may run with the new files. So force the rollout to run.
    return ("rollout", *guard) if member.repeats_rollout else guard


class Steps:
    """The registration of one instance's Commands."""

    def __init__(
        self, parent: pulumi.Resource, member: MemberPlan, context: ClusterContext
    ) -> None:
        """Prepare the steps of one member. `parent` is the instance's component."""
        plan, model = context.plan, member.instance
        self.parent, self.model, self.context = parent, model, context
        self.plan, self.member, self.cluster = plan, member, plan.cluster
        self.machine = Machine(
            model.node.with_transport(plan.cluster.transport) if model.lost else model.node,
            NODE_PROGRAM,
            lost=model.lost,
            terms=context.cluster.terms,
            must_run=[*map(self.name, _steps_to_rerun(plan, member))],
            defer=[self.name("backup-first")] if model.name in plan.backup_first.deferred else [],
            format_record=context.format_record,
        )
        self.is_protected = bool(self.cluster.settings.safeguard) and not model.lost
        self.subject = context.owner.apply(
            lambda owner: ("--cluster", model.cluster, "--name", model.name, "--owner", owner)
        )
        """Every command begins with these options, which name its instance and its stack."""

    def name(self, step: Step | Service) -> str:
        """Return the logical name of a step."""
        return resource_names.of_step(self.model.name, step)

    def depending_on(
        self, resources: Sequence[pulumi.Resource], **more: Any
    ) -> pulumi.ResourceOptions:
        """Return the options of a child that depends on `resources`.

        `more` holds further arguments of `pulumi.ResourceOptions`.
        """
        # Leave the resources unchanged if the machine is lost, or is down and left out of this
        # update (absent).
        frozen = ["*"] if self.model.lost or self.model.is_absent else None
        return pulumi.ResourceOptions(
            parent=self.parent, depends_on=list(resources), ignore_changes=frozen
        ).merge(pulumi.ResourceOptions(**more))

    def command(
        self,
        subcommand: str,
        *options: str | Sequence[str],
        more: pulumi.Output[Options] | None = None,
    ) -> pulumi.Output[str]:
        """Return a command line of the agent.

        `more` holds options that come from other resources.
        """

        def line(subject: Sequence[str], last: Options = ()) -> str:
            return self.machine.agent_line(subcommand, subject, *self.counters, *options, *last)

        if more is None:
            return self.subject.apply(line)
        return pulumi.Output.all(self.subject, more).apply(lambda known: line(*known))

    def run(
        self,
        step: Step,
        *options: str | Sequence[str],
        opts: pulumi.ResourceOptions,
        stdin: pulumi.Input[str] | None = None,
    ) -> StepCommand:
        """Register a step that runs the agent's command of the same name."""
        create = self.command(step, *options)
        return self.machine.run(self.name(step), create=create, stdin=stdin, opts=opts)

    def freeze(self, *steps: Step | Service) -> None:
        """Leave these Commands in the state as they are, whatever the machine is like now."""
        frozen = self.depending_on([], ignore_changes=["*"])
        for step in steps:
            if self.machine.reruns.has_command(self.name(step)):
                self.machine.run(self.name(step), create=None, opts=frozen)
            elif self.machine.reruns.recorded_remote_path(self.name(step)):
                self.machine.freeze_copy(self.name(step), frozen)

    @property
    def counters(self) -> Options:
        """The counters of rejoin, repair and restore, as options for every command.

        A higher counter changes every command line, so Pulumi runs all steps again. That reinstalls
        whatever the machine has lost.
        """
        model, restored = self.model, self.plan.restore_number
        numbers = [("--rejoin", model.rejoin), ("--repair", model.repair), ("--restored", restored)]
        return [(flag, str(number)) for flag, number in numbers if number]

    @property
    def move(self) -> Options:
        """The number of the member's last change of address as an option, if it has moved.

        The number makes a step run even if the member returns to the address that the state still
        records for that step.
        """
        number = self.member.move_number
        return [("--move", str(number))] if number else []

    @property
    def generation(self) -> str:
        """The path suffix that makes a rejoin, a repair or a restore upload the files again.

        A machine that rejoins has an empty disk, and in a repair or restore any file may be gone.
        """
        model, restored = self.model, self.plan.restore_number
        numbers = [("", model.rejoin), ("repair-", model.repair), ("restore-", restored)]
        return "".join(f"-{label}{number}" for label, number in numbers if number)
