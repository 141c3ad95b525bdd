"""The errors of one run of Pulumi, which are printed at its end, each cause once."""

import re
from collections.abc import Iterator
from typing import Final

from etcd_component.cli import advised_commands, terminal
from etcd_component.cli.engine import flag_advice, lost_connections
from etcd_component.cli.engine.running_step import RunningStep, subject_of
from etcd_component.model import resource_names
from etcd_component.ssh import launcher_log
from etcd_component.ssh.diagnosis.plugin_errors import KILLED
from etcd_component.state import backend
from etcd_component.state.local import damage, files
from etcd_component.text.words import join_words

_CONSEQUENCE: Final = re.compile(
    r"(error: )?((preview|update|destroy) (failed|canceled)"
    r"|an unhandled error occurred: [Pp]rogram exited with non-zero exit code: 1)"
)
"""The generic lines that Pulumi prints after another error."""
_REFUSED: Final = frozenset({"Process exited with status 1", "exit status 1", "exit status 255"})
"""The bare exit statuses that are left out of an error if the command has printed a reason."""
_NO_PLUGIN: Final = re.compile(r"Could not automatically download|failed to download plugin")
_PLUGIN_ADVICE: Final = (
    "Pulumi cannot download a plugin. If this machine has no access to the internet, see"
    " `etcd-cluster help closed-networks/official-plugins-without-the-internet`."
)


class RunErrors:
    """The errors of the engine, of the program and of the steps."""

    def __init__(self, stack: str) -> None:
        """Start without errors. `stack` is named in the advice."""
        self._stack = stack
        self._errors: list[str] = []
        self._step_errors: dict[str, str] = {}
        self._failures: dict[str, set[str]] = {}
        """The members or clusters whose steps have failed, by the text of the failure."""
        self._has_complained = False
        self._lacks_plugin = False

    def read_error(self, line: str) -> None:
        """Print a line of Pulumi's standard error.

        A generic line such as "update failed" is held instead, and shown only if no other error is
        recorded.
        """
        if _CONSEQUENCE.fullmatch(line):
            self._errors.append(line)
        else:
            self._has_complained |= line.startswith("error: ")
            self._lacks_plugin |= line.startswith("error: ") and bool(_NO_PLUGIN.search(line))
            if cause := self._explain_full_disk(line):
                self.add(cause)
                return
            advice = backend.advise_on_access(line)
            terminal.say("error: " + advice if advice else flag_advice.reword(line, self._stack))

    def add(self, text: str) -> None:
        """Record an error that is printed at the end."""
        self._errors.append("error: " + (self._explain_full_disk(text) or text))
        self._lacks_plugin |= bool(_NO_PLUGIN.search(text))

    def _explain_full_disk(self, error: str) -> str:
        """Return our words for a failed save, which Pulumi reports as the failure of a resource."""
        found = self._stack and files.locate(self._stack)
        cause = damage.explain(found, self._stack, error) if found else ""
        return advised_commands.typed_arguments().render(cause)

    def add_step_error(self, urn: str, text: str) -> None:
        """Record a step's error, to add advice at the end if the step lost its connection."""
        self._step_errors.setdefault(resource_names.of_urn(urn), text)

    def add_failed_command(self, urn: str, cause: str, output: str) -> None:
        """Record the failure of a step's command, which is shown with all of its lines."""
        # A wrong sudo password makes all steps fail alike, so report it without naming a step.
        if error := launcher_log.password_error(output):
            self.add(advised_commands.render_node_output(f"{error[0]}. Fix: {error[1]}"))
            return
        lines = RunningStep(urn, output=output.split("\n")).sentences
        heading = "failed:" + ("" if lines and cause in _REFUSED else f" {cause}")
        if cause == KILLED:
            heading = "was interrupted" + (":" if lines else "")
        self._failures.setdefault("\n  ".join([heading, *lines]), set()).add(subject_of(urn))

    def lines(self, status: int) -> Iterator[str]:
        """Yield the paragraphs for a run that has ended with this exit status."""
        causes = [
            f"error: the step for {join_words(sorted(subjects))} {words}"
            for words, subjects in self._failures.items()
        ]
        causes += (error for error in self._errors if not _CONSEQUENCE.fullmatch(error))
        for error in dict.fromkeys(causes or self._errors):
            yield flag_advice.reword(error, self._stack)
        yield from lost_connections.explain(self._step_errors, self._stack)
        if status and self._lacks_plugin:
            yield _PLUGIN_ADVICE
        if status and not (causes or self._errors or self._has_complained):
            yield f"error: pulumi has ended with status {status}"
