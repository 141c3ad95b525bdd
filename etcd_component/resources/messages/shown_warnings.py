"""The warnings about nodes that a run has shown, so that no second check repeats one."""

import pulumi

from etcd_component.advice.message import Message, ShownMessages


class ShownWarnings(ShownMessages):
    """The warnings of one run, from its steps, its drift checks and its port checks."""

    def __init__(self) -> None:
        super().__init__()
        self._drift_reports: list[pulumi.Output[object]] = []

    def expect_drift_report(self, shown: pulumi.Output[object]) -> None:
        """Record that a preview checks for drift. `shown` resolves after its warnings."""
        self._drift_reports.append(shown)

    async def is_in_drift_report(self, warning: Message) -> bool:
        """Wait for any drift reports, and return whether the warning was shown by then."""
        await pulumi.Output.all(*self._drift_reports).future()
        return bool(self._drift_reports) and warning in self
