"""Prints the output of finished steps, and keeps a progress line for the running ones.

A step is one operation of Pulumi on a resource, usually a command on a machine.
"""

from collections.abc import Mapping
from typing import Any

from etcd_component.advice.message import Message
from etcd_component.cli import terminal
from etcd_component.cli.engine import changes, phases
from etcd_component.cli.engine.running_step import RunningStep, is_our_step, subject_of
from etcd_component.cli.progress import Progress
from etcd_component.text.words import join_words


class StepDisplay:
    """The steps of one run.

    Each method that takes a step's output returns the new warnings in it.
    """

    def __init__(self, progress: Progress) -> None:
        """Begin with no step."""
        self._progress, self._phases = progress, phases.Phases()
        self._running: dict[str, RunningStep] = {}
        self._is_cancelled = False
        self.restarted: list[str] = []
        """The members that have restarted."""

    def begin(self, urn: str, operation: str) -> None:
        """Record the start of an operation on a resource."""
        self._running.setdefault(urn, RunningStep(urn)).operation = operation
        self._update_progress()

    def read(self, urn: str, text: str) -> list[Message]:
        """Append lines to a step's output."""
        warnings = self._running.setdefault(urn, RunningStep(urn)).read(text.split("\n"))
        self._update_progress()
        return warnings

    def succeed(self, metadata: Mapping[str, Any]) -> list[Message]:
        """End a step that has succeeded, and print its lines or its phase's heading."""
        step = self._running.pop(metadata["urn"], None)
        self._update_progress()
        if step is None or not is_our_step(step.urn):
            return []
        warnings = []
        if self._is_cancelled:
            # After Ctrl-C, Pulumi's `command` provider streams no more lines, so take them from the
            # resource's outputs. A deletion has no outputs, and is shown as "done".
            warnings = step.catch_up(_new_output(metadata) or "done")
            _show(step.with_subject(step.sentences))
        else:
            _show(self._phases.lines(step))
        if (result := step.result) and result.restarted:
            self.restarted.append(subject_of(step.urn))
        return warnings

    def fail(self, urn: str, output: str) -> list[Message]:
        """End a step without printing, because its error quotes all of its `output`."""
        step = self._running.pop(urn, RunningStep(urn))
        self._update_progress()
        return step.catch_up(output)

    def abandon(self, urn: str) -> None:
        """Print all lines of a step that has not succeeded."""
        if step := self._running.pop(urn, None):
            _show(step.with_subject(step.sentences))
            self._update_progress()

    def abandon_all(self) -> None:
        """Print all lines of the steps whose end Pulumi has not reported."""
        for urn in [*self._running]:
            self.abandon(urn)

    def cancel(self) -> None:
        """Say what Pulumi still waits for after Ctrl-C."""
        self._is_cancelled = True
        if self._running:
            terminal.paragraphs(
                f"{self._waiting_text()}: a step that has begun goes on, and is silent"
                " until it ends."
                " No further step begins."
            )
            self._update_progress()

    def _waiting_text(self) -> str:
        return f"Waiting for {join_words(dict.fromkeys(map(subject_of, self._running)))}"

    def _update_progress(self) -> None:
        """Show the longest-running step and its last line as the progress line."""
        named = (urn for urn in self._running if is_our_step(urn) or not changes.is_ours(urn))
        step = self._running.get(next(named, ""))
        if self._running and self._is_cancelled:
            self._progress.update(self._waiting_text())
        elif step:
            (line,) = step.with_subject([step.latest or phases.activity(step)])
            self._progress.update(line, since=step.began)
        else:
            self._progress.update("")


def _show(lines: list[str]) -> None:
    if lines:
        terminal.show(*lines)  # Do not wrap: a line may hold a command to copy.


def _new_output(metadata: Mapping[str, Any]) -> str:
    """Return what a step has printed; empty if that is secret, or is left from an earlier run."""
    old, new = (
        ((metadata.get(side) or {}).get("outputs") or {}).get("stdout") for side in ("old", "new")
    )
    return new if isinstance(new, str) and new != old else ""
