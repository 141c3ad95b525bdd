"""The diagnosed cause of a fault, and how a failed step reports it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text, join

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.advice.remedy import Remedy
    from etcd_component.shared.diagnosis.finding_type import FindingType
    from etcd_component.shared.operations.operations import Trouble


@dataclass(frozen=True)
class DiagnosedCause:
    """A fault that the readings of a node's probes show, with its remedy."""

    type: FindingType
    """The status reports the cause as a finding of this type."""
    problem: str
    """What was seen, without a full stop. It is printed after the name of `member`."""
    remedy: Remedy
    member: str = ""
    """The instance whose machine has the cause; empty if no single machine has it."""
    explains: tuple[str, ...] = ()
    """The names of the members whose symptoms this cause explains."""
    trouble: Trouble | None = None
    is_note: bool = False
    """Whether etcd works despite the cause. A note fails no preflight and explains no failure."""
    is_one_sided: bool = False
    """Whether the cause is only a guess about another machine, from one end of a connection.

    `etcd-cluster status` omits such a cause, because it inspects the other machine too.
    """

    @property
    def line(self) -> str:
        """The problem after the name of its member."""
        return self.member + ": " + self.problem if self.member else self.problem


def member_cause(
    type_: FindingType, name: str, problem: str, remedy: Remedy, trouble: Trouble | None = None
) -> DiagnosedCause:
    """Return a cause on one machine, which explains the symptoms of that machine's member."""
    return DiagnosedCause(type_, problem, remedy, name, (name,), trouble)


def explain_symptom(
    causes: Sequence[DiagnosedCause], symptom: str, *, is_certain: bool = True
) -> str:
    """Return the message of a failed step: the causes, the symptom, and the causes' fixes."""
    return Text(
        "{causes}. {link}: {symptom}. Fix: {fixes}; then run this again",
        causes=join(". ", (cause.line for cause in causes)),
        link="As a result" if is_certain else "Perhaps as a result",
        symptom=symptom,
        fixes=join("; ", dict.fromkeys(cause.remedy for cause in causes)),
    )
