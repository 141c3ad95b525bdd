"""The advice after the nodes have refused an edit, which the same update would not cure. Pure."""

from collections.abc import Iterable
from dataclasses import replace

from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.shared.members import version
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.space import quota
from etcd_component.status.results import Finding, Observation, RemedyKind, Row

_WITH_COUNTER = frozenset({RemedyKind.REPAIR, RemedyKind.REJOIN})


def correction(rows: tuple[Row, ...]) -> Remedy | None:
    """The edit that the nodes would accept, if the members show that they refuse the last one.

    The state has the version and the quota of the last update, even if it has applied neither.
    """
    return _of_version(rows) or _of_quota(rows)


def _of_version(rows: tuple[Row, ...]) -> Remedy | None:
    voters = [row for row in rows if row.observed.is_voter and row.observed.version]
    survey = version.Survey(tuple(row.observed for row in voters))
    for row in voters:
        running, wanted = row.observed.version, row.declared.version if row.declared else ""
        if not (wanted and version.is_change(running, wanted)):
            continue
        change = version.Change(row.name, running, wanted, survey)
        found = version.skip_objection(change.begin, change.desired) or version.objection(change)
        if found:
            return Remedy("{problem}: {fix}", problem=found.problem, fix=found.fix)
    return None


def _of_quota(rows: tuple[Row, ...]) -> Remedy | None:
    for row in sorted(rows, key=lambda row: -row.observed.size):
        seen, wanted = row.observed, row.declared.quota if row.declared else 0
        if objection := quota.lowering_objection(row.name, seen.size, seen.quota, wanted):
            return Remedy("{objection}. Then run {up}", objection=objection, up=UP)
    return None


def with_refusals(observation: Observation, findings: Iterable[Finding]) -> list[Finding]:
    """The findings, with what the nodes have refused before the advice to repeat the update."""
    found, first = list(findings), _first_step(observation)
    index = next((at for at, each in enumerate(found) if UP in each.steps and not each.note), None)
    if first is None or index is None or found[index].remedy.steps != (UP,):
        return found
    remedy = Remedy("{first}; then run {up}", first=first, up=UP)
    # A repair or a rejoin may be the correction, so the closing Fix must keep it.
    if observation.refusals and not any(each.kind in _WITH_COUNTER for each in found):
        remedy = remedy.as_partial()
    found[index] = replace(found[index], remedy=remedy)
    return found


def _first_step(observation: Observation) -> Manual | None:
    """The cause may be gone by now, so the reader decides."""
    cluster = observation.cluster
    if Operation.DESTROY in cluster.situation.under_way:
        return None  # Its update takes the destroy back, and repeats nothing.
    if observation.refusals:
        # The other nodes have usually refused the same.
        name, reason = min(observation.refusals.items())
        words = f'correct what made the update fail on {name}, unless you have already: "{reason}"'
        return Manual(Action.DECIDE, words)
    # A machine that fails its preflight is not changed, so it has no record.
    is_new = cluster.missing and not cluster.adopting
    if is_new and any(each.awaits_preflight for each in cluster.members):
        return Manual(Action.LOOK, "run `etcd-cluster preflight`, and correct what it reports")
    return None
