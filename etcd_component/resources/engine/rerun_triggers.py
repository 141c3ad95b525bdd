"""The inputs of a Command that make Pulumi run it again, or leave it.

The provider has one rule: it runs a Command again whenever any input differs from the state. A
program cannot say "run this" or "leave that". So where the rule gives the wrong answer, a Command
is registered with an input that is made up, or taken from the state instead of from today:

- It must run with the same inputs, because its last run left no proof, or because an update that
  is now reverted may have run it without a record: `logging` changes between two values that mean
  the same. An upload has no such input, so `triggers_of_copy` counts up.
- It must not run for another person's login: `login_and_scripts` keeps the recorded one.
- It must not run for another release's launcher: `launcher_text` keeps the recorded one.
- It must not run for a line that matters only to its next run: `line_unless_idle` keeps the
  recorded one.
- It must not run until its first change: `deferred` gives its line as `update`, without `create`.

Other steps are run again by a number in their command line or input that the node does not need
for the work itself: see `Steps.raised`, `Steps.move` and `Steps.generation`, and `clock_reading`.

This module alone asks for the inputs with which resources were last registered. It decides
whether Pulumi runs a step, never what becomes of a cluster.
"""

from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi

from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.remote_agent.command_line import proves, with_sudo, without_sudo
from etcd_component.resources.engine import local_files, ordering, run
from etcd_component.resources.engine.transport import DEFAULT_LOGGING, KeptLogin, StepCommand
from etcd_component.ssh import Login, launcher
from etcd_component.ssh.settings import own_values
from etcd_component.state.former_inputs import CommandInputs, FormerInputs, UploadInputs
from etcd_component.state.steps import SCRIPTS
from etcd_component.state.values import has_ciphertext, replace_secrets, revealed


@dataclass(frozen=True, slots=True)
class Scripts:
    """The command lines of a Command."""

    create: pulumi.Input[str] | None = None
    update: pulumi.Input[str] | None = None
    delete: pulumi.Input[str] | None = None

    def for_login(self, keeps: pulumi.Output[bool], before: Login) -> "Scripts":
        """The same as the login `before` runs them, with or without sudo, if `keeps` is true."""

        def line(script: pulumi.Input[str]) -> pulumi.Output[str]:
            return pulumi.Output.all(keeps, script).apply(
                lambda known: with_sudo(known[1], sudo=before.sudo) if all(known) else known[1]
            )

        scripts = (self.create, self.update, self.delete)
        return Scripts(*(None if script is None else line(script) for script in scripts))


def _former() -> FormerInputs:
    return run.current().former_inputs


def first_value(name: str, value: pulumi.Input[Any]) -> pulumi.Input[Any]:
    """The input of a permanent Stash: the value that it has, else `value`.

    `--replace` takes the input of this run, although its changes are ignored.
    """
    recorded = _former().stashes.get(name)
    if recorded is None or has_ciphertext(recorded):
        return value
    return replace_secrets(recorded, lambda secret: pulumi.Output.secret(revealed(secret)))


def is_stashed_without_key(name: str) -> bool:
    """Whether a Stash has a value that was not derived from a private key of the same name."""
    former = _former()
    return bool(former.stashes.get(name)) and name not in former.keys


def clock_reading(name: str, *, again: bool) -> tuple[int, str]:
    """The input of a clock, which is raised to read it `again`, and what it printed last."""
    count, printed = _former().readings.get(name, (0, ""))
    return count + again, printed


async def has_run(step: pulumi.Resource) -> bool:
    """Whether a finished step is a Command that ran in this update: each run has another output."""
    if not isinstance(step, StepCommand):
        return False
    return is_new_output(step.pulumi_resource_name, await step.stdout.future() or "")


def is_new_output(name: str, stdout: str) -> bool:
    """Whether the output of a Command is from this update. One that did not run keeps its last."""
    before = _former().commands.get(name)
    return stdout != (before.stdout if before else "")


@dataclass(frozen=True, slots=True)
class RerunTriggers:
    """Chooses such inputs for the resources of one machine, each by its logical name."""

    login: Login
    """Today's."""
    lost: bool
    """Whether nothing runs on the machine, whatever the inputs are."""
    must_run: Container[str] = ()
    """The Commands and uploads that run even if none of their inputs has changed."""
    defer: Container[str] = ()
    """New Commands that have nothing to do until an input changes. Each has only `create`."""
    has_arguments: bool = False
    """Whether a program gives the login, which `switch-transport` could not read."""
    _inputs: FormerInputs = field(default_factory=_former, init=False)
    _keepable: dict[Login | None, Login | None] = field(default_factory=dict, init=False)

    def logging(self, name: str, *, again: bool = False) -> str | None:
        """Another `logging` than in the state if the Command must run (`again`) or left no proof.

        Both values mean the same: one is the default, and the other names it.
        """
        before = self._inputs.commands.get(name)
        if self.lost or before is None or not before.create:
            return None
        is_explicit = bool(before.logging)
        if again or name in self.must_run or not proves(before.stdout):
            is_explicit = not is_explicit
        return DEFAULT_LOGGING if is_explicit else None

    def triggers_of_copy(self, name: str) -> list[int] | None:
        """Other `triggers` than in the state if a file must be uploaded again, else the same."""
        before = self._inputs.uploads.get(name)
        if before is None:
            return None
        (count,) = before.triggers or [0]
        count = int(count) + (name in self.must_run and not self.lost)
        return [count] if count else None

    def recorded_login(self, name: str) -> Login | None:
        """The login that the state records for a Command, if it is for this machine."""
        before = self._inputs.commands.get(name)
        return None if self.lost else self._to_keep(before.login if before else None)

    def has_todays_login(self, name: str) -> bool:
        """Return whether the state has a Command with today's login."""
        before = self._inputs.commands.get(name)
        return not self.lost and before is not None and before.login == self.login

    def _to_keep(self, recorded: Login | None) -> Login | None:
        """Return a recorded login if a step need not run only because today's differs from it.

        `switch-transport` leaves user and port to the person's configuration if that gives the
        same. The program may name them after all, which for this person changes nothing.
        """
        if not self.login.uses_openssh:
            return interchangeable(recorded, self.login)
        if recorded is None or recorded == self.login or not self.has_arguments:
            return None
        if recorded not in self._keepable:
            is_same = recorded.host == self.login.host and recorded == own_values.left_open(
                self.login
            )
            self._keepable[recorded] = recorded if is_same else None
        return self._keepable[recorded]

    def launcher_text(
        self, name: str, is_unchanged: Callable[[], pulumi.Output[bool]]
    ) -> pulumi.Output[str] | None:
        """Return the recorded launcher if a step `is_unchanged`; None if it is today's anyway."""
        before = self._inputs.commands.get(name) or self._inputs.uploads.get(name)
        if before is None or before.launcher in {"", launcher.script()}:
            return None
        recorded, today = before.launcher, launcher.script()
        return ordering.awaited(is_unchanged()).apply(lambda stays: recorded if stays else today)

    def is_unchanged(
        self, name: str, scripts: Scripts, stdin: pulumi.Input[str] | None, ignored: Sequence[str]
    ) -> pulumi.Output[bool]:
        """Whether a Command with these inputs would not run: at most its login differs."""
        before = self._inputs.commands.get(name)
        if before and (before.login == self.login or self.recorded_login(name)):
            return _keeps(before, scripts, stdin, ignored, self.logging(name))
        return pulumi.Output.from_input(False)

    def will_run(
        self, name: str, scripts: Scripts, stdin: pulumi.Input[str] | None, ignored: Sequence[str]
    ) -> pulumi.Output[bool]:
        """Whether the update connects to the machine to create or update this Command."""
        if not self.has_command(name):
            return pulumi.Output.from_input(scripts.create is not None)
        if "*" in ignored or (scripts.create is None and scripts.update is None):
            return pulumi.Output.from_input(False)
        return self.is_unchanged(name, scripts, stdin, ignored).apply(lambda stays: not stays)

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

    def login_of_copy(self, name: str, source: str, path: pulumi.Input[str]) -> KeptLogin | None:
        """The same for a file that is uploaded, which has no scripts."""
        before = self._inputs.uploads.get(name)
        former = self._to_keep(before.login if before else None)
        if before is None or former is None or former == self.login or name in self.must_run:
            return None
        return _keeps_copy(before, source, path), former

    def is_copied(self, name: str, source: str, path: pulumi.Input[str]) -> pulumi.Output[bool]:
        """Return whether the upload of this file would not run."""
        before = self._inputs.uploads.get(name)
        if before is None or name in self.must_run:
            return pulumi.Output.from_input(False)
        if before.login != self.login and not self._to_keep(before.login):
            return pulumi.Output.from_input(False)
        return _keeps_copy(before, source, path)

    def line_unless_idle(
        self, name: str, update: pulumi.Output[str], former: Scripts, stdin: pulumi.Input[str]
    ) -> pulumi.Output[str]:
        """The line `update`, unless it alone would differ from a Command with the `former` scripts.

        A founder that waited for others is updated with the line that creates it. Once it runs,
        the usual line would be a change, and a preview without an edit would show one.
        """
        before = self._inputs.commands.get(name)
        if before is None:
            return update

        def chosen(line: str) -> pulumi.Input[str]:
            if before.update == line:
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
        before, waiting = self._inputs.commands.get(name), Scripts(update=line)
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
        before = self._inputs.uploads.get(name)
        return before.path if before else ""

    def deletes_here(self, name: str) -> bool | None:
        """Return whether a Command's deletion runs on this machine; None if it runs nothing."""
        before = self._inputs.commands.get(name)
        if before is None or not before.delete:
            return None
        login = before.login
        return login is not None and (login.host, login.port) == (self.login.host, self.login.port)

    def has_command(self, name: str) -> bool:
        """Whether the state has a Command, which stays only if it is registered again."""
        return name in self._inputs.commands


def interchangeable(login: Login | None, today: Login) -> Login | None:
    """The login in the state, if it is for the same machine as today's; else None.

    Another address, port or host key counts as another machine. A login that the program gives is
    the same for all people, so it always replaces the recorded one.
    """
    if login is None or (login.host, login.port) != (today.host, today.port):
        return None
    if today.lacks_host_key or not today.is_personal or login.uses_openssh:
        return None
    return login if _same_machine(login.host_key, today.host_key) else None


def _same_machine(recorded: str | None, today: str | None) -> bool:
    """Whether two host keys may be of one machine.

    A machine has a key of each type, and two people's known_hosts may have different ones. A pinned
    key is not given up for a login that pins none.
    """
    if recorded is None or today is None:
        return today is None
    return recorded == today or recorded.split()[0] != today.split()[0]


def _keeps(
    before: CommandInputs,
    scripts: Scripts,
    stdin: pulumi.Input[str] | None,
    ignored: Sequence[str],
    logging: str | None,
) -> pulumi.Output[bool]:
    """Whether a Command with these inputs differs from the state's in its login alone.

    `ignored` names inputs whose changes are ignored. A value that a preview does not know yet
    counts as a difference. A placeholder may stand for the last value, so the result is unknown.
    """
    compared = [name for name in SCRIPTS if name not in ignored]

    def same(known: Any) -> Any:
        if has_placeholder(str(known)):
            return pulumi.UNKNOWN
        if pulumi.contains_unknowns(known):
            return False
        *wanted, stdin_today = known
        return (
            stdin_today == before.stdin
            and logging == before.logging
            and all(
                without_sudo(script or "") == without_sudo(getattr(before, name))
                for name, script in zip(compared, wanted, strict=True)
            )
        )

    inputs = pulumi.Output.all(*(getattr(scripts, name) for name in compared), stdin)
    # Whether two secrets are equal is not secret.
    return pulumi.Output.unsecret(inputs.apply(same, run_with_unknowns=True))


def _keeps_copy(before: UploadInputs, source: str, path: pulumi.Input[str]) -> pulumi.Output[bool]:
    """The same for a file that is copied to `path` on a machine. Raises RunError."""
    same = before.sha256 == local_files.sha256(source)
    return pulumi.Output.from_input(path).apply(lambda wanted: same and wanted == before.path)
