"""Findings on nodes whose report is incomplete, because a check (a probe) was late or failed."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Trait
from etcd_component.status.results import ClusterView, StatusFinding
from etcd_component.text.words import join_words

NOT_PROBED = FindingType(
    "not-probed",
    Section.PROCESSES,
    "Parts of the node's report were late or have failed. It is a note, unless the unit, the"
    " mounts or the data are unknown.",
    traits=Trait.SYMPTOM,
    severity=Severity.EITHER,
)

_ESSENTIAL_PROBES = {"mounts", "data", "unit"}


def probe_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each node whose probes were late or have failed."""
    for row in view.rows:
        unknown = row.facts.readings.unknown if row.facts else ()
        by_reason: dict[str, list[str]] = {}
        for each in unknown:
            by_reason.setdefault(each.reason, []).append(each.probe)
        if by_reason:
            parts = (f"{join_words(names)} ({reason})" for reason, names in by_reason.items())
            look = f"see `uptime`, `dmesg` and `systemctl status` on {row.name}"
            yield StatusFinding(
                NOT_PROBED,
                f"these parts of its node's report are unknown: {', '.join(parts)}",
                by_hand(Action.LOOK, look, row.name),
                row.name,
                note=not any(each.probe in _ESSENTIAL_PROBES for each in unknown),
            )
