"""The wait before a step that takes voters away from Patroni."""

from dataclasses import dataclass

from etcd_component.advice.codes import Coded

_PROGRESS_SECONDS = 30


@dataclass(frozen=True, slots=True)
class Wait:
    """The time until Patroni is sure to know a member that stays."""

    seconds: int
    """The length of the wait; 0 if the update goes ahead although Patroni may know no voter."""
    subject: str
    """The step that waits, such as "the removal of etcd-1"."""
    text: Coded
    advice: str

    @property
    def intervals(self) -> list[tuple[str, int]]:
        """The parts of the wait: for each, the line of progress to show, and its seconds."""
        return [
            (
                f"Waiting {left} s before {self.subject}, until Patroni knows another member",
                min(left, _PROGRESS_SECONDS),
            )
            for left in range(self.seconds, 0, -_PROGRESS_SECONDS)
        ]
