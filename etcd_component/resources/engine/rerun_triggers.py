"""The inputs that make Pulumi run a Command again, or skip it.

The provider has one rule: it runs a Command again whenever any input differs from the state. A
program cannot say "run this" or "skip that". So where the rule gives the wrong answer, a Command is
registered with an input that is made up, or taken from the state instead of the configuration:

- A Command must run with unchanged inputs, because its last run left no proof, or because an
  update that was since reverted may have run it without a record. `logging` then toggles between
  two values that mean the same. An upload has no such input, so `triggers_of_copy` counts up.
- A Command must not run just because another person logs in. `login_and_scripts` keeps the
  recorded login.
- A Command must not run just because the launcher is from another release. `kept_launcher` keeps
  the recorded launcher.
- A Command must not run for a command line that matters only to its next run. `choose_update_line`
  keeps the recorded line.
- A claim must not run just because an adoption has ended, or PyYAML has another version.
  It takes its copy of PyYAML from `recorded_stdin`.
- A Command must not run until its first change. `deferred_scripts` passes its line as `update`,
  without `create`.

Other steps are run again by a number in their command line or input that the node does not need for
the work itself: see `Steps.counters`, `Steps.move`, `Steps.generation` and `clock_reading`.

No other module reads the inputs with which resources were last registered. The code here decides
only whether Pulumi runs a step, never what happens to a cluster.
"""

from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi

from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.remote_agent.command_line import has_proof, with_sudo, without_sudo
from etcd_component.resources.engine import local_files, ordering, run
from etcd_component.resources.engine.transport import (
    DEFAULT_LOGGING,
    KeptLauncher,
    KeptLogin,
    StepCommand,
)
from etcd_component.ssh import Login, launcher_stub
from etcd_component.ssh.settings import own_values
from etcd_component.state.former_inputs import CommandInputs, FormerInputs, UploadInputs
from etcd_component.state.steps import SCRIPTS, runs_in_destroy
from etcd_component.state.values import has_ciphertext, replace_secrets, reveal


@dataclass(frozen=True, slots=True)
class Scripts:
    """The command lines of a Command."""

    create: pulumi.Input[str] | None = None
    update: pulumi.Input[str] | None = None
    delete: pulumi.Input[str] | None = None

    def for_login(self, keeps: pulumi.Output[bool], before: Login) -> "Scripts":
        """Return the scripts, adapted to the recorded login `before` if `keeps` is true.

        Adapting a script adds or removes sudo, as that login requires.
        """

        def line(script: pulumi.Input[str]) -> pulumi.Output[str]:
            return pulumi.Output.all(keeps, script).apply(
                lambda known: with_sudo(known[1], sudo=before.sudo) if all(known) else known[1]
            )

        scripts = (self.create, self.update, self.delete)
        return Scripts(*(None if script is None else line(script) for script in scripts))


def _former_inputs() -> FormerInputs:
    return run.current().former_inputs


def first_value(name: str, value: pulumi.Input[Any]) -> pulumi.Input[Any]:
    """Return the input of a Stash whose value must never change.

    That is the recorded value if it is readable, or else `value`. `ignore_changes` is not enough,
    because `--replace` takes the input of the current run.
    """
    recorded = _former_inputs().stashes.get(name)
    if recorded is None or has_ciphertext(recorded):
        return value
    return replace_secrets(recorded, lambda secret: pulumi.Output.secret(reveal(secret)))


def is_stashed_without_key(name: str) -> bool:
    """Return whether a Stash has a recorded value, but no private key of the same name."""
    former = _former_inputs()
    return bool(former.stashes.get(name)) and name not in former.keys


def stubs_of_deletions() -> set[str]:
    """Return the stubs that the state records for Commands with a delete script."""
    scripts = {each.launcher for each in _former_inputs().commands.values() if each.delete}
    return set(filter(launcher_stub.is_stub, scripts))


def clock_reading(name: str, *, again: bool) -> tuple[int, str]:
    """Return the clock Command's counter and its last output.

    `again` increments the counter, which makes the Command run.
    """
    count, printed = _former_inputs().readings.get(name, (0, ""))
    return (count + 1 if again else count), printed


async def has_run(step: pulumi.Resource) -> bool:
    """Return whether a finished step is a Command that ran in this update."""
    if not isinstance(step, StepCommand):
        return False
    return is_new_output(step.pulumi_resource_name, await step.stdout.future() or "")


def is_new_output(name: str, stdout: str) -> bool:
    """Return whether a Command's output is from this update.

    Each run prints a different output, and a Command that did not run keeps its previous one.
    """
    before = _former_inputs().commands.get(name)
    return stdout != (before.stdout if before else "")


@dataclass(frozen=True, slots=True)
class RerunTriggers:
    """The inputs that decide whether the steps of one machine run again.

    The methods take a resource's logical name.
    """

    login: Login
    """The login that the current configuration gives."""
    lost: bool
    """Whether the machine is lost, so that nothing runs on it whatever the inputs are."""
    must_run: Container[str] = ()
    """The Commands and uploads that run even if none of their inputs has changed."""
    defer: Container[str] = ()
    """New Commands that have nothing to do until an input changes. Each has only `create`."""
    has_arguments: bool = False
    """Whether the login comes from a program's arguments, and not from an inventory.

    The command `switch-transport` cannot read arguments, so it may have recorded the login without
    its user and port. `_equivalent_login` then accepts that form as unchanged.
    """
    _inputs: FormerInputs = field(default_factory=_former_inputs, init=False)
    _equivalent_logins: dict[Login | None, Login | None] = field(default_factory=dict, init=False)

    def logging(self, name: str, *, again: bool = False) -> str | None:
        """Return a Command's input `logging`, toggled if the Command must run again.

        The Command must run if `again` or `must_run` says so, or if its last output does not prove
        that its script ran. The two values have the same effect: None selects the default, and
        `DEFAULT_LOGGING` names the default explicitly.
        """
        return None if self.lost else self.desired_logging(name, again=again)

    def desired_logging(self, name: str, *, again: bool = False) -> str | None:
        """Return the same value as `logging`, but without its exception for a lost machine.

        The step of a lost machine must still run if the machine comes back.
        """
        before = self._inputs.commands.get(name)
        if before is None or not before.create:
            return None
        is_explicit = bool(before.logging)
        if again or name in self.must_run or not has_proof(before.stdout):
            is_explicit = not is_explicit
        return DEFAULT_LOGGING if is_explicit else None

    def triggers_of_copy(self, name: str) -> list[int] | None:
        """Return an upload's `triggers`: the recorded count, plus one if it must run again."""
        before = self._inputs.uploads.get(name)
        if before is None:
            return None
        (count,) = before.triggers or [0]
        count = int(count)
        if name in self.must_run and not self.lost:
            count += 1
        return [count] if count else None

    def recorded_login(self, name: str) -> Login | None:
        """Return the login that the state records for a Command, if the Command may keep it."""
        before = self._inputs.commands.get(name)
        return None if self.lost else self._equivalent_login(before.login if before else None)

    def has_current_login(self, name: str) -> bool:
        """Return whether the state records the current login for a Command."""
        before = self._inputs.commands.get(name)
        return not self.lost and before is not None and before.login == self.login

    def _equivalent_login(self, recorded: Login | None) -> Login | None:
        """Return the recorded login if it is equivalent to the current one, or else None.

        `switch-transport` omits user and port from the state if the person's SSH configuration
        gives the same values. A program may still name them, which changes nothing for this person.
        """
        if not self.login.uses_openssh:
            return interchangeable_login(recorded, self.login)
        if recorded is None or recorded == self.login or not self.has_arguments:
            return None
        if recorded not in self._equivalent_logins:
            is_same = recorded.host == self.login.host and recorded == own_values.omit_configured(
                self.login
            )
            self._equivalent_logins[recorded] = recorded if is_same else None
        return self._equivalent_logins[recorded]

    def kept_launcher(
        self, name: str, is_unchanged: Callable[[], pulumi.Output[bool]]
    ) -> KeptLauncher | None:
        """Return whether a step keeps its recorded launcher or stub, and that script.

        The launcher is the shell script around `ssh`, and a stub is a short script that runs it
        from a file. Return None if this release would have recorded the same script.
        """
        before = self._inputs.commands.get(name) or self._inputs.uploads.get(name)
        is_whole = isinstance(before, CommandInputs) and runs_in_destroy(before.delete)
        current = launcher_stub.for_step(runs_in_destroy=is_whole)
        if before is None or before.launcher in {"", current}:
            return None
        return ordering.without_dependencies(is_unchanged()), before.launcher

    def has_stub(self, name: str) -> bool:
        """Return whether the state records a stub for a Command, and not a whole launcher."""
        before = self._inputs.commands.get(name)
        return before is not None and launcher_stub.is_stub(before.launcher)

    def is_unchanged(
        self, name: str, scripts: Scripts, stdin: pulumi.Input[str] | None, ignored: Sequence[str]
    ) -> pulumi.Output[bool]:
        """Return whether a Command has its recorded inputs, except for an equivalent login."""
        before = self._inputs.commands.get(name)
        if before and (before.login == self.login or self.recorded_login(name)):
            return _has_same_inputs(before, scripts, stdin, ignored, self.logging(name))
        return pulumi.Output.from_input(False)

    def will_run(
        self, name: str, scripts: Scripts, stdin: pulumi.Input[str] | None, ignored: Sequence[str]
    ) -> pulumi.Output[bool]:
        """Return whether the update connects to the machine to create or update this Command."""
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
        """Return whether a Command keeps its recorded login, that login, and the scripts to use.

        The scripts depend on the login, which may need sudo. Return None if the current login is
        the only choice.
        """
        before = self.recorded_login(name)
        if before is None or before == self.login:
            return None
        is_unchanged = self.is_unchanged(name, scripts, stdin, ignored)
        keeps = pulumi.Output.all(may_keep, is_unchanged).apply(all)
        return keeps, before, scripts.for_login(keeps, before)

    def login_of_copy(self, name: str, source: str, path: pulumi.Input[str]) -> KeptLogin | None:
        """Return whether an upload keeps its recorded login, and that login; None if it cannot."""
        before = self._inputs.uploads.get(name)
        former = self._equivalent_login(before.login if before else None)
        if before is None or former is None or former == self.login or name in self.must_run:
            return None
        return _is_same_upload(before, source, path), former

    def is_copied(self, name: str, source: str, path: pulumi.Input[str]) -> pulumi.Output[bool]:
        """Return whether the state records this upload, so that it does not run again."""
        before = self._inputs.uploads.get(name)
        if before is None or name in self.must_run:
            return pulumi.Output.from_input(False)
        if before.login != self.login and not self._equivalent_login(before.login):
            return pulumi.Output.from_input(False)
        return _is_same_upload(before, source, path)

    def choose_update_line(
        self, name: str, update: pulumi.Output[str], former: Scripts, stdin: pulumi.Input[str]
    ) -> pulumi.Output[str]:
        """Return the `update` script for a Command, keeping `former.update` if it need not run.

        Return `update` if another input makes the Command run anyway. A founding member that waited
        for the other founders has recorded its `create` script as `update` too. Going back to the
        usual script would show as a change in a preview, although nothing was edited.
        """
        before = self._inputs.commands.get(name)
        if before is None:
            return update

        def chosen(line: str) -> pulumi.Input[str]:
            if before.update == line:
                return line
            is_idle = ordering.without_dependencies(
                self.is_unchanged(name, former, stdin, ["create"])
            )
            return is_idle.apply(lambda stays: (former.update or line) if stays else line)

        return update.apply(chosen)

    def deferred_scripts(
        self, name: str, line: pulumi.Input[str], stdin: pulumi.Input[str] | None
    ) -> Scripts | None:
        """Return the scripts of a Command that first runs when an input changes, or else None.

        Until that change, `line` is the Command's `update`, and it has no `create`. From the first
        change on, `line` is its `create`, so that a replacement runs the line too.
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

    def recorded_stdin(self, name: str) -> str:
        """Return the standard input that the state records for a Command, or an empty string."""
        before = self._inputs.commands.get(name)
        return (before.stdin or "") if before else ""

    def recorded_remote_path(self, name: str) -> str:
        """Return the remote path that the state records for an upload, or an empty string."""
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
        """Return whether the state has this Command.

        Pulumi deletes a recorded Command unless it is registered again.
        """
        return name in self._inputs.commands


def interchangeable_login(login: Login | None, current: Login) -> Login | None:
    """Return the recorded `login` if a step may keep it instead of `current`, or else None.

    Both must be for the same machine: another address, port or host key counts as another machine.
    A login that the program specifies is the same for every person, so it always replaces the
    recorded login.
    """
    if login is None or (login.host, login.port) != (current.host, current.port):
        return None
    if current.lacks_host_key or not current.is_personal or login.uses_openssh:
        return None
    return login if _may_be_same_machine(login.host_key, current.host_key) else None


def _may_be_same_machine(recorded: str | None, current: str | None) -> bool:
    """Return whether two host keys may belong to the same machine.

    A machine has one key of each type, and two people's known_hosts files may hold different types.
    If `current` is None, return True, so that the step keeps its pinned key. If only `recorded` is
    None, return False, so that the step starts to pin a key.
    """
    if recorded is None or current is None:
        return current is None
    return recorded == current or recorded.split()[0] != current.split()[0]


def _has_same_inputs(
    before: CommandInputs,
    scripts: Scripts,
    stdin: pulumi.Input[str] | None,
    ignored: Sequence[str],
    logging: str | None,
) -> pulumi.Output[bool]:
    """Return whether these inputs equal a Command's recorded ones, ignoring the login and sudo.

    `ignored` names inputs whose changes are ignored. A value that a preview does not know yet
    counts as a difference. If an input contains a placeholder, the result is unknown, because the
    real value may turn out to equal the recorded value.
    """
    compared = [name for name in SCRIPTS if name not in ignored]

    def same(known: Any) -> Any:
        if has_placeholder(str(known)):
            return pulumi.UNKNOWN
        if pulumi.contains_unknowns(known):
            return False
        *wanted, current_stdin = known
        return (
            current_stdin == before.stdin
            and logging == before.logging
            and all(
                without_sudo(script or "") == without_sudo(getattr(before, name))
                for name, script in zip(compared, wanted, strict=True)
            )
        )

    inputs = pulumi.Output.all(*(getattr(scripts, name) for name in compared), stdin)
    # The result inherits the secret flag of the inputs but reveals no secret, so remove the flag.
    return pulumi.Output.unsecret(inputs.apply(same, run_with_unknowns=True))


def _is_same_upload(
    before: UploadInputs, source: str, path: pulumi.Input[str]
) -> pulumi.Output[bool]:
    """Return whether an upload has its recorded content and path. Raises RunError."""
    same = before.sha256 == local_files.sha256(source)
    return pulumi.Output.from_input(path).apply(lambda wanted: same and wanted == before.path)
