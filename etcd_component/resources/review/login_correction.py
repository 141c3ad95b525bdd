"""Correct the etcd logins that Patroni has stored on the database servers.

This is the only phase of the review (the checks before an update) that changes servers. Patroni
works with an outdated password for as long as its auth token lasts. If the update invalidates that
token, as a restart of etcd does, Patroni cannot log in again and demotes its primary.
"""

from dataclasses import replace
from functools import partial

from etcd_component.observe.clients import stored_logins
from etcd_component.observe.nodes import last_sound_data
from etcd_component.plan.delivery.login_verdicts import trials_to_correct
from etcd_component.plan.patroni.rule import find_deferral
from etcd_component.plan.types import StackPlan
from etcd_component.resources.delivery import before_steps


def correct_logins(stack: StackPlan) -> StackPlan:
    """Deliver the recorded credentials where a login has failed, reload Patroni, and try again.

    Return the plan with the new results. A preview changes nothing.
    """
    if stack.run.is_preview:
        return stack
    views = {**stack.observed.logins}
    for plan in stack.clusters:
        if trials := trials_to_correct(stack, plan):
            seen = views[plan.cluster.name]
            visit = stored_logins.make_visitor(seen)
            look = partial(stored_logins.collect_reports, plan, seen, send=visit)
            views[plan.cluster.name] = before_steps.redeliver(plan, seen, trials, visit, look)
    return _defer_unsafe_steps(replace(stack, observed=replace(stack.observed, logins=views)))


def _defer_unsafe_steps(stack: StackPlan) -> StackPlan:
    """Defer the steps that are still unsafe for Patroni."""
    clusters = tuple(replace(plan, deferral=find_deferral(stack, plan)) for plan in stack.clusters)
    # An update that defers steps removes the leaving members itself, and ends before the usual
    # checks of deletions. Those checks inspect the data of the remaining members, so inspect it
    # now.
    shrinking = tuple(plan for plan in clusters if plan.deferral and plan.deferral.leaving)
    return replace(last_sound_data.observe(replace(stack, clusters=shrinking)), clusters=clusters)
