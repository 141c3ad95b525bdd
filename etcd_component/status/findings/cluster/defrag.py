"""Findings on the systemd timers that defragment the members according to `etcd_defrag`."""

from collections.abc import Iterable, Iterator

from etcd_component.advice.remedy import Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, DefragFacts
from etcd_component.status.results import ClusterView, Row, StatusFinding

DEFRAG_TIMER = FindingType(
    "defrag-timer",
    Section.DATABASE,
    "The rule or the timer of `etcd_defrag` is missing, changed or stopped. Raise `etcd_repair`.",
    traits=Trait.INDEPENDENT_OF_DISK,
    hidden_by=Condition.CHANGING_FILES,
    needs=("unit", "defrag"),
)
DEFRAG_FAILED = FindingType(
    "defrag-failed",
    Section.DATABASE,
    "The timer [leaves work undone](../operations/defrag.md); the message says why. It is a"
    " note until 15 runs have failed.",
    traits=Trait.SYMPTOM,
    severity=Severity.EITHER,
)

_PATIENCE = 15
"""The number of failed runs from which the finding is a problem rather than a note.

Runs are a minute apart, and an update or a backup may postpone several of them.
"""


def last_defragmented(rows: Iterable[Row]) -> tuple[str, DefragFacts] | None:
    """Return the name and the timer's facts of the member that was defragmented last.

    If no defragmentation has finished, any member with a timer is returned; None if no member has
    one.
    """
    timers = [(row.name, timer) for row in rows if row.facts for timer in row.facts.defrag]
    return max(timers, key=lambda timer: timer[1].finished, default=None)


def defrag_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report timers that differ from the stack, or leave work undone."""
    for row in view.rows:
        rule = row.declared.files.defrag if row.declared and row.declared.files else ""
        if not rule or row.facts is None or row.facts.stage == NO_CONFIGURATION:
            continue
        timer = next(iter(row.facts.defrag), None)
        if timer is None or timer.rule != rule:
            yield row.repair_finding(
                DEFRAG_TIMER, Text("the rule of {etcd_defrag} is missing or was changed")
            )
        elif not timer.is_scheduled:
            yield row.repair_finding(DEFRAG_TIMER, Text("the timer of {etcd_defrag} does not run"))
        elif timer.failures:
            is_new = timer.failures < _PATIENCE
            words = "find out what stops the defragmentation (see `etcd-cluster help defrag`): "
            look = Manual(Action.LOOK, words + timer.error.removesuffix("."), row.name)
            yield StatusFinding(
                DEFRAG_FAILED, timer.error, Remedy("", look=look), row.name, note=is_new
            )
