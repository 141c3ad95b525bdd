"""What a person sees of one run of Pulumi. A message that is not known here is always shown.

The events are those of `sdk/go/common/apitype/events.go` in Pulumi's source.
"""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from etcd_component.cli import terminal
from etcd_component.cli.engine import changes
from etcd_component.cli.engine.changes import Change
from etcd_component.cli.progress import Progress
from etcd_component.model import resource_names, resource_types, summary_mark
from etcd_component.remote_agent import transcript
from etcd_component.state import backend

_CONSEQUENCE: Final = re.compile(
    r"(error: )?((preview|update|destroy) failed"
    r"|an unhandled error occurred: [Pp]rogram exited with non-zero exit code: 1)"
)
"""What Pulumi adds to another error."""
_FAILED_COMMAND: Final = re.compile(r'(.*?): running "(?:[^"\\]|\\.)*":\s*(.*)', re.DOTALL)
_REFUSED: Final = "Process exited with status 1"


class Report:
    """Prints the steps of an update as they end, and the outcome last."""

    def __init__(self, progress: Progress, warned: set[str], *, is_preview: bool) -> None:
        """`warned` collects the warnings, so that an update does not repeat its preview's."""
        self._progress, self._warned, self._is_preview = progress, warned, is_preview
        self._changes: list[Change] = []
        self._running: dict[str, list[str]] = {}
        """The output so far of each step that has not ended, by URN."""
        self._notes: list[str] = []
        self._summaries: list[str] = []
        self._errors: list[str] = []
        self._counts: Mapping[str, int] = {}
        self._has_complained = False

    def read_error(self, line: str) -> None:
        """Take a line of Pulumi's standard error."""
        if _CONSEQUENCE.fullmatch(line):
            self._errors.append(line)
        else:
            self._has_complained |= line.startswith("error: ")
            advice = backend.missing_access(line)
            terminal.say(f"error: {advice}" if advice else line)

    def read_event(self, line: str) -> None:
        """Take a line of Pulumi's standard output."""
        try:
            event = json.loads(line)
        except ValueError:
            event = None
        match event:
            case {"diagnosticEvent": diagnostic}:
                self._diagnostic(diagnostic)
            case {"resourcePreEvent": {"metadata": step}}:
                self._begin(step)
            case {"resOutputsEvent": {"metadata": step}}:
                self._end(step)
            case {"summaryEvent": summary}:
                self._counts = summary.get("resourceChanges") or {}
            case {"stdoutEvent": {"message": text}}:
                terminal.paragraphs(text.rstrip())
            case {"progressEvent": {"message": text}}:
                self._progress.tell(text)
            case {"errorEvent": {"error": text}}:
                self._errors.append(f"error: {text}")
            case {"policyEvent": policy} | {"policyRemediationEvent": policy}:
                self._policy(policy)
            case dict():
                pass
            case _ if line.strip():
                terminal.show(line)

    def _policy(self, policy: Mapping[str, Any]) -> None:
        text = policy.get("message", "it has changed the inputs").rstrip()
        is_error = policy.get("enforcementLevel") == "mandatory"
        self._diagnostic(
            {
                "urn": policy.get("resourceUrn", ""),
                "severity": "error" if is_error else "warning",
                "message": f"policy {policy['policyName']}: {text}",
            }
        )

    def _begin(self, step: Mapping[str, Any]) -> None:
        if change := Change.of(step):
            self._changes.append(change)
        is_custom = (step.get("new") or step.get("old") or {}).get("custom")
        if is_custom and step["op"] != "same" and not self._is_preview:
            self._running.setdefault(step["urn"], [])
            self._tell_progress()

    def _end(self, step: Mapping[str, Any]) -> None:
        self._show_output(step["urn"])
        if not self._is_preview:
            self._tell_progress()
            if (change := Change.of(step)) and not changes.is_ours(change.urn):
                terminal.paragraphs(change.line(is_preview=False))

    def _show_output(self, urn: str) -> None:
        if lines := _sentences(urn, self._running.pop(urn, [])):
            terminal.paragraphs(*(_of_step(urn, line) for line in lines))

    def _tell_progress(self) -> None:
        """Name the step that has run longest, with its last line."""
        urn = next(iter(self._running), "")
        lines = _sentences(urn, self._running.get(urn, []))
        self._progress.tell(_of_step(urn, lines[-1]) if lines else urn and _name(urn))

    def _diagnostic(self, event: Mapping[str, Any]) -> None:
        urn, severity, text = event.get("urn", ""), event["severity"], event["message"].rstrip()
        if severity == "debug" or not text:
            return
        is_step = changes.type_of(urn) == resource_types.COMMAND and changes.is_ours(urn)
        if is_step and (event.get("ephemeral") or severity == "info"):
            self._running.setdefault(urn, []).extend(text.split("\n"))
            self._warn_of_node(urn, text)
            self._tell_progress()
            return
        if is_step and (failure := _FAILED_COMMAND.fullmatch(text)):
            self._running.pop(urn, None)  # The error repeats the output.
            self._warn_of_node(urn, failure[2])
            self._errors.append(_failed_step(urn, failure[1], failure[2]))
            return
        if urn and changes.type_of(urn) != "pulumi:pulumi:Stack":
            text = f"{_name(urn)}: {text}"
        if severity == "error":
            self._errors.append(f"error: {text}")
        elif text.startswith(summary_mark.MARK):
            text = text.removeprefix(summary_mark.MARK)
            self._summaries.append(f"warning: {text}" if severity == "warning" else text)
        elif severity == "warning":
            self._warn(f"warning: {text}")
        elif event.get("ephemeral"):
            self._progress.tell(text)
        else:
            self._notes.append(text)

    def _warn_of_node(self, urn: str, output: str) -> None:
        """The program repeats these in the same words, so each is shown and counted once."""
        for line in output.split("\n"):
            if text := transcript.warning(_name(urn), line):
                self._warn(f"warning: {text}")

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            # During an update it may be a reason to interrupt, so it cannot wait.
            (self._notes.append if self._is_preview else terminal.paragraphs)(text)

    def conclude(self, status: int, *, with_diff: bool) -> None:
        """Print what has waited for the end, the most important last."""
        for urn in [*self._running]:
            self._show_output(urn)
        listed = changes.without_repeats(self._changes)
        if with_diff:
            for diff in changes.diffs(listed):
                terminal.show(diff, "")
            for line in changes.own_resources(listed, is_preview=self._is_preview):
                terminal.paragraphs(line)
        if self._is_preview:
            for change in listed:
                if not changes.is_ours(change.urn):
                    terminal.paragraphs(change.line(is_preview=True))
        if parts := [part for part in self._closing(status) if part]:
            terminal.paragraphs(("" if self._is_preview else "\n") + "\n\n".join(parts))

    def _closing(self, status: int) -> Iterator[str]:
        counts = [] if status else [changes.counted(self._counts, is_preview=self._is_preview)]
        if self._warned and not self._is_preview:
            counts.append(f"Warnings above: {len(self._warned)}.")
        yield " ".join(counts)
        yield "\n".join(self._notes)
        yield from self._summaries
        causes = [error for error in self._errors if not _CONSEQUENCE.fullmatch(error)]
        yield from dict.fromkeys(causes or self._errors)
        if status and not (self._errors or self._has_complained):
            yield f"error: pulumi has ended with status {status}"


def _name(urn: str) -> str:
    return resource_names.of_urn(urn)


def _of_step(urn: str, line: str) -> str:
    return transcript.of_step(_name(urn), line)


def _sentences(urn: str, lines: list[str]) -> list[str]:
    """What a step has said, without its warnings, which were shown as they came."""
    said = transcript.for_people(lines)
    return [line for line in said if not transcript.warning(_name(urn), line)]


def _failed_step(urn: str, cause: str, output: str) -> str:
    lines = _sentences(urn, output.split("\n"))
    heading = f"error: {_name(urn)} failed:" + ("" if lines and cause == _REFUSED else f" {cause}")
    return "\n  ".join([heading, *lines])
