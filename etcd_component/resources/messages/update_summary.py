"""The summary of an update for each cluster."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.advice.text import Text, render
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import run
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.messages import display
from etcd_component.status.output.update_summary import build


class HeldSummaries:
    """The summaries that announce a deletion, withheld while a guard may still prevent it."""

    def __init__(self) -> None:
        """Show summaries at once, until a guard calls `hold`."""
        self._waiting: list[Callable[[bool], None]] = []
        self._deletes: bool | None = True

    def hold(self) -> None:
        """Hold back the summaries that are added from now on."""
        self._deletes = None

    def add(self, show: Callable[[bool], None]) -> None:
        """Call `show` as soon as it is known whether the update goes on to its deletions."""
        if self._deletes is None:
            self._waiting.append(show)
        else:
            show(self._deletes)

    def release(self, *, deletes: bool) -> None:
        """Show the summaries, with or without their deletions."""
        self._deletes = deletes
        while self._waiting:
            self._waiting.pop(0)(deletes)


def report(
    plan: ClusterPlan,
    members: Mapping[str, StepCommand],
    rollouts: Mapping[str, StepCommand],
    earlier: Sequence[StepCommand],
) -> None:
    """Show what the update did once all members are rolled out, or which members are unfinished.

    With `--continue-on-error` an update goes on with other clusters after an error, and each of
    them gets its summary. `earlier` are the Commands that restore a backup or remove lost members.
    """
    if pulumi.runtime.is_dry_run():
        return
    cluster = plan.cluster
    names = [instance.name for instance in cluster.present]
    steps = [*earlier, *(commands[name] for commands in (members, rollouts) for name in names)]
    outputs = {command.pulumi_resource_name: command.stdout for command in steps}
    # Wait for the URNs, because `Machine.run` lets a Command's URN resolve only after the Command
    # has run.
    finished = [rollout.urn for rollout in rollouts.values()]

    def summarise(known: Sequence[Any]) -> None:
        current = run.current()
        is_whole = current.invoked.line.is_whole_update
        describe = partial(build, plan, known[0], is_whole=is_whole)

        def show(deletes: bool) -> None:
            if text := describe(deletes=deletes):
                # With `--target`, even an update that succeeds may skip the deletions.
                over = describe(deletes=deletes, is_over=is_whole)
                display.summary(render(text, cluster.terms), on_success=render(over, cluster.terms))

        if describe(deletes=False) == describe():
            show(deletes=True)
        else:
            current.state(HeldSummaries).add(show)

    async def warn_of_unfinished(_: object) -> Any:
        unfinished = [
            name
            for name in names
            if not all([await each[name].stdout.is_known() for each in (members, rollouts)])
        ]
        if unfinished:
            display.warn(
                Text(
                    "Not finished in cluster {name}: {unfinished}. Fix: correct the errors and run"
                    " {pulumi:up} again",
                    name=cluster.name,
                    unfinished=", ".join(unfinished),
                )
            )

    pulumi.Output.all(outputs, *finished).apply(summarise)
    pulumi.Output.all(*finished).apply(warn_of_unfinished)
