"""The verdicts on whether a command of the agent may run."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Union

from etcd_component.advice import codes


@dataclass(frozen=True)
class Proceed:
    """The command may run."""


@dataclass(frozen=True)
class LeaveAlone:
    """The instance to remove is not on this machine: nothing changes, and it is not an error."""

    reason: str


@dataclass(frozen=True)
class RefuseVerdict:
    """The command is refused and nothing changes; `reason` says what to do."""

    reason: str

    @property
    def code(self) -> str:
        """The code of a `Coded` reason; empty for any other."""
        return codes.code_of(self.reason)


Verdict = Union[Proceed, LeaveAlone, RefuseVerdict]
