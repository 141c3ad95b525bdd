"""`PlanProblem`, with which every check of an update reports its refusals and warnings."""

from dataclasses import KW_ONLY, dataclass
from typing import Self

from etcd_component.advice.codes import code_of
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import NO_REMEDY, Remedy
from etcd_component.advice.text import join
from etcd_component.model.errors import ConfigurationError
from etcd_component.shared.machine.finding import MachineFinding


@dataclass(frozen=True, slots=True)
class PlanProblem:
    """A refusal or a warning of a check. All fields are printed, so none may hold a secret."""

    place: str
    """A cluster, an instance or an address; empty if `text` names the place."""
    text: str
    """What is wrong, without a full stop. A `Coded` text gives the problem its code."""
    remedy: Remedy = NO_REMEDY
    _: KW_ONLY
    is_warning: bool = False
    rank: Rank = Rank.WARNING
    """The importance of a warning."""
    afterwards: str | None = None
    """The text that replaces a warning at the end of a successful update.

    An empty text drops the warning then. None means that the whole warning still holds.
    """
    separator: str = "; "
    """What the message has between the text and the remedy."""

    @classmethod
    def from_finding(cls, place: str, finding: MachineFinding) -> Self:
        """Return a refusal at `place` from the finding of a rule that is shared with the agent."""
        return cls(place, finding.problem, finding.fix)

    @property
    def code(self) -> str:
        """The code of `text`; empty if it has none."""
        return code_of(self.text)

    def __str__(self) -> str:
        """Return the message, still with both its wordings: for an inventory and for a program."""
        return str(self.as_message())

    def as_message(self) -> Message:
        """Return the warning as a `Message`, for printing.

        Leave `Message.subjects` empty. A check may find several problems with one code in one
        place, and equal subjects would merge them.
        """
        return Message(
            join(": ", filter(None, (self.place, self.text))),
            remedy=self.remedy,
            code=self.code,
            rank=self.rank,
            separator=self.separator,
            afterwards=self.afterwards,
        )

    def as_error(self) -> ConfigurationError:
        """Return the public form of a refusal, whose `fix` is the text of the remedy."""
        return ConfigurationError(self.place, self.text, self.remedy)
