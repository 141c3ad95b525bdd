"""The command line, `etcd-cluster`. A command's module is imported when it runs, to start fast."""

import contextlib
import os
import signal
import sys
from collections.abc import Iterator
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.cli import advised_commands, startup, verbose
from etcd_component.cli.arguments import UNREADABLE, parse
from etcd_component.cli.project import selected_namesake, selected_stack
from etcd_component.cli.terminal import replace_closed_streams, say
from etcd_component.debug_log.errors import log_ignored
from etcd_component.etcd_api.call_log import logged
from etcd_component.model.errors import InvalidInventory, ReportedError


def main() -> int:
    """Run the command of the command line; return the exit status."""
    replace_closed_streams()
    if "_ARGCOMPLETE" in os.environ:
        from etcd_component.cli.commands import completion

        completion.answer()
    try:
        with _reporting_local_failures():
            arguments = parse(sys.argv[1:])
    except ReportedError as error:
        say(str(error))
        return UNREADABLE
    except SystemExit as end:
        return UNREADABLE if end.code else 0
    # `init` makes its stack the selected one, so omit the stack's name from the commands that
    # `init` advises.
    stack = "" if arguments["command"] == "init" else arguments.get("stack") or ""
    with advised_commands.with_arguments(stack, asks_sudo=arguments.get("asks_sudo", False)):
        return _run_with_log(arguments)


def _run_with_log(arguments: dict[str, Any]) -> int:
    with (
        verbose.command_log(is_verbose=arguments.pop("is_verbose", False)),
        logged(f"etcd-cluster {arguments['command']}") as call,
    ):
        status = _run(arguments)
        call.outcome = f"exit status {status}"
        return status


def _run(arguments: dict[str, Any]) -> int:
    name, function, failure = (arguments.pop(key) for key in ("command", "function", "failure"))
    # Turn SIGTERM and SIGHUP into an exception, so that the cleanup code runs and removes temporary
    # files with private keys.
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, lambda *_: sys.exit(UNREADABLE))
    try:
        if arguments.get("stack") == "":
            raise ReportedError("STACK is empty; name a stack")
        if arguments.get("stack") and name != "init":
            _warn_of_namesake(arguments["stack"])
        if arguments.get("stack", "") is None and not arguments.get("passphrase_file"):
            arguments["stack"] = selected_stack()
        with _reporting_local_failures(), startup.prepare(name, function, arguments) as run:
            if "asks_sudo" not in arguments:
                return run(**arguments) or 0
            from etcd_component.cli.prompts import askpass

            with askpass.provide(ask=arguments.pop("asks_sudo")):
                return run(**arguments) or 0
    except KeyboardInterrupt:
        return UNREADABLE
    except ReportedError as error:
        say(f"{name}: " + _render_error(error, arguments.get("stack")))
        return int(failure)


@contextlib.contextmanager
def _reporting_local_failures() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        # Import the package `ssh` only here, because it is slow to load and most commands do not
        # need it.
        from etcd_component.ssh.workstation import local_failures

        local_failures.raise_if_local(error)
        raise


def _warn_of_namesake(stack: str) -> None:
    if selected := selected_namesake(stack):
        say(
            f"warning: {stack} is the stack of your default organization, and not the selected"
            f" {selected}. If you mean that one, write {selected}."
        )


def _render_error(error: ReportedError, stack: str | None) -> str:
    """Return an error's message, worded for the stack's inventory or program.

    The state is read only if the two wordings differ.
    """
    text = str(error)
    if not stack or isinstance(error, InvalidInventory) or render(text, Terms.ARGUMENTS) == text:
        return text
    from etcd_component.cli.stack import Stack

    try:
        return render(text, Stack(stack).terms)
    except ReportedError:
        log_ignored()
        return text
