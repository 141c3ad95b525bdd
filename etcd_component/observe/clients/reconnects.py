"""The test, after an update's steps, of whether Patroni can reconnect when its connections end."""

from dataclasses import replace

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.observe.clients import patroni, stored_logins
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, tokens
from etcd_component.plan.patroni import rule
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of

_OTHER_WORK = Remedy("this update has other work on the members. Run {up} again", up=UP)


def find_objection(stack: StackPlan, plan: ClusterPlan, restarts: bool) -> str:
    """Return why the members may not close their connections, or with `restarts` not restart.

    The result is empty if they may, and otherwise includes the ways out.
    """
    if restarts and (plan.may_recover or plan.joining or plan.leaving):
        # The rule would excuse the restarts as a recovery, or judge them by the former members.
        return _OTHER_WORK
    if not (restarts or login_verdicts.prefixes(plan)):
        return ""
    was_pending = plan.previous.access.disconnects.pending
    if was_pending and recovery.recovers_cluster(stack, plan) and not plan.restore:
        # Such a recovery tries no login. Only after a restore has Patroni reconnected anyway.
        return _OTHER_WORK
    if restarts or not _has_required_logins(stack, plan):
        stack = _try_logins(stack, plan)
    return rule.object_to_disconnect(stack, plan, restarts=restarts)


def _has_required_logins(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the review has tried Patroni's logins, and would have refused a faulty one."""
    steps = recovery.classify(stack, plan)
    is_tried = tokens.may_end(stack, plan, recovery.not_serving(stack, plan))
    return is_tried and steps.has_ordinary and not steps.is_cure


def _try_logins(stack: StackPlan, plan: ClusterPlan) -> StackPlan:
    """Observe Patroni's keys and logins again, as if all members were to restart."""
    seen = replace(stack.observed, restart_pending=names_of(plan.present), patroni={})
    stack = replace(stack, clusters=(plan,), observed=seen)
    stack = replace(stack, observed=replace(seen, patroni=patroni.observe(stack)))
    # The delivery is over, so nothing will correct a faulty login. No cure needs the disconnect.
    logins = {
        name: replace(view, is_corrected=True, is_cure=False)
        for name, view in stored_logins.observe(stack).items()
    }
    return replace(stack, observed=replace(stack.observed, logins=logins))
