"""Correction of the advice to repeat an update that the nodes would refuse again."""

from dataclasses import replace

from etcd_component.advice.remedy import DESTROY, UP, Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.results import ClusterView, Observation, RemedyKind, StatusFinding

_WITH_COUNTER = frozenset({RemedyKind.REPAIR, RemedyKind.REJOIN})


def put_refusal_first(view: ClusterView) -> list[StatusFinding]:
    """Return the findings, with a step to correct the last refusal before "run the update".

    Without that correction, the nodes would refuse the repeated update for the same reason.
    """
    if Operation.DESTROY in view.cluster.situation.under_way:
        return [_before_destroy(each, view.observation) for each in view.findings]
    found, first = list(view.findings), _first_step(view.observation)
    index = next((at for at, each in enumerate(found) if UP in each.steps and not each.note), None)
    if first is None or index is None or found[index].remedy.steps != (UP,):
        return found
    remedy = Remedy("{first}; then run {up}", first=first, up=UP)
    # Mark the remedy as partial, because an update alone would be refused again. Do not if another
    # finding advises a repair or a rejoin: that may be the needed correction, and the closing "Fix"
    # would leave it out after a partial remedy.
    if view.observation.refusals and not any(each.kind in _WITH_COUNTER for each in found):
        remedy = remedy.as_partial()
    found[index] = replace(found[index], remedy=remedy)
    return found


def _before_destroy(finding: StatusFinding, observation: Observation) -> StatusFinding:
    """Return the finding, with a step to correct the last refusal before "run the destroy".

    The advice to run an update stays: it undoes the destroy, and repeats no refused step.
    """

    def correct(remedy: Remedy) -> Remedy:
        if not observation.refusals or remedy.steps != (DESTROY,):
            return remedy
        first = _correction(observation, "destroy")
        return Remedy("to finish it, {first}; then run {destroy}", first=first, destroy=DESTROY)

    return replace(
        finding, remedy=correct(finding.remedy), alternative=correct(finding.alternative)
    )


def _correction(observation: Observation, run: str) -> Manual:
    """Return the step to correct what a node has refused in a `run`, such as an update.

    The cause of the refusal may be gone by now, so the step leaves the decision to the user.
    """
    # Quote only one node, because the others have usually refused for the same reason.
    name, reason = min(observation.refusals.items())
    words = f'correct what made the {run} fail on {name}, unless you have already: "' + reason + '"'
    return Manual(Action.DECIDE, words)


def _first_step(observation: Observation) -> Manual | None:
    """Return the manual step to take before another update, or None."""
    cluster = observation.cluster
    if observation.refusals:
        return _correction(observation, "update")
    # A machine that fails the checks before its installation (the preflight) is not changed, so it
    # has no record of the refusal. Advise running these checks again.
    is_new = cluster.missing and not cluster.adopting
    if is_new and any(each.awaits_preflight for each in cluster.members):
        return Manual(
            Action.LOOK, Text("run {etcd-cluster:preflight}, and correct what it reports")
        )
    return None
