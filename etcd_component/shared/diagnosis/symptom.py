"""The error for a step that sees only a symptom, so that the agent must look for the cause."""

from __future__ import annotations

from enum import Enum

from etcd_component.shared.io.output import Refusal


class CauseScope(Enum):
    """Which of the causes that a node sees can have led to a failure."""

    ANY = "any"
    NETWORK = "network"
    """Only the network counts: another member does not answer, which no local fault explains."""
    START = "start"
    """etcd does not become ready.

    All causes count, except the network if etcd logs a local error.
    """
    UNKNOWN = "unknown"
    """All causes count, but only as guesses: the step may have failed for another reason.

    An example is a download that hangs.
    """


class SymptomRefusal(Refusal):
    """A refusal after which the agent runs the probes to find the cause.

    If the probes show a cause, its remedy replaces `advice`.
    """

    def __init__(
        self, problem: str, advice: str = "", details: str = "", scope: CauseScope = CauseScope.ANY
    ) -> None:
        """Build the refusal. `problem` and `advice` are sentences without the last full stop."""
        super().__init__(problem + ". " + advice if advice else problem, details)
        self.problem, self.scope = problem, scope
