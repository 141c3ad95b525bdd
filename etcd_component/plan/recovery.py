"""The one definition of a recovery, which no refusal for Patroni's sake may hold up.

A recovery does one of these:

- It repairs or removes a member that does not serve.
- It cures a cluster that takes no writes.
- It restores the stack's own login to etcd.
- It replaces an expired CA or certificate.
- It finishes or undoes a begun restore or destroy.

The definition applies to steps, and not to whole updates, so an ordinary edit beside a recovery
stays ordinary. A cure excuses only the steps that it needs: its own, and those of a half-done edit
from which it cannot be divided. Undoing the other edits therefore opens the cure.

The definition rests on what was observed. The order of resources must not, and so uses
`ClusterPlan.may_recover`, which needs only the edit.

The refusals that protect secrets and the state stop a recovery too, because a leak cannot be
undone. Each of them has a way out that needs no working cluster and restarts nothing.
"""

from dataclasses import dataclass

from etcd_component.advice import clients as table
from etcd_component.etcd_api.members import CORRUPT, NOSPACE
from etcd_component.plan.delivery import tokens
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import logins
from etcd_component.plan.pki.certificates import ends_within
from etcd_component.plan.types import ClusterPlan, MemberPlan, StackPlan, names_of
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading

_UNOBSERVED = PatroniView(ScopesReading())
_TAKE_ACCESS = table.MAY_DEMOTE - {table.ALL_ENDPOINTS, table.ADOPTION}
"""The edits that may cut Patroni off, and that are never part of a recovery."""


@dataclass(frozen=True, slots=True)
class ClassifiedSteps:
    """What an update does to a running cluster, divided into recovery and ordinary steps."""

    repaired: tuple[str, ...] = ()
    """The members that do not serve, and that the update starts, rejoins, moves or removes.

    Under the alarm CORRUPT, a member that rejoins counts even if it serves.
    """
    leaving_learners: tuple[str, ...] = ()
    """The learners that leave. That is no recovery, and takes nothing from Patroni either."""
    is_cure: bool = False
    """Whether the update brings back service or writes, and needs steps of serving voters for that.

    Such an update cannot defer those steps.
    """
    restores_login: bool = False
    """Whether the stack's own login or certificate fails, and the update replaces it."""
    stopping: tuple[str, ...] = ()
    """The serving voters that ordinary steps stop, move or remove."""
    changes_logins: bool = False
    """Whether an ordinary step changes a user, a role or a password, or takes access away."""

    @property
    def has_recovery(self) -> bool:
        """Whether any step is a recovery."""
        return bool(self.repaired or self.is_cure or self.restores_login)

    @property
    def undeferred(self) -> tuple[str, ...]:
        """The members that an update repairs or removes even if it defers its ordinary steps."""
        return tuple(sorted({*self.repaired, *self.leaving_learners}))

    @property
    def has_ordinary(self) -> bool:
        """Whether any step may only run if each running Patroni can still use etcd."""
        return bool(self.stopping or self.changes_logins)


def is_recovery(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update recovers the cluster, and has no ordinary step beside that."""
    steps = classify(stack, plan)
    return steps.has_recovery and not steps.has_ordinary


def waits_for_no_server(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update may recover the cluster, so that no client's server may stop it."""
    if _is_half_created(plan):
        return False
    # A preview that asks no member cannot tell, so it leaves the decision to its update.
    if plan.may_recover and plan.cluster.name not in stack.observed.patroni:
        return True
    return classify(stack, plan).has_recovery or _renews_expired(stack, plan)


def may_be_recovery(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update may recover the cluster, before its restarts are known."""
    cures = _cures_cluster(stack, plan) or _restores_login(plan, _view(stack, plan))
    is_urgent = cures or _renews_expired(stack, plan)
    return plan.may_recover or (is_urgent and not _is_half_created(plan))


def is_idle_component(stack: StackPlan) -> bool:
    """Return whether nothing is asked of these clusters, while one of another review may recover.

    Each component of a program has its own review, and a refusal in any of them ends the update.
    """
    others = stack.previous.clusters.keys() - {plan.cluster.name for plan in stack.clusters}
    if stack.run.whole_stack or not others:
        return False
    return not any(
        plan.operations or plan.joining or logins.edits_users(plan) for plan in stack.clusters
    )


def classify(stack: StackPlan, plan: ClusterPlan) -> ClassifiedSteps:
    """Divide the steps of an update by what was observed. Unobserved voters count as serving."""
    seen = _view(stack, plan)
    down = not_serving(stack, plan)
    stopping = {*tokens.stopping_voters(stack, plan, down)}
    if not seen.is_unread:
        # While the keys cannot be read, a repair may be what makes a running voter usable again.
        stopping.update(tokens.repaired_voters(stack, plan, down))
    rejoining = plan.rejoining if _may_have_alarm(seen, CORRUPT) else []
    # A rejoin is a repair, which can run ahead of the other steps, except for these.
    early = stopping & {*names_of(plan.moving), *replaced_members(stack)}
    is_cure = _cures_cluster(stack, plan) or bool(rejoining and early)
    if is_cure:
        excused = [each for each in plan.members.values() if _cure_stops(stack, plan, each)]
    else:
        excused = [each for each in rejoining if not (each.restarts or each.repeats_rollout)]
    return ClassifiedSteps(
        repaired=tuple(sorted({*tokens.repaired_members(stack, plan, down), *names_of(rejoining)})),
        leaving_learners=tuple(tokens.leaving_learners(stack, plan)),
        is_cure=is_cure,
        restores_login=_restores_login(plan, seen),
        stopping=tuple(sorted(stopping.difference(names_of(excused)))),
        changes_logins=_changes_logins(stack, plan, is_cure=is_cure),
    )


def recovers_cluster(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update recovers the whole cluster, whatever else it does.

    A restore that has not begun is such a recovery only if the cluster takes no writes. So is an
    update that gives up a restore and has another edit.
    """
    if is_certain(plan) or not plan.may_recover_cluster:
        return is_certain(plan)
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or seen.write_obstacle:
        return True
    return bool(plan.previous.restoring) if plan.restore else seen.is_unread


def only_recovers_cluster(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update only recovers the whole cluster, and so waits for no server."""
    return recovers_cluster(stack, plan) and not classify(stack, plan).has_ordinary


def is_certain(plan: ClusterPlan) -> bool:
    """Return whether the update recovers the whole cluster, whatever its members would answer.

    The nodes refuse the restore from a survivor while the cluster has a leader.
    """
    if plan.pki.expired_ca or plan.unfinished_destroy:
        return True
    if plan.restore:
        return bool(plan.restore.wanted.survivor or plan.previous.serving_restored_data)
    # A restore may have failed before it stopped any member, so that the cluster still serves.
    return bool(plan.abandoned_restore) and not (
        plan.restarting or plan.moving or plan.leaving or logins.edits_users(plan)
    )


def ends_alarm(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update may clear an alarm that stops writes.

    If the alarms could not be read, any alarm is assumed.
    """
    seen = _view(stack, plan)
    return _ends_nospace(seen) or bool(plan.rejoining and _may_have_alarm(seen, CORRUPT))


def not_serving(stack: StackPlan, plan: ClusterPlan) -> frozenset[str]:
    """Return the voters whose stop takes nothing away from Patroni.

    Without a quorum, a running voter still counts as serving, because it does serve again by the
    time of a rolling restart. A move comes first, and may be what brings the quorum back.
    """
    seen = _view(stack, plan)
    if Operation.CREATE in plan.previous.under_way and seen.is_unread:
        return frozenset(plan.members)
    moving = names_of(plan.moving) if seen.lacks_quorum else ()
    return frozenset({*seen.down, *moving, *stack.observed.stopped_in_adoption})


def is_access_edit(plan: ClusterPlan, *, except_root: bool = False) -> bool:
    """Return whether an edit that no earlier update has begun may take Patroni's access away."""
    needs = {each.need for each in plan.client_needs} & _TAKE_ACCESS
    if except_root:
        needs.discard(table.ROOT_PASSWORD)
    # A destroy has deleted the records with which an edit could be told from its own undoing.
    return bool(needs) and not (plan.unfinished_destroy or logins.finishes_edit(plan))


def _cures_cluster(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update brings back service or writes, whichever members it restarts."""
    return recovers_cluster(stack, plan) or _ends_nospace(_view(stack, plan))


def _ends_nospace(seen: PatroniView) -> bool:
    return seen.raises_quota and _may_have_alarm(seen, NOSPACE)


def _may_have_alarm(seen: PatroniView, kind: str) -> bool:
    return seen.alarms is None or kind in seen.alarms


def _cure_stops(stack: StackPlan, plan: ClusterPlan, member: MemberPlan) -> bool:
    """Return whether a cure stops a member as it would even without the update's new edits.

    A restart loads all new files at once. So a setting or a version adds no step for a member that
    the cure restarts anyway.
    """
    seen = _view(stack, plan)
    if member.name in replaced_members(stack):
        return False
    if member.move and member.move.begins:
        # A half-done move may need a correction. And if no member was reached, the new address may
        # be the only way to this one.
        former = plan.previous.instance(member.name).move
        is_unreached = seen.is_unread and recovers_cluster(stack, plan)
        return former.count != former.announced or is_unreached
    restarts_all = plan.restore or plan.pki.expired_ca or plan.unfinished_destroy
    url = member.instance.client_url
    former_url = plan.previous.instance(member.name).client_url or url
    has_new_endpoint = former_url != url and tokens.can_take_back(plan)
    gets_quota = member.raises_quota and _ends_nospace(seen) and not has_new_endpoint
    is_half_done = member.repeats_rollout or member.is_moving
    is_edited = member.starts_early or (member.restarts and tokens.can_take_back(plan))
    return bool(restarts_all or gets_quota or is_half_done or not is_edited)


def _is_half_created(plan: ClusterPlan) -> bool:
    """Return whether the first update has failed. No client waits for such a cluster yet."""
    return Operation.CREATE in plan.previous.under_way and not plan.may_recover_cluster


def _renews_expired(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the stack's own certificate or a member's has expired, and is replaced."""
    issued, before = plan.pki.certificates, plan.previous.pki.certificates
    return any(
        each.reissue and each.name in before and ends_within(before[each.name].end, 0, stack.now)
        for each in (issued.admin, *issued.members.values())
    )


def _changes_logins(stack: StackPlan, plan: ClusterPlan, *, is_cure: bool) -> bool:
    if not stack.run.may_update(plan.cluster.name):
        return False
    seen = _view(stack, plan)
    is_edit = is_access_edit(plan, except_root=seen.has_new_root_password)
    # These steps write the users anyway, so only an edit that takes access away adds a risk.
    writes_users = (is_cure and plan.restore) or plan.unfinished_destroy
    if writes_users or seen.has_new_root_password or Operation.CREATE in plan.previous.under_way:
        return is_edit
    changes = tokens.begins_user_change if is_cure else tokens.changes_users
    return is_edit or changes(stack, plan)


def _restores_login(plan: ClusterPlan, seen: PatroniView) -> bool:
    # Each update renews the certificates that have expired, or that an interrupted one left behind.
    return seen.has_new_root_password or (seen.lacks_certificate and not plan.pki.expired_ca)


def _view(stack: StackPlan, plan: ClusterPlan) -> PatroniView:
    return stack.observed.patroni.get(plan.cluster.name, _UNOBSERVED)
