"""Filters the text that a machine prints with every command, so that it is shown only once.

An example of such a notice is PAM's warning of an expiring password. A step is one command of an
update, and usually runs the agent, `etcd-node`.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace

from etcd_component.cli.engine.running_step import RunningStep, subject_of
from etcd_component.remote_agent import transcript


class Notices:
    """The lines that were shown for each machine, so that no notice is shown twice."""

    def __init__(self) -> None:
        """Start with no line shown."""
        self._shown: defaultdict[str, set[str]] = defaultdict(set)
        self._forms: set[str] = set()
        """The known notices, without their numbers: lines seen after the agent's last line."""

    def separate(self, step: RunningStep) -> tuple[list[str], list[str]]:
        """Return the step's own lines without progress, and the notices that are new.

        The agent ends with a line that proves that it has run, so whatever follows that line is a
        notice. A notice before the agent's output looks like the agent's own text, so it is
        recognised only when the machine repeats it.
        """
        before, after = (
            replace(step, output=[*part]).sentences
            for part in transcript.split_at_proof(step.output)
        )
        self._forms.update(map(_without_numbers, after))
        # Pulumi reads standard error separately, so a notice may also come among the agent's lines.
        # Look for known notices in both parts.
        notices = {_without_numbers(line): line for line in (*before, *after)}
        shown = self._shown_for(subject_of(step.urn))
        unseen = self._forms - {*map(_without_numbers, shown)}
        new = [line for form, line in notices.items() if form in unseen]

        own = [line for line in before if _without_numbers(line) not in self._forms]
        own = transcript.without_progress(own)
        # Drop leading lines that were already shown for this machine. Always keep the last line: it
        # is the agent's conclusion, which two steps may have in common.
        while len(own) > 1 and own[0] in shown:
            del own[0]
        # Each stage of PAM may print the same text, so drop repeats at the start.
        while len(own) > 1 and own[0] == own[1]:
            del own[0]
        return own, new

    def remember(self, step: RunningStep, lines: Iterable[str]) -> None:
        """Record that these lines of a step were shown."""
        self._shown[subject_of(step.urn)].update(lines)

    def _shown_for(self, subject: str) -> set[str]:
        """Return the lines that were shown for a member, a cluster or the monitor.

        For a cluster, include the lines of its members, because the cluster's steps run on a
        member.
        """
        own = re.compile(rf"{re.escape(subject)}(-\d+)?")
        return {line for name in self._shown if own.fullmatch(name) for line in self._shown[name]}


def _without_numbers(line: str) -> str:
    """Replace each number by 0, so that notices with different times or PIDs compare equal."""
    return re.sub(r"\d+", "0", line)
