"""Problems of a machine, each with its fix."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

HEADING = "no changes were made:"
"""Precedes the findings of a refusal; `etcd-cluster preflight` shows what follows."""


@dataclass(frozen=True)
class Finding:
    """A problem and its fix, both without a full stop."""

    problem: str
    fix: str


@dataclass(frozen=True)
class Remark:
    """A warning that does not stop the run."""

    text: str


def listed(findings: Iterable[Finding]) -> str:
    """The findings as text, each on its own line after a line break."""
    return "".join(f"\n  - {finding.problem}. Fix: {finding.fix}." for finding in findings)
