"""Commands that run on nodes over SSH, and values that are kept in the state.

A Command's script is short and calls the agent, our program on the node. The script has no secret,
because a failing Command prints it; secrets go in on standard input. Every script is idempotent,
because a Command runs its update when any input changes, the connection included; see
`rerun_triggers`.
"""

from collections.abc import Callable, Container, Sequence
from functools import partial
from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.model import Node
from etcd_component.remote_agent.command_line import (
    command_line,
    has_proof,
    no_proof_message,
    sudo_prefix,
)
from etcd_component.resources import sdk
from etcd_component.resources.engine import (
    placeholders,
    rerun_triggers,
    run,
    secret_inputs,
    step_log,
    transport,
)
from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.engine.rerun_triggers import RerunTriggers, Scripts
from etcd_component.resources.engine.transport import FormatRecord, Route, StepCommand
from etcd_component.resources.messages import display, lost_connections, node_warnings
from etcd_component.ssh.connections import sharing


class Machine:
    """A node on which Commands and uploads are registered."""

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
        """Prepare the registration of steps on one node.

        Args:
            node: The machine. Its login is complete unless it is `lost`.
            program: The path of the agent on the node.
            lost: Whether the machine is gone. Its Commands then have no script and never connect.
            terms: Whether messages name inventory parameters or a program's arguments.
            must_run: The steps that run even if no input has changed.
            defer: The new Commands that first run when an input changes.
            format_record: What all steps depend on if the component uses OpenSSH.
        """
        self.program = program
        self.lost = lost
        self.terms = terms
        self.login = node.login
        self.address = node.address
        self.reruns = RerunTriggers(node.login, lost, must_run, defer, terms is Terms.ARGUMENTS)
        self._sudo = sudo_prefix(sudo=node.login.sudo)
        self._format_record = format_record
        self._holds_connection = format_record is not None and not lost and run.keeps_connections()
        if format_record is not None and self._holds_connection:
            # The component's dependencies may set up the SSH login. `format_record` resolves after
            # them, so connect only then.
            format_record.apply(self._hold_connection)

    def _hold_connection(self, _: object) -> None:
        run.current().connections.hold(self.login)

    def _wait_for_connection(
        self, opts: pulumi.ResourceOptions, will_run: Callable[[], pulumi.Output[bool]]
    ) -> pulumi.ResourceOptions:
        """Return `opts` that also wait for the prerequisites of the OpenSSH transport.

        Every step waits until the state's format number is saved. A step that will run also waits
        for the first login of the shared connection.
        """
        format_record = self._format_record
        if format_record is None:
            return opts

        async def prerequisites() -> list[pulumi.Resource]:
            resources = await format_record.future() or []
            if self._holds_connection and await will_run().future():
                await run.current().connections.await_first_login(self.login)
            return resources

        return opts.merge(
            pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(prerequisites()))
        )

    def mask_if_host_unknown(self, value: Any) -> Any:
        """Return `value`, or an unknown Output if a preview has only a placeholder for the host."""
        return placeholders.mask_derived(self.login.host, value)

    def agent_line(
        self, subcommand: str, subject: Sequence[str], *options: str | Sequence[str]
    ) -> str:
        """Return the command line of one run of the agent.

        `subject` holds the options that say what the run is for. They never change, so they are on
        the first line. `options` are flags, or flags with their values, each on a line of its own.
        """
        return command_line([*self._sudo, self.program, subcommand, *subject], options)

    def first_contact_line(self, *argv: str, options: Sequence[str | Sequence[str]] = ()) -> str:
        """Return a command line that runs the script on standard input, and so needs no agent."""
        return command_line([*self._sudo, "sh", "-s", *(["--", *argv] if argv else [])], options)

    def uploaded_agent_line(
        self, path: pulumi.Output[str], subject: Any, step: str, check: str, options: Sequence[Any]
    ) -> pulumi.Output[str]:
        """Return the command line that runs `step` with the agent that was uploaded to `path`.

        `step` is `claim`, which reserves the machine for this stack, or `uninstall`. The line
        expects the script `command_line.start_script` on standard input. `subject` and `options`
        may hold Outputs.
        """
        return pulumi.Output.all(path, subject, options).apply(
            lambda known: self.first_contact_line(
                step, known[0], check, *known[1], options=known[2]
            )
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
        runs_in_destroy: bool = True,
        keep_login: pulumi.Input[bool] = True,
        keep_launcher: bool = True,
        again: pulumi.Output[bool] | None = None,
        machine: str | None = None,
    ) -> StepCommand:
        """Register a Command on this node.

        Its scripts must call the agent: an output without the agent's closing line fails the
        update, even after exit status 0.

        Args:
            name: The logical name of the resource.
            opts: Its resource options.
            create: The script for its creation. With None, the creation does not connect.
            update: The script for a change of any input. By default, `create` runs again.
            delete: The script for its deletion.
            stdin: The standard input of all three scripts. Secrets belong here.
            runs_in_destroy: Whether the destroy of a whole stack may run `delete`.
            keep_login: Whether to keep the recorded login, and run nothing, if only that differs.
            keep_launcher: The same for the recorded launcher or stub.
            again: Whether to run even if no input has changed.
            machine: An identifier of the machine. If it changes, `delete` runs on the previous
                machine, and then `create` on the new one.
        """
        scripts = Scripts() if self.lost else Scripts(create, update, delete)
        deferred = None
        if scripts.create is not None:
            deferred = self.reruns.deferred_scripts(name, scripts.create, stdin)
        scripts = deferred or scripts
        kept = None
        ignored = opts.ignore_changes or []
        will_run = partial(self.reruns.will_run, name, scripts, stdin, ignored)
        run.current().state(RegisteredSteps).add(name, self.login, will_run)
        if other := self.reruns.login_and_scripts(
            name, scripts, stdin, ignored, may_keep=keep_login
        ):
            keeps, recorded, scripts = other
            kept = keeps, recorded
        opts = opts.merge(lost_connections.explain_on_error(name, self.address, self.login.port))
        opts = opts.merge(step_log.hooks())
        if create is not None or update is not None:
            opts = opts.merge(node_warnings.hooks())
        opts = self._wait_for_connection(opts, will_run)
        logging: pulumi.Input[Any] = self.reruns.logging(name)
        if again is not None:
            logging = again.apply(lambda runs: self.reruns.logging(name, again=runs))
        is_unchanged = partial(self.reruns.is_unchanged, name, scripts, stdin, ignored)
        launcher = self.reruns.kept_launcher(name, is_unchanged) if keep_launcher else None
        scripts, sent = secret_inputs.guard(
            self.login,
            scripts,
            stdin,
            will_run=lambda: pulumi.Output.all(will_run(), again).apply(any),
            opts=opts,
            terms=self.terms,
        )
        command = transport.command(
            name,
            Route(self.login, kept, launcher),
            create=scripts.create,
            update=scripts.update,
            delete=scripts.delete,
            runs_in_destroy=runs_in_destroy and scripts.delete is not None,
            stdin=sent,
            triggers=None if machine is None else [machine],
            logging=logging,
            # In a replacement, run the old `delete` first, or it would undo the new `create`.
            opts=pulumi.ResourceOptions.merge(
                pulumi.ResourceOptions(delete_before_replace=True), opts
            ),
        )
        if not self.lost and create is not None and not pulumi.runtime.is_dry_run():
            node_warnings.follow_step(command)
            proven = command.stdout.apply(lambda text: text if has_proof(text or "") else "")
            step_log.follow(name, proven, stdin)
            self._require_proof(
                command, name, shown=isinstance(stdin, str), deferred=bool(deferred)
            )
            command.stdout.apply(partial(self._note_run, name))
        return command

    def _note_run(self, name: str, stdout: str | None) -> None:
        if stdout and rerun_triggers.is_new_output(name, stdout):
            run.current().has_acted = True
            if self._holds_connection:
                # Hold the connection again. The first attempt may have failed while the machine was
                # booting, and then only this step has opened the connection.
                self._hold_connection(None)

    def _require_proof(
        self, command: StepCommand, name: str, *, shown: bool, deferred: bool
    ) -> None:
        """Make dependent resources wait until the Command's output proves that the agent ran.

        `shown` says whether an error may quote the output, which can repeat standard input.
        `deferred` says that the Command need not have run.
        """

        def check(stdout: str | None) -> None:
            if not has_proof(stdout or ""):
                if self.login.uses_openssh:
                    # Close the shared connection. If sshd has forced another command on this login,
                    # the connection would keep forcing it even after the user has corrected the
                    # configuration.
                    sharing.drop(self.login)
                where = "@".join(filter(None, (self.login.user, self.login.host)))
                error = no_proof_message(name, where, (stdout or "") if shown else None)
                raise display.run_error(render(error, self.terms))

        if deferred:
            # A deferred Command has `update` set until it first runs, and needs no proof until
            # then. Read that from its outputs and not its inputs, because `--target` may have
            # skipped it.
            outputs = pulumi.Output.all(command.update, command.stdout)
            sdk.require(command, outputs, lambda known: None if known[0] else check(known[1]))
        else:
            sdk.require(command, command.stdout, check)

    def upload(
        self, name: str, source: str, path: pulumi.Input[str], opts: pulumi.ResourceOptions
    ) -> pulumi.CustomResource:
        """Copy a local file to the node.

        `path` should contain the node's address, because the built-in transport does not copy again
        when only the connection changes.
        """
        if self.lost and self.login.uses_openssh:
            return self.freeze_copy(name, opts)
        if triggers := self.reruns.triggers_of_copy(name):
            # The provider replaces the upload when an element of `triggers` changes, but not when
            # the first element is added. So request the replacement explicitly.
            opts = opts.merge(pulumi.ResourceOptions(replace_on_changes=["triggers"]))
        is_copied = partial(self.reruns.is_copied, name, source, path)
        opts = self._wait_for_connection(opts, lambda: is_copied().apply(lambda stays: not stays))
        kept = self.reruns.login_of_copy(name, source, path)
        return transport.upload(
            name,
            Route(self.login, kept, self.reruns.kept_launcher(name, is_copied)),
            source=source,
            path=path,
            triggers=triggers,
            opts=opts.merge(lost_connections.explain_on_error(name, self.address, self.login.port)),
        )

    def freeze_copy(self, name: str, opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
        """Register a copy that is in the state already, with `opts` that ignore all changes."""
        opts = self._wait_for_connection(opts, lambda: pulumi.Output.from_input(False))
        return transport.frozen_upload(name, self.login, opts)


def persist_value(
    name: str,
    value: pulumi.Input[Any],
    *,
    opts: pulumi.ResourceOptions,
    permanent: bool = True,
) -> pulumi.Stash:
    """Register a Stash whose `output` keeps its first value permanently.

    The `output` is known in the first preview if the value is known. It is secret if any part of
    the value is secret. Without `permanent`, the Stash takes the value of this run instead.

    If `value` is an Output, pass it through `ordering.without_dependencies` first. Later runs
    register the recorded value, which has no dependencies, and the Stash would otherwise change
    then.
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
