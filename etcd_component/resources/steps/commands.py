"""Commands that run on nodes over SSH, and values that are kept in the state.

A Command's script is short and has no secret, because a failing Command prints it; secrets go in on
standard input. Every script is idempotent, because a Command runs its update when any input
changes, the connection included; see `rerun_triggers`.
"""

from collections.abc import Callable, Container, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.model import Node
from etcd_component.remote_agent.command_line import as_root, command_line, no_proof, proves
from etcd_component.resources import sdk
from etcd_component.resources.engine import placeholders, rerun_triggers, run, step_log, transport
from etcd_component.resources.engine.rerun_triggers import RerunTriggers, Scripts
from etcd_component.resources.engine.transport import FormatRecord, Route, StepCommand
from etcd_component.resources.messages import display, lost_connections, node_warnings
from etcd_component.ssh.connections import sharing


class Machine:
    """Registers Commands for one node."""

    def __init__(
        self,
        node: Node,
        program: str,
        *,
        lost: bool,
        terms: Terms = Terms.INVENTORY,
        must_run: Container[str] = (),
        defer: Container[str] = (),
        format_record: FormatRecord | None = None,
    ) -> None:
        """`node` has a complete login, unless the machine is `lost`.

        Commands of such a machine have no script, so they never connect. `program` is the path of
        the agent there. Messages about the machine are in `terms`. `format_record` is that of its
        component, if that uses OpenSSH. See also `RerunTriggers`.
        """
        self.program = program
        self.lost = lost
        self.terms = terms
        self.login = node.login
        self.address = node.address
        self.reruns = RerunTriggers(node.login, lost, must_run, defer, terms is Terms.ARGUMENTS)
        self._sudo = as_root(sudo=node.login.sudo)
        self._format_record = format_record
        self._is_held = format_record is not None and not lost and run.keeps_connections()
        if format_record is not None and self._is_held:
            # The format_record waits for what its component depends on, which may set up the login.
            format_record.apply(self._hold)

    def _hold(self, _: object) -> None:
        run.current().connections.hold(self.login)

    def _in_turn(
        self, opts: pulumi.ResourceOptions, will_run: Callable[[], pulumi.Output[bool]]
    ) -> pulumi.ResourceOptions:
        """Return options that wait for the format_record, and for the shared login if the step needs it."""
        format_record = self._format_record
        if format_record is None:
            return opts

        async def marked() -> list[pulumi.Resource]:
            resources = await format_record.future() or []
            if self._is_held and await will_run().future():
                await run.current().connections.first_attempt(self.login)
            return resources

        return opts.merge(pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(marked())))

    def derived(self, value: Any) -> Any:
        """An Input that depends on the login or the address, which a preview may have made up."""
        return placeholders.derived(self.login.host, value)

    def agent(self, subcommand: str, subject: Sequence[str], *options: str | Sequence[str]) -> str:
        """The command line of one run of the agent.

        `subject` are the options that say what the run is for. They never change, so they are on
        the first line. `options` are flags, or flags with their values, each on a line of its own.
        """
        return command_line([*self._sudo, self.program, subcommand, *subject], options)

    def first_contact(self, *argv: str, options: Sequence[str | Sequence[str]] = ()) -> str:
        """The command line for a machine that may not have the agent yet: a step, and its words."""
        return command_line([*self._sudo, "sh", "-s", *(["--", *argv] if argv else [])], options)

    def through_upload(
        self, path: pulumi.Output[str], subject: Any, step: str, check: str, options: Sequence[Any]
    ) -> pulumi.Output[str]:
        """The command line for `command_line.start`. `subject` and `options` may hold Outputs."""
        return pulumi.Output.all(path, subject, options).apply(
            lambda known: self.first_contact(step, known[0], check, *known[1], options=known[2])
        )

    def run(  # noqa: PLR0913 - one for each input of a step
        self,
        name: str,
        *,
        opts: pulumi.ResourceOptions,
        create: pulumi.Input[str] | None,
        update: pulumi.Input[str] | None = None,
        delete: pulumi.Input[str] | None = None,
        stdin: pulumi.Input[str] | None = None,
        keep_login: pulumi.Input[bool] = True,
        again: pulumi.Output[bool] | None = None,
        machine: str | None = None,
    ) -> StepCommand:
        """Register a Command on this node. Without `update`, `create` runs again on any change.

        Without `create` it connects only when it is deleted. If only the login differs from the
        state, nothing runs, unless `keep_login` is false. With `again`, it runs without any change.
        With another `machine`, `delete` runs on the former one, and then `create`.
        """
        scripts = Scripts() if self.lost else Scripts(create, update, delete)
        deferred = None
        if scripts.create is not None:
            deferred = self.reruns.deferred(name, scripts.create, stdin)
        scripts = deferred or scripts
        kept = None
        ignored = opts.ignore_changes or []
        will_run = partial(self.reruns.will_run, name, scripts, stdin, ignored)
        run.current().will_run.setdefault(self.login, []).append(will_run)
        if other := self.reruns.login_and_scripts(
            name, scripts, stdin, ignored, may_keep=keep_login
        ):
            keeps, recorded, scripts = other
            kept = keeps, recorded
        run.current().commands.add(name)
        opts = opts.merge(lost_connections.explained(name, self.address, self.login.port))
        opts = opts.merge(node_warnings.hooks()).merge(step_log.hooks())
        opts = self._in_turn(opts, will_run)
        logging: pulumi.Input[Any] = self.reruns.logging(name)
        if again is not None:
            logging = again.apply(lambda runs: self.reruns.logging(name, again=runs))
        is_unchanged = partial(self.reruns.is_unchanged, name, scripts, stdin, ignored)
        command = transport.command(
            name,
            Route(self.login, kept, self.reruns.launcher_text(name, is_unchanged)),
            create=scripts.create,
            update=scripts.update,
            delete=scripts.delete,
            stdin=stdin,
            triggers=None if machine is None else [machine],
            logging=logging,
            # A replacement must not run the old `delete` after the new `create`.
            opts=pulumi.ResourceOptions.merge(
                pulumi.ResourceOptions(delete_before_replace=True), opts
            ),
        )
        if not self.lost and create is not None and not pulumi.runtime.is_dry_run():
            node_warnings.follow_step(command)
            proven = command.stdout.apply(lambda text: text if proves(text or "") else "")
            step_log.follow(name, proven, stdin)
            self._require_proof(
                command, name, shown=isinstance(stdin, str), deferred=bool(deferred)
            )
            command.stdout.apply(partial(self._note_run, name))
        return command

    def _note_run(self, name: str, stdout: str | None) -> None:
        if stdout and rerun_triggers.is_new_output(name, stdout):
            run.current().has_acted = True
            if self._is_held:
                # The step has opened the connection if the machine was booting at first.
                self._hold(None)

    def _require_proof(
        self, command: StepCommand, name: str, *, shown: bool, deferred: bool
    ) -> None:
        """Let dependent resources wait until the Command's output proves that it ran.

        `shown`: whether an error may quote the output, which may repeat standard input.
        `deferred`: whether it need not have run.
        """

        def check(stdout: str | None) -> None:
            if not proves(stdout or ""):
                if self.login.uses_openssh:
                    sharing.drop(self.login)  # It would keep a forced command after its removal.
                where = "@".join(filter(None, (self.login.user, self.login.host)))
                error = no_proof(name, where, (stdout or "") if shown else None)
                raise display.run_error(render(error, self.terms))

        if deferred:
            # Only its outputs show whether it was due to run: `--target` may have left it out.
            outputs = pulumi.Output.all(command.update, command.stdout)
            sdk.require(command, outputs, lambda known: None if known[0] else check(known[1]))
        else:
            sdk.require(command, command.stdout, check)

    def upload(
        self, name: str, source: str, path: pulumi.Input[str], opts: pulumi.ResourceOptions
    ) -> pulumi.CustomResource:
        """Copy a local file to the node. `path` should contain the node's address.

        The built-in transport does not copy again when only the connection changes.
        """
        if self.lost and self.login.uses_openssh:
            return self.freeze_copy(name, opts)
        if triggers := self.reruns.triggers_of_copy(name):
            # The SDK replaces the resource for a changed element, but not for the first one.
            opts = opts.merge(pulumi.ResourceOptions(replace_on_changes=["triggers"]))
        is_copied = partial(self.reruns.is_copied, name, source, path)
        opts = self._in_turn(opts, lambda: is_copied().apply(lambda stays: not stays))
        kept = self.reruns.login_of_copy(name, source, path)
        return transport.upload(
            name,
            Route(self.login, kept, self.reruns.launcher_text(name, is_copied)),
            source=source,
            path=path,
            triggers=triggers,
            opts=opts.merge(lost_connections.explained(name, self.address, self.login.port)),
        )

    def freeze_copy(self, name: str, opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
        """Register a copy that is in the state already, with `opts` that ignore all changes."""
        opts = self._in_turn(opts, lambda: pulumi.Output.from_input(False))
        return transport.frozen_upload(name, self.login, opts)


def persisted_value(
    name: str,
    value: pulumi.Input[Any],
    *,
    opts: pulumi.ResourceOptions,
    permanent: bool = True,
) -> pulumi.Stash:
    """A Stash, whose `output` keeps its first value for ever.

    The `output` is known in the first preview if the value is. It is secret if the value, or a part
    of it, is. Without `permanent` it takes the value of this run. Later runs pass the recorded
    value, which has no dependencies, so give an Output to `ordering.awaited` first.
    """
    # Updating a Stash keeps its output; only a replacement takes the new value.
    changes = (
        pulumi.ResourceOptions(ignore_changes=["input"])
        if permanent
        else pulumi.ResourceOptions(replace_on_changes=["input"])
    )
    if permanent:
        value = rerun_triggers.first_value(name, value)
    return pulumi.Stash(name, input=value, opts=pulumi.ResourceOptions.merge(opts, changes))
