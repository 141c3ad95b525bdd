"""Problems of a machine, each with its fix."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text, capitalise, join

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.advice.remedy import Remedy


@dataclass(frozen=True)
class MachineFinding:
    """A problem and its fix, both without a full stop."""

    problem: str
    fix: Remedy


def format_sentences(finding: MachineFinding | None) -> str:
    """Return the problem and the fix as two sentences without the last full stop; "" for None."""
    if finding is None:
        return ""
    return finding.problem + ". " + capitalise(finding.fix) if finding.fix else finding.problem


def format_list(findings: Iterable[MachineFinding]) -> str:
    """Return the findings as a bulleted list, with a line break before each item."""
    lines = (Text("\n  - {problem}. Fix: {fix}.", problem=f.problem, fix=f.fix) for f in findings)
    return join("", lines)
