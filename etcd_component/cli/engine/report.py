"""The display of one run of Pulumi, built from its JSON events.

An event of an unknown type is ignored, but a line that is no JSON object is printed as it is. The
events are defined in `sdk/go/common/apitype/events.go` in Pulumi's source.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from etcd_component.advice.message import Message, Rank, ShownMessages
from etcd_component.advice.text import join
from etcd_component.cli import advised_commands, terminal
from etcd_component.cli.engine import changes
from etcd_component.cli.engine.changes import ResourceChange
from etcd_component.cli.engine.messages import Messages
from etcd_component.cli.engine.run_errors import RunErrors
from etcd_component.cli.engine.running_step import is_our_step, subject_of
from etcd_component.cli.engine.step_display import StepDisplay
from etcd_component.cli.progress import Progress
from etcd_component.command_lines import message_protocol
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import resource_names, resource_types
from etcd_component.text.words import join_words

_FAILED_COMMAND: Final = re.compile(r'(.*?): running "(?:[^"\\]|\\.)*":\s*(.*)', re.DOTALL)
_CANCELLING: Final = " received; cancelling"
_UNSENT: Final = " hostLogFailed="
"""The mark of a log line that repeats a command's output, and is therefore hidden.

The library of Pulumi's `command` provider may write such lines to standard error after Ctrl-C.
"""


class ProgressReport:
    """The output for one run of Pulumi, built from its events.

    A preview begins with a summary of what the update will do. An update prints its phases, and
    then the outcome.
    """

    def __init__(
        self,
        progress: Progress,
        shown: ShownMessages,
        *,
        is_preview: bool,
        is_destroy: bool = False,
        stack: str = "",
    ) -> None:
        """Start a report. `shown` collects a preview's messages for its update's report."""
        self._progress, self._is_preview, self._is_destroy = progress, is_preview, is_destroy
        self._messages = Messages(shown, is_preview=is_preview)
        self._changes: list[ResourceChange] = []
        self._steps, self._errors = StepDisplay(progress), RunErrors(stack)
        self._removed: list[str] = []
        """The deleted clusters and monitors, which the Pulumi program does not report."""
        self._stack = stack
        self._counts: Mapping[str, int] = {}
        self._is_cut_short = False
        """Whether a resource has failed, or the run was cancelled.

        The program does not learn of either during the deletions.
        """

    def read_error(self, line: str) -> None:
        """Handle a line of Pulumi's standard error."""
        self._errors.read_error(line)

    def read_event(self, line: str) -> None:
        """Handle a line of Pulumi's standard output, normally a JSON event."""
        if not line.strip():
            return
        try:
            event = json.loads(line)
        except ValueError:
            log_ignored()
            event = None
        match event:
            case {"diagnosticEvent": diagnostic}:
                self._handle_diagnostic(diagnostic)
            case {"resourcePreEvent": {"metadata": step}}:
                self._begin(step)
            case {"resOutputsEvent": {"metadata": step}}:
                self._end(step)
            case {"summaryEvent": summary}:
                self._counts = summary.get("resourceChanges") or {}
            case {"stdoutEvent": {"message": text}}:
                self._handle_engine_message(text.rstrip())
            case {"progressEvent": {"message": text}}:
                self._progress.update(text)
            case {"errorEvent": {"error": text}}:
                self._errors.add(text)
            case {"policyEvent": policy} | {"policyRemediationEvent": policy}:
                self._handle_policy(policy)
            case dict():
                pass
            case _:
                terminal.show(line)

    def _handle_engine_message(self, text: str) -> None:
        terminal.paragraphs(text)
        if _CANCELLING in text:
            self._is_cut_short = True
            self._steps.cancel()

    def _handle_policy(self, policy: Mapping[str, Any]) -> None:
        text = policy.get("message", "it has changed the inputs").rstrip()
        is_error = policy.get("enforcementLevel") == "mandatory"
        self._handle_diagnostic(
            {
                "urn": policy.get("resourceUrn", ""),
                "severity": "error" if is_error else "warning",
                "message": f"policy {policy['policyName']}: {text}",
            }
        )

    def _begin(self, step: Mapping[str, Any]) -> None:
        if change := ResourceChange.from_metadata(step):
            self._changes.append(change)
        is_custom = (step.get("new") or step.get("old") or {}).get("custom")
        if is_custom and step["op"] != "same" and not self._is_preview:
            if is_our_step(step["urn"]) or not changes.is_ours(step["urn"]):
                self._messages.before_step()
            self._steps.begin(step["urn"], step["op"])

    def _end(self, step: Mapping[str, Any]) -> None:
        if self._is_preview:
            return
        self._note_removal(step)
        self._warn(self._steps.succeed(step))
        if (change := ResourceChange.from_metadata(step)) and not changes.is_ours(change.urn):
            terminal.paragraphs(change.line(is_preview=False))

    def _note_removal(self, step: Mapping[str, Any]) -> None:
        urn = step["urn"]
        if step["op"] == "delete" and not self._is_destroy:
            if resource_types.of_urn(urn) == resource_types.CLUSTER:
                self._removed.append(f"cluster {resource_names.of_urn(urn)}")
            elif resource_types.of_urn(urn) == resource_types.MONITOR:
                self._removed.append("the monitor")

    def _handle_diagnostic(self, event: Mapping[str, Any]) -> None:
        urn, severity, text = event.get("urn", ""), event["severity"], event["message"].rstrip()
        if severity == "debug" or not text or (severity == "info#err" and _UNSENT in text):
            return
        if is_our_step(urn) and (event.get("ephemeral") or severity == "info"):
            self._warn(self._steps.read(urn, text))
            return
        is_of_resource = bool(urn) and resource_types.of_urn(urn) != "pulumi:pulumi:Stack"
        self._is_cut_short |= is_of_resource and severity == "error"
        # Record the error, so that a lost connection is explained at the end. Skip that during a
        # destroy, because the command `destroy` prints its own explanation.
        if severity == "error" and is_our_step(urn) and not self._is_destroy:
            self._errors.add_step_error(urn, text)
        if is_our_step(urn) and (failure := _FAILED_COMMAND.fullmatch(text)):
            self._warn(self._steps.fail(urn, failure[2]))
            self._errors.add_failed_command(urn, failure[1], failure[2])
            return
        if is_of_resource:
            text = f"{subject_of(urn)}: {text}"
        if severity == "error":
            self._steps.abandon(urn)
            self._errors.add(text)
        elif event.get("ephemeral") and severity != "warning":
            self._messages.before_step()
            self._progress.update(text)
        else:
            rank = Rank.WARNING if severity == "warning" else Rank.NOTE
            self._messages.add(message_protocol.decode(text, rank))

    def _warn(self, of_nodes: Iterable[Message]) -> None:
        for each in of_nodes:
            # The Pulumi program repeats the nodes' warnings later. Render the advised commands in
            # the same way as the program, so that the repeats are recognised and each warning is
            # shown once.
            self._messages.add(each.map_texts(advised_commands.typed_arguments().render))

    def conclude(
        self, status: int, *, with_diff: bool, on_success: Callable[[], None] | None = None
    ) -> None:
        """Print everything that was held for the end, the most important last.

        `on_success` may print more after the outcome of an update that has changed a resource,
        before its warnings and remaining tasks.
        """
        self._steps.abandon_all()
        if self._is_preview and (action := self._messages.summary(has_succeeded=not status)):
            terminal.paragraphs(action, "")
        listed = changes.without_repeats(self._changes)
        if with_diff:
            for diff in changes.diffs(listed):
                terminal.show(diff + "\n")
            for line in changes.own_resources(listed, is_preview=self._is_preview):
                terminal.paragraphs(line)
        if self._is_preview:
            for change in listed:
                if not changes.is_ours(change.urn):
                    terminal.paragraphs(change.line(is_preview=True))
        is_applied = not status or (self._messages.fails_when_applied and not self._is_cut_short)
        outcome = "\n\n".join(filter(None, self._outcome(is_applied=is_applied)))
        if outcome:
            terminal.paragraphs(("" if self._is_preview else "\n") + outcome)
        if on_success and is_applied and listed and not self._is_preview:
            on_success()
        closing = [
            self._messages.closing_lines(has_succeeded=is_applied),
            *self._errors.lines(status),
        ]
        if text := join("\n\n", filter(None, closing)):
            terminal.paragraphs(("\n" if outcome or not self._is_preview else "") + text)

    def _outcome(self, *, is_applied: bool) -> Iterator[str]:
        if is_applied:
            yield changes.describe_counts(self._counts, is_preview=self._is_preview)
        elif self._steps.restarted:
            yield f"Before the update stopped, {join_words(self._steps.restarted)} restarted."
        if self._removed:
            yield f"Removed from the stack: {join_words(self._removed)}."
        if not self._is_preview:
            yield self._messages.summary(has_succeeded=is_applied)
            if self._is_destroy and is_applied:
                yield f"Done. The stack {self._stack} and its configuration stay."
