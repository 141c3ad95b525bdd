"""The failure of a step that does not know its own cause."""

from __future__ import annotations

from etcd_component.shared.io.output import Refusal


class Symptom(Refusal):
    """The frame runs the probes for it. If they show a cause, its remedy replaces `advice`."""

    def __init__(self, problem: str, advice: str = "", details: str = "") -> None:
        """`problem` and `advice` are sentences without their last full stop."""
        super().__init__(problem + ". " + advice if advice else problem, details)
        self.problem = problem
