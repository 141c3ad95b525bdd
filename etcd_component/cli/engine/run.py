"""The flow of `preview`, `up` and `destroy`: passphrase, preview, confirmation and change."""

import contextlib
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from functools import cache
from typing import Any, Final

from etcd_component.advice.message import ShownMessages
from etcd_component.cli import advised_commands, progress, terminal
from etcd_component.cli.engine import confirmation, flag_advice, lost_connections, process
from etcd_component.cli.engine.report import ProgressReport
from etcd_component.cli.prompts import dialog, passphrase
from etcd_component.command_lines.message_protocol import Request
from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.status.output.open_restores import describe_open_restores

_SHARED: Final = frozenset(
    {"message", "parallel", "r", "refresh", "replace"}
    | {"exclude", "exclude-dependents", "target", "target-dependents", "target-replace"}
    | {"color", "suppress-outputs", "suppress-permalink", "suppress-progress"}
)
_NEUTRAL: Final = {
    "preview": _SHARED | {"expect-no-changes", "save-plan"},
    "up": _SHARED | {"continue-on-error"},
    "destroy": _SHARED | {"continue-on-error"},
}
"""The options of Pulumi that work with our display, by command.

With any other option, Pulumi keeps its own display, because the option may change the output, the
questions or the configuration.
"""
_AS_VARIABLES: Final = frozenset(
    {"debug", "diff", "json", "output", "preview-only", "skip-preview", "strict", "yes"}
)
"""The options that need Pulumi's display if they are set as `PULUMI_OPTION_*` variables.

Any other `PULUMI_OPTION_*` variable does not affect the choice of the display, because the user may
have set it for a different command of Pulumi.
"""
_PREVIEWS: Final = {"up": ["preview"], "destroy": ["destroy", "--preview-only"]}
_ACTIVITIES: Final = {"up": "Updating", "destroy": "Destroying"}
_ReadState = Callable[[], Mapping[str, Any]]


def pulumi(
    command: str,
    stack: str,
    *options: str,
    state: Mapping[str, Any] | None = None,
    question: str = "",
    on_success: Callable[[], None] | None = None,
    **flags: bool,
) -> int:
    """Run a command with the flags `yes`, `skip_preview` or `diff`; return its exit status.

    Pulumi keeps its own display if an option may affect the display, or if Pulumi has a question
    that only it can ask. Otherwise `question` replaces the usual confirmation. `on_success` prints
    what the caller adds to the outcome. `state` is the state without secrets, if the caller has
    just read it; that saves an export. Raises ReportedError.
    """
    given = PulumiCommandLine.parse(["pulumi", *options], {}).flags
    # We append our own options to the user's. After `--`, or after an option that lacks its value,
    # Pulumi would misread ours. So leave such a command line to Pulumi's own display.
    is_complete = "--" not in options and all(value for _, value in given)
    names = {name for name, _ in given}
    names |= {name for name, _ in PulumiCommandLine.parse([], os.environ).flags} & _AS_VARIABLES
    before = cache(lambda: state["deployment"] if state else confirmation.read_deployment(stack))
    protected = backend.protecting_state(stack, watch=command == "destroy")
    may_ask = command == "up" and not flags.get("yes") and _is_interactive()
    with (
        contextlib.nullcontext() if command == "preview" else protected,
        confirmation.noting_loaded_files() if may_ask else contextlib.nullcontext(),
    ):
        with contextlib.ExitStack() as context:
            if (
                is_complete
                and names <= _NEUTRAL[command]
                and _answer_in_advance(stack, before, context)
            ):
                return _run_with_report(
                    command, stack, options, before, question, on_success, **flags
                )
        status = _run_with_pulumi_display(command, stack, options, **flags)
    if on_success and not status:
        on_success()
    return status


def _run_with_pulumi_display(
    command: str, stack: str, options: Sequence[str], **flags: bool
) -> int:
    flags["diff"] = flags.get("diff") or command == "preview"
    chosen = [f"--{name.replace('_', '-')}" for name, is_set in flags.items() if is_set]
    words = [command, "--stack", stack, *chosen, *options]
    if command == "preview" or _is_interactive() or {"--yes", "-y", "--skip-preview"} & {*words}:
        return process.run_in_terminal(words).status
    # Without a terminal and without --yes, Pulumi is likely to refuse, and to advise flags that
    # `etcd-cluster` lacks. So reword its errors.
    ended = process.run_in_terminal(
        words, lambda line: terminal.say(flag_advice.reword(line, stack))
    )
    return ended.status


def _is_interactive() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _answer_in_advance(stack: str, before: _ReadState, context: contextlib.ExitStack) -> bool:
    """Ask for the passphrase now, because Pulumi cannot ask while it prints events.

    Return False if Pulumi must ask itself, as for a login, a new stack or a new passphrase.
    """
    if not _is_interactive():
        return True
    try:
        deployment = before()
    except ReportedError:
        log_ignored()
        return False
    if passphrase.is_in_shell():
        return True
    provider = (deployment.get("secrets_providers") or {}).get("type")
    if provider == "passphrase" and dialog.has_person():
        try:
            context.enter_context(passphrase.provide(stack, None, is_new=False))
        except passphrase.PaddedError:
            log_ignored()
            return False
        except EOFError:
            raise ReportedError(backend.NO_PASSPHRASE) from None
        return True
    return provider not in (None, "passphrase")


def _run_with_report(
    command: str,
    stack: str,
    options: Sequence[str],
    before: _ReadState,
    question: str,
    on_success: Callable[[], None] | None,
    **flags: bool,
) -> int:
    shown = ShownMessages()
    skips = os.environ.get("PULUMI_SKIP_CONFIRMATIONS", "").lower() in {"1", "true"}
    is_confirmed = flags.get("yes") or skips

    def run(*words: str, is_preview: bool) -> process.PulumiExit:
        activity = f"{'Previewing' if is_preview else _ACTIVITIES[command]} the stack {stack}"
        with progress.show(activity, in_logs=True) as waiting:
            report = ProgressReport(
                waiting, shown, is_preview=is_preview, is_destroy=command == "destroy", stack=stack
            )
            exited = process.run_with_events(
                [*words, "--stack", stack],
                report.read_event,
                report.read_error,
                Request(
                    **asdict(advised_commands.typed_arguments()),
                    update_follows=is_preview and command == "up",
                    is_confirmed=is_confirmed,
                ),
            )
        with ignoring(OSError):  # The output cannot be written; still return the exit status.
            with_diff = bool(flags.get("diff") and (is_preview or flags.get("skip_preview")))
            report.conclude(exited.status, with_diff=with_diff, on_success=on_success)
        return exited

    if command == "preview":
        return run(command, *options, is_preview=True).status
    if not flags.get("skip_preview"):
        if not (is_confirmed or _is_interactive()):
            # Nobody can confirm the change. Let Pulumi refuse it, so that the exit status is
            # Pulumi's own, which depends on its version.
            return run(command, *options, is_preview=False).status
        shared = (word for word in options if word.partition("=")[0] != "--continue-on-error")
        require_unchanged = None if is_confirmed else confirmation.remember_basis(stack, before())
        exited = run(*_PREVIEWS[command], *shared, is_preview=True)
        if exited.status:
            return exited.status
        terminal.show("")
        question = question or f"{'Update' if command == 'up' else 'Destroy'} the stack {stack}?"
        if exited.was_interrupted or not (is_confirmed or terminal.agrees(question)):
            raise ReportedError("cancelled; no changes were made")
        if require_unchanged:
            require_unchanged()
    exited = run(command, *options, "--yes", "--skip-preview", is_preview=False)
    if exited.status and exited.was_interrupted:
        terminal.say("", "It was interrupted. To finish it, run the same command again.")
        if command == "up":
            for line in describe_open_restores(lost_connections.read_record(stack)):
                terminal.say(line)
    return exited.status
