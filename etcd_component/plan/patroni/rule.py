"""The rule for the steps of an update that could take etcd away from Patroni.

An update stops, moves or removes a serving voter, or changes a login, only if each running Patroni
can still use etcd: its login works, a primary reaches etcd throughout, and a replica reaches it
afterwards. The steps of a recovery (`plan.recovery`) are exempt.

An *objection* is one reason why that does not hold. The update is then refused, or else *deferred*:
it does only the work that brings back a member or a login, and then fails. An edit that cuts
Patroni off whenever it is applied is refused earlier, by `demotions`. The objections to steps are
those of `dangers`, in the words of an update.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan import recovery
from etcd_component.plan.delivery import reachability_problems, stored_logins, tokens
from etcd_component.plan.delivery.types import Deferral
from etcd_component.plan.engine.review_scope import advise_on_other_clusters
from etcd_component.plan.patroni import (
    dangers,
    demotions,
    judge,
    outages,
    unread_keys,
    update_work,
    visible_learners,
)
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.pki import certificates
from etcd_component.shared.values.times import format_utc
from etcd_component.text.words import join_words

_NEXT_LINE = ".\n  "
_WITHOUT_PLAN = "To do only the steps that are safe for Patroni first, update without `--plan`"


def refusals(stack: StackPlan) -> Iterator[Message]:
    """Refuse an update against which there are objections, unless it is deferred.

    Under a saved plan, also refuse an update that would be deferred. A deferral changes the
    dependencies of steps, and Pulumi would reject that deviation from the plan.
    """
    for plan in stack.clusters:
        if not (found := _find_blocking(stack, plan)):
            continue
        if not _describe_urgent_work(stack, plan):
            first = [*_advise_recovery_alone(stack, plan)]
        elif stack.run.saved_plan:
            first = [_WITHOUT_PLAN]
        else:
            continue
        for each in found:
            yield Message.refusal(plan.place, each.text, _ways_out(stack, plan, [each], first))


def find_deferral(stack: StackPlan, plan: ClusterPlan) -> Deferral | None:
    """Return what the update leaves pending, and the error with which it ends."""
    found = _find_blocking(stack, plan)
    if not (found and (work := _describe_urgent_work(stack, plan))):
        return None
    text = Coded(
        "update-deferred",
        "this update fails after {work}. Serving voters and users stay as they are, because"
        " otherwise {reasons}",
        work=work,
        reasons=join("; ", (each.text for each in found)),
    )
    # With `--target` or `--exclude`, remove no member here, because only the engine knows which
    # deletions those options allow.
    repairs = recovery.classify(stack, plan).undeferred
    leaving = [e.name for e in plan.leaving if e.name in repairs and not stack.run.is_limited]
    serving = tokens.serving_voters(stack, plan, recovery.not_serving(stack, plan))
    problem = Message.refusal(plan.place, text, _ways_out(stack, plan, found))
    return Deferral(serving, tuple(leaving), problem, serving.intersection(repairs))


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Announce a deferral in a preview, and else warn of the demotions that were accepted."""
    for plan in stack.clusters:
        if deferred := find_deferral(stack, plan):
            if stack.run.is_preview:
                yield replace(deferred.problem, is_refusal=False, rank=Rank.URGENT)
            continue
        for each in _find_objections(stack, plan):
            advice = by_hand(Action.DECIDE, Text("{etcd_accept_demotion} lets the update go on"))
            yield Message.warning(plan.place, each.text, advice, rank=Rank.URGENT)
        yield from outages.warn_of_cure(stack, plan)
        yield from outages.remind_of_pause(stack, plan)
        yield from stored_logins.warnings(stack, plan)


def object_to_disconnect(stack: StackPlan, plan: ClusterPlan, *, restarts: bool) -> str:
    """Return why the members may not end Patroni's connections, with the ways out; else empty.

    With `restarts`, `stack` must have all members as pending restarts. Without, they keep serving,
    so that Patroni is cut off only if it cannot connect or log in again.
    """
    found = _find_blocking(stack, plan, only_disconnects=not restarts)
    if not found:
        return ""
    reasons = join("; ", (each.text for each in found))
    again = Remedy("Then run {up} again", up=UP)
    return join(_NEXT_LINE, [reasons, _ways_out(stack, plan, found), again])


def _find_objections(
    stack: StackPlan, plan: ClusterPlan, *, only_disconnects: bool = False
) -> Iterator[Objection]:
    if not stack.run.may_update(plan.cluster.name):
        return
    work, facts = update_work.describe(stack, plan), update_work.gather_facts(stack, plan)
    if only_disconnects:
        work = dangers.Work(is_ordinary=work.is_ordinary, corrects_logins=True)
    yield from unread_keys.objections_to_settings(stack, plan)
    yield from (_object_to(stack, plan, each) for each in dangers.find(work, facts))
    if only_disconnects:
        yield from reachability_problems.objections_to_disconnect(facts)
    else:
        yield from demotions.objections_to_pending_settings(stack, plan)


def _object_to(stack: StackPlan, plan: ClusterPlan, danger: dangers.Danger) -> Objection:
    name, seen = plan.cluster.name, stack.observed
    match danger:
        case dangers.UnreadKeys():
            return unread_keys.object_to(plan, danger.scopes, seen.patroni[name].reading.doubt)
        case dangers.FailingLogins():
            return stored_logins.object_to_failing(plan, seen.logins[name], danger.patronis)
        case dangers.SilentServers():
            return stored_logins.object_to_silent(seen.logins[name], danger.patronis)
        case dangers.Outage():
            return outages.object_to(stack, plan, danger)
        case dangers.VisibleLearner():
            return visible_learners.object_to(stack, plan, danger)
        case dangers.LastVoter():
            return reachability_problems.object_to(danger, seen.patroni[name].write_obstacle)


def _find_blocking(
    stack: StackPlan, plan: ClusterPlan, *, only_disconnects: bool = False
) -> list[Objection]:
    """Return the objections, each with only the scopes whose demotion is not accepted."""
    accepted = plan.cluster.settings.accept_demotion
    narrowed = (
        replace(each, scopes=judge.protected(each.scopes, accepted))
        for each in _find_objections(stack, plan, only_disconnects=only_disconnects)
    )
    return [each for each in narrowed if each.scopes]


def _describe_urgent_work(stack: StackPlan, plan: ClusterPlan) -> str:
    """Return the work that a deferred update would do; empty if the update is refused instead.

    A refusal is enough if the user can take the rest of the edit back. A restore or a cure cannot
    be divided, because it needs the steps of the serving voters.
    """
    steps = recovery.classify(stack, plan)
    if tokens.can_take_back(plan) or steps.is_cure or plan.restore:
        return ""
    renewed = stored_logins.renewed_clients(stack, plan)
    work = {
        "the repair or removal of": steps.undeferred,
        "a new certificate for": [*renewed, *(["the stack"] if steps.restores_login else [])],
    }
    return join_words([f"{what} {join_words(names)}" for what, names in work.items() if names])


def _ways_out(
    stack: StackPlan, plan: ClusterPlan, found: Sequence[Objection], first: Sequence[str] = ()
) -> Remedy:
    names = sorted({scope.name for each in found for scope in each.scopes})
    setting = setting_to_accept(names, plan.cluster.settings.accept_demotion)
    lines = [
        *dict.fromkeys(way for each in found for way in each.ways),
        *first,
        *_note_expiry(plan),
        *advise_on_other_clusters(stack, plan),
        Coded("accept-steps", "To accept the demotion, set {setting}", setting=setting),
    ]
    return by_hand(Action.DECIDE, join(_NEXT_LINE, lines))


def _note_expiry(plan: ClusterPlan) -> Iterator[str]:
    """Say how long the restarts for a renewed CA can wait. No edit has asked for them."""
    in_use = filter(None, map(certificates.first, plan.previous.pki.signers))
    if plan.pki.trust.renewed and (end := min((each.end for each in in_use), default=0)):
        yield Coded(
            "renewal-put-off",
            "The members restart for a renewed CA, and must do so before the present one expires"
            " at {date}",
            date=format_utc(end),
        )


def _advise_recovery_alone(stack: StackPlan, plan: ClusterPlan) -> Iterator[str]:
    """Name the edit that does the update's recovery, and nothing else."""
    steps = recovery.classify(stack, plan)
    undo = Manual(Action.UNDO_EDIT, "undo all other changes")
    if steps.is_cure or steps.restores_login:
        yield Remedy("To run the recovery first, {undo}, and run {up}", undo=undo, up=UP)
    elif steps.repaired and not plan.restore:
        yield Remedy(
            "To deal with {names} first, {edits}, {undo}, and run {up}",
            names=join_words(steps.repaired),
            edits=join(", ", (_repairing_edit(plan, name) for name in steps.repaired)),
            undo=undo,
            up=UP,
        )


def _repairing_edit(plan: ClusterPlan, name: str) -> str:
    member = plan.members.get(name)
    if member is None or member.instance.lost:
        return f"keep the removal of {name}"
    if member.rejoins or member.repairs or member.is_moving or member in plan.joining:
        return Text("keep your edit of the {host} of {name}", name=name)
    repair = Edit("etcd_repair", EditKind.RAISE, name)
    return Remedy("raise {repair} on the {host} of {name}", repair=repair, name=name)
