"""Puts causes before their symptoms, and takes the remedies from those. Pure."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.status.results import Finding, Row

OUTAGES = frozenset({
    *("no-answer", "not-healthy", "unit-down", "unstarted", "not-a-member", "unknown-member"),
    *("data-lost", "data-broken", "wiped", "reinstalled", "missed-restore", "writes-only-here"),
    *("ca-expired", "ca-postdated", "certificate-expired", "peer-url", "not-mounted", "disk-full"),
    "peer-tls",
})  # fmt: skip
"""The findings that say that a member does not serve, or why."""
_OF_MEMBER = frozenset({
    *("no-answer", "not-healthy", "lag", "unit-down"),
    *("unstarted", "is-learner", "not-joined", "defrag-failed", "not-probed"),
})  # fmt: skip
"""What a member shows if its machine or its network ails it."""
_OF_CLUSTER = frozenset({"no-list"})
SEE_CAUSE = by_hand(Action.REFER, "see the cause above")


def causes_first(rows: tuple[Row, ...], findings: Iterable[Finding]) -> Iterator[Finding]:
    """The causes, then the other findings. A symptom refers to its cause."""
    findings = list(findings)
    causes = [finding for finding in findings if finding.is_cause]
    ailing = {name for cause in causes for name in cause.explains}
    if causes and not any(row.observed.healthy for row in rows):
        ailing |= {row.name for row in rows if row.is_waiting or not row.observed.error}
    yield from causes
    for finding in _silence_last(each for each in findings if not each.is_cause):
        is_of_member = finding.key in _OF_MEMBER and finding.member in ailing
        is_symptom = is_of_member or (causes and finding.key in _OF_CLUSTER)
        yield replace(finding, remedy=SEE_CAUSE) if is_symptom else finding


def _silence_last(findings: Iterable[Finding]) -> Iterator[Finding]:
    """That a member does not answer comes after the findings of its node that say why."""
    for _, own in groupby(findings, lambda each: each.member):
        yield from sorted(own, key=lambda each: each.key == "no-answer" and not each.own_steps)
