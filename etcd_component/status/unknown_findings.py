"""What a node could not find out. No finding may rest on the default that stands in its place."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.words import join_words
from etcd_component.status.results import Finding, Row

_LOSSES = ("data-lost", "data-broken", "wiped", "reinstalled")
_RESTING_ON = {
    "mounts": _LOSSES,
    "data": _LOSSES,
    "unit": ("unit-down", "exporter", "fence", "defrag-timer", "former-tool"),
    "binary": ("version-linked",),
    "exporter": ("exporter",),
    "defrag": ("defrag-timer",),
}
"""The keys of findings, by the part of `agent.report.facts` that they need."""
_ESSENTIAL = {"mounts", "data", "unit"}


def with_unknowns(rows: tuple[Row, ...], others: Iterable[Finding]) -> Iterator[Finding]:
    """The `others` that rest on what was seen, then one finding for each incomplete report."""
    unknown = {row.name: row.facts.readings.unknown for row in rows if row.facts}
    for finding in others:
        probes = {each.probe for each in unknown.get(finding.member, ())}
        if any(finding.key in _RESTING_ON.get(probe, ()) for probe in probes):
            continue
        if finding.key == "unit-down" and "journal" in probes:
            words = f"see `systemctl status` on {finding.member} for why etcd is down"
            yield replace(finding, remedy=by_hand(Action.LOOK, words, finding.member))
        else:
            yield finding
    for row in rows:
        by_reason: dict[str, list[str]] = {}
        for each in unknown.get(row.name, ()):
            by_reason.setdefault(each.reason, []).append(each.probe)
        if by_reason:
            parts = (f"{join_words(names)} ({reason})" for reason, names in by_reason.items())
            look = f"see `uptime`, `dmesg` and `systemctl status` on {row.name}"
            yield Finding(
                "not-probed",
                f"these parts of its node's report are unknown: {', '.join(parts)}",
                by_hand(Action.LOOK, look, row.name),
                row.name,
                note=not any(each.probe in _ESSENTIAL for each in unknown[row.name]),
            )
