"""Steering Pulumi's diff: inputs that are chosen so that a Command runs, or so that it does not.

The provider has one rule: it runs a Command again whenever any input differs from the state. A
program cannot say "run this" or "leave that". So where the rule gives the wrong answer, a Command
is registered with an input that is made up, or taken from the state instead of from today:

- It must run with the same inputs, because its last run left no proof, or because an update that
  is now reverted may have run it without a record: `logging` changes between two values that mean
  the same. An upload has no such input, so `triggers_of_copy` counts up.
- It must not run for another person's login: `login_and_scripts` keeps the recorded one.
- It must not run for a line that matters only to its next run: `line_unless_idle` keeps the
  recorded one.
- It must not run until its first change: `deferred` gives its line as `update`, without `create`.

Other steps are run again by a number in their command line or input that the node does not need
for the work itself: see `Steps.raised`, `Steps.move` and `Steps.generation`, and `clock.read`.

This module and `recorded_login` alone compare inputs with those of a recorded Command. They decide
whether Pulumi runs a step, never what becomes of a cluster.
"""

from collections.abc import Container, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi_command import remote

from etcd_component.remote_agent.command_line import proves
from etcd_component.resources import ordering, recorded_login
from etcd_component.resources.recorded_login import Scripts
from etcd_component.ssh import Login
from etcd_component.state.last_update import LastUpdate


async def has_run(previous: LastUpdate, step: pulumi.Resource) -> bool:
    """Whether a finished step is a Command that ran in this update: each run has another output."""
    if not isinstance(step, remote.Command):
        return False
    before = previous.commands.get(step.pulumi_resource_name)
    return (await step.stdout.future() or "") != (before.stdout if before else "")


@dataclass(frozen=True, slots=True)
class Steering:
    """Chooses such inputs for the resources of one machine, each by its logical name."""

    previous: LastUpdate
    login: Login
    """Today's."""
    lost: bool
    """Whether nothing runs on the machine, whatever the inputs are."""
    must_run: Container[str] = ()
    """The Commands and uploads that run even if none of their inputs has changed."""
    defer: Container[str] = ()
    """New Commands that have nothing to do until an input changes. Each has only `create`."""

    def logging(self, name: str) -> remote.Logging | None:
        """Another `logging` than in the state if the Command must run or left no proof.

        Both values mean the same, since STDOUT_AND_STDERR is the default.
        """
        before = self.previous.commands.get(name)
        if self.lost or before is None or not before.text("create"):
            return None
        is_explicit = bool(before.inputs.get("logging"))
        if name in self.must_run or not proves(before.stdout):
            is_explicit = not is_explicit
        return remote.Logging.STDOUT_AND_STDERR if is_explicit else None

    def triggers_of_copy(self, name: str) -> list[int] | None:
        """Other `triggers` than in the state if a file must be uploaded again, else the same."""
        before = self.previous.copies.get(name)
        if before is None:
            return None
        (count,) = before.inputs.get("triggers") or [0]
        count = int(count) + (name in self.must_run and not self.lost)
        return [count] if count else None

    def recorded_login(self, name: str) -> Login | None:
        """The login that the state records for a Command, if it is for this machine."""
        before = self.previous.commands.get(name)
        return None if self.lost else recorded_login.recorded(before, self.login)

    def is_unchanged(
        self, name: str, scripts: Scripts, stdin: pulumi.Input[str] | None, ignored: Sequence[str]
    ) -> pulumi.Output[bool]:
        """Whether a Command with these inputs would not run: at most its login differs."""
        before = self.previous.commands.get(name)
        if before and (before.login == self.login or self.recorded_login(name)):
            return recorded_login.keeps(before, scripts, stdin, ignored, self.logging(name))
        return pulumi.Output.from_input(False)

    def login_and_scripts(
        self,
        name: str,
        scripts: Scripts,
        stdin: pulumi.Input[str] | None,
        ignored: Sequence[str],
        *,
        may_keep: pulumi.Input[bool],
    ) -> tuple[pulumi.Output[bool], Login, Scripts] | None:
        """Whether a Command keeps its recorded login, that login, and the scripts that fit.

        None if there is no other login than today's. A login with sudo has other scripts.
        """
        before = self.recorded_login(name)
        if before is None or before == self.login:
            return None
        is_unchanged = self.is_unchanged(name, scripts, stdin, ignored)
        keeps = pulumi.Output.all(may_keep, is_unchanged).apply(all)
        return keeps, before, scripts.for_login(keeps, before)

    def login_of_copy(
        self, name: str, source: str, path: pulumi.Input[str]
    ) -> tuple[pulumi.Output[bool], Login] | None:
        """The same for a file that is uploaded, which has no scripts."""
        before = self.previous.copies.get(name)
        former = recorded_login.recorded(before, self.login)
        if before is None or former is None or former == self.login or name in self.must_run:
            return None
        return recorded_login.keeps_copy(before, source, path), former

    def line_unless_idle(
        self, name: str, update: pulumi.Output[str], former: Scripts, stdin: pulumi.Input[str]
    ) -> pulumi.Output[str]:
        """The line `update`, unless it alone would differ from a Command with the `former` scripts.

        A founder that waited for others is updated with the line that creates it. Once it runs,
        the usual line would be a change, and a preview without an edit would show one.
        """
        before = self.previous.commands.get(name)
        if before is None:
            return update

        def chosen(line: str) -> pulumi.Input[str]:
            if before.updates_with(line):
                return line
            is_idle = ordering.awaited(self.is_unchanged(name, former, stdin, ["create"]))
            return is_idle.apply(lambda stays: (former.update or line) if stays else line)

        return update.apply(chosen)

    def deferred(
        self, name: str, line: pulumi.Input[str], stdin: pulumi.Input[str] | None
    ) -> Scripts | None:
        """The scripts of a Command that has not run yet and need not; None for any other.

        With its first change it gets a `create` for good, so a replacement runs it too.
        """
        before, waiting = self.previous.commands.get(name), Scripts(update=line)
        if before is None:
            return waiting if name in self.defer else None
        if not before.is_deferred:
            return None
        stays = self.is_unchanged(name, waiting, stdin, ())
        create: pulumi.Output[Any] = stays.apply(lambda waits: None if waits else line)
        update: pulumi.Output[Any] = stays.apply(lambda waits: line if waits else None)
        return Scripts(create, update)

    def copied_to(self, name: str) -> str:
        """The remote path of an uploaded file in the state; empty if there is none."""
        before = self.previous.copies.get(name)
        return before.text("remotePath") if before else ""

    def has_command(self, name: str) -> bool:
        """Whether the state has a Command, which stays only if it is registered again."""
        return name in self.previous.commands
