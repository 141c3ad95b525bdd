"""What a person sees of one run of Pulumi. A message that is not known here is always shown.

The events are those of `sdk/go/common/apitype/events.go` in Pulumi's source.
"""

import contextlib
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from etcd_component.cli import terminal
from etcd_component.cli.engine import changes, flag_advice, lost_connections
from etcd_component.cli.engine.changes import ResourceChange
from etcd_component.cli.engine.messages import Messages
from etcd_component.cli.engine.screen import Screen
from etcd_component.cli.progress import Progress
from etcd_component.model import resource_names, resource_types
from etcd_component.model.words import join_words
from etcd_component.remote_agent import transcript
from etcd_component.ssh import launcher_log
from etcd_component.ssh.plugin_errors import KILLED
from etcd_component.state import backend, results, steps

_CONSEQUENCE: Final = re.compile(
    r"(error: )?((preview|update|destroy) (failed|canceled)"
    r"|an unhandled error occurred: [Pp]rogram exited with non-zero exit code: 1)"
)
"""What Pulumi adds to another error."""
_FAILED_COMMAND: Final = re.compile(r'(.*?): running "(?:[^"\\]|\\.)*":\s*(.*)', re.DOTALL)
_REFUSED: Final = frozenset({"Process exited with status 1", "exit status 1", "exit status 255"})
"""The causes that add nothing to the output of the agent or of the launcher."""
_REFUSAL: Final = ("etcd-node: ", "etcd-monitor: ")
_DIAL: Final = re.compile(r"Dial (?:proxy |from proxy )?(\d+)/(\w+) failed: retrying")
_CANCELLING: Final = " received; cancelling"
_UNSENT: Final = " hostLogFailed="
"""After Ctrl-C, the plugin's library may log the lines of a step to standard error with this."""


class ProgressReport:
    """A preview begins with its action. An update prints its steps, and then the outcome."""

    def __init__(
        self,
        progress: Progress,
        screen: Screen,
        *,
        is_preview: bool,
        is_destroy: bool = False,
        stack: str = "",
    ) -> None:
        """`screen` collects the messages of a preview, for the report of its update."""
        self._progress, self._is_preview, self._is_destroy = progress, is_preview, is_destroy
        self._messages = Messages(screen, is_preview=is_preview)
        self._changes: list[ResourceChange] = []
        self._running: dict[str, list[str]] = {}
        """The output so far of each step that has not ended, by URN."""
        self._restarted: list[str] = []
        self._removed: list[str] = []
        """The update has deleted these clusters and monitors, of which the program says nothing."""
        self._stack = stack
        self._step_errors: dict[str, str] = {}
        """A destroy leaves this empty, because it explains lost connections itself."""
        self._is_cancelled = False
        self._errors: list[str] = []
        self._failures: dict[str, set[str]] = {}
        """The subjects of the failed steps, by the words of their failure."""
        self._counts: Mapping[str, int] = {}
        self._has_complained = False

    def read_error(self, line: str) -> None:
        """Take a line of Pulumi's standard error."""
        if _CONSEQUENCE.fullmatch(line):
            self._errors.append(line)
        else:
            self._has_complained |= line.startswith("error: ")
            advice = backend.missing_access(line)
            terminal.say(f"error: {advice}" if advice else flag_advice.reworded(line, self._stack))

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
                self._engine_message(text.rstrip())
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

    def _engine_message(self, text: str) -> None:
        terminal.paragraphs(text)
        self._is_cancelled |= _CANCELLING in text
        if _CANCELLING in text and self._running:
            terminal.paragraphs(
                f"{self._waiting()}: a step that has begun goes on, and is silent until it ends."
                " No further step begins."
            )
            self._tell_progress()

    def _waiting(self) -> str:
        return f"Waiting for {join_words(dict.fromkeys(map(_subject, self._running)))}"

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
        if change := ResourceChange.of(step):
            self._changes.append(change)
        is_custom = (step.get("new") or step.get("old") or {}).get("custom")
        if is_custom and step["op"] != "same" and not self._is_preview:
            if _is_step(step["urn"]) or not changes.is_ours(step["urn"]):
                self._messages.before_step()
            self._running.setdefault(step["urn"], [])
            self._tell_progress()

    def _end(self, step: Mapping[str, Any]) -> None:
        if not self._is_preview:
            self._note_outcome(step)
        self._show_output(step["urn"])
        if not self._is_preview:
            self._tell_progress()
            if (change := ResourceChange.of(step)) and not changes.is_ours(change.urn):
                terminal.paragraphs(change.line(is_preview=False))

    def _note_outcome(self, step: Mapping[str, Any]) -> None:
        urn = step["urn"]
        if step["op"] == "delete" and not self._is_destroy:
            if resource_types.of_urn(urn) == resource_types.CLUSTER:
                self._removed.append(f"cluster {_name(urn)}")
            elif resource_types.of_urn(urn) == resource_types.MONITOR:
                self._removed.append("the monitor")
        if urn not in self._running or not _is_step(urn):
            return
        output = _new_output(step)
        with contextlib.suppress(ValueError):  # The project may have a newer release than this.
            if (result := results.decode(output)) and result.restarted:
                self._restarted.append(_subject(urn))
        if self._is_cancelled:
            # The plugin has passed on no line since, and it keeps no output of a deletion.
            lines = self._running[urn]
            lines += [line for line in (output or "done").split("\n") if line not in lines]
            self._warn_of_node(urn, output)

    def _show_output(self, urn: str) -> None:
        if lines := _sentences(urn, self._running.pop(urn, [])):
            terminal.paragraphs(*(_of_step(urn, line) for line in lines))

    def _tell_progress(self) -> None:
        """Name the step that has run longest, with its last line."""
        urn = next(iter(self._running), "")
        output = self._running.get(urn, [])
        if urn and self._is_cancelled:
            self._progress.tell(self._waiting())
        elif output and (dial := _DIAL.fullmatch(output[-1])):
            self._progress.tell(f"{_subject(urn)}: cannot connect, attempt {dial[1]} of {dial[2]}")
        else:
            lines = _sentences(urn, output) or ["in progress"]
            is_named = urn and (_is_step(urn) or not changes.is_ours(urn))
            self._progress.tell(_of_step(urn, lines[-1]) if is_named else "")

    def _diagnostic(self, event: Mapping[str, Any]) -> None:
        urn, severity, text = event.get("urn", ""), event["severity"], event["message"].rstrip()
        if severity == "debug" or not text or (severity == "info#err" and _UNSENT in text):
            return
        if _is_step(urn) and (event.get("ephemeral") or severity == "info"):
            self._running.setdefault(urn, []).extend(text.split("\n"))
            self._warn_of_node(urn, text)
            self._tell_progress()
            return
        if severity == "error" and _is_step(urn) and not self._is_destroy:
            self._step_errors.setdefault(_name(urn), text)
        if _is_step(urn) and (failure := _FAILED_COMMAND.fullmatch(text)):
            self._running.pop(urn, None)  # The error repeats the output.
            self._warn_of_node(urn, failure[2])
            if error := launcher_log.password_error(failure[2]):  # All steps have it.
                self._errors.append(f"error: {error[0]}. Fix: {error[1]}")
            else:
                words = _failure(urn, failure[1], failure[2])
                self._failures.setdefault(words, set()).add(_subject(urn))
            return
        if urn and resource_types.of_urn(urn) != "pulumi:pulumi:Stack":
            text = f"{_subject(urn)}: {text}"
        if severity == "error":
            self._show_output(urn)
            self._errors.append(f"error: {text}")
        elif event.get("ephemeral") and severity != "warning":
            self._messages.before_step()
            self._progress.tell(text)
        else:
            self._messages.add(text, is_warning=severity == "warning")

    def _warn_of_node(self, urn: str, output: str) -> None:
        """The program repeats these in the same words, so each is shown once."""
        for line in output.split("\n"):
            if text := transcript.warning(_name(urn), line):
                self._messages.add(text, is_warning=True)

    def conclude(self, status: int, *, with_diff: bool) -> None:
        """Print what has waited for the end, the most important last."""
        for urn in [*self._running]:
            self._show_output(urn)
        if self._is_preview and (action := self._messages.summary(has_succeeded=not status)):
            terminal.paragraphs(action, "")
        listed = changes.without_repeats(self._changes)
        if with_diff:
            for diff in changes.diffs(listed):
                terminal.quote(diff + "\n")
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
        yield " ".join([*counts, self._messages.count_of_omitted(has_succeeded=not status)]).strip()
        if status and self._restarted:
            yield f"Before the update stopped, {join_words(self._restarted)} restarted."
        if self._removed:
            yield f"Removed from the stack: {join_words(self._removed)}."
        if not self._is_preview:
            yield self._messages.summary(has_succeeded=not status)
            if self._is_destroy and not status:
                yield f"Done. The stack {self._stack} and its configuration stay."
        errors = [*self._error_lines(status)]
        yield from self._messages.closing("\n".join(errors), has_succeeded=not status)
        yield from errors

    def _error_lines(self, status: int) -> Iterator[str]:
        causes = [
            f"error: the step for {join_words(sorted(subjects))} {words}"
            for words, subjects in self._failures.items()
        ]
        causes += (error for error in self._errors if not _CONSEQUENCE.fullmatch(error))
        for error in dict.fromkeys(causes or self._errors):
            yield flag_advice.reworded(error, self._stack)
        yield from lost_connections.explained(self._step_errors, self._stack)
        if status and not (causes or self._errors or self._has_complained):
            yield f"error: pulumi has ended with status {status}"


def _name(urn: str) -> str:
    return resource_names.of_urn(urn)


def _subject(urn: str) -> str:
    return transcript.subject(_name(urn)) if changes.is_ours(urn) else _name(urn)


def _is_step(urn: str) -> bool:
    return steps.is_step(urn) and changes.is_ours(urn)


def _new_output(step: Mapping[str, Any]) -> str:
    """Return what a step has printed; empty if that is secret, or is left from an earlier run."""
    old, new = (
        ((step.get(side) or {}).get("outputs") or {}).get("stdout") for side in ("old", "new")
    )
    return new if isinstance(new, str) and new != old else ""


def _of_step(urn: str, line: str) -> str:
    return transcript.of_step(_name(urn), line)


def _sentences(urn: str, lines: list[str]) -> list[str]:
    """Return a step's lines without its warnings and failed dials, which were shown at once."""
    said = transcript.for_people(line for line in lines if not _DIAL.fullmatch(line))
    return [line for line in said if not transcript.warning(_name(urn), line)]


def _failure(urn: str, cause: str, output: str) -> str:
    lines = _sentences(urn, output.split("\n"))
    # The agent prints a refusal both before and after its details.
    start = next((i for i, line in enumerate(lines) if line.startswith(_REFUSAL)), None)
    if start is not None and lines[start] in lines[start + 1 :]:
        repeated = lines[lines.index(lines[start], start + 1) :]
        if lines[start : start + len(repeated)] == repeated:
            del lines[start : start + len(repeated)]
    heading = "failed:" + ("" if lines and cause in _REFUSED else f" {cause}")
    if cause == KILLED:
        heading = "was interrupted" + (":" if lines else "")
    return "\n  ".join([heading, *lines])
