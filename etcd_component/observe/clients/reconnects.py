"""The test, after an update's steps, of whether Patroni keeps etcd when its connections end."""

from dataclasses import replace

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.observe.clients import patroni, stored_logins
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, tokens
from etcd_component.plan.patroni import rule
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of


def find_objection(stack: StackPlan, plan: ClusterPlan, restarts: bool) -> str:
    """Return why the members may not close their connections, or with `restarts` not restart.

    The result is empty if they may, and otherwise includes the ways out.
    """
    if restarts and (plan.may_recover or plan.joining or plan.leaving):
        # The rule would excuse the restarts as a recovery, or judge them by the former members.
        return Remedy("this update has other work on the members. Run {up} again", up=UP)
    # A Patroni needs only its files to reconnect. The review has tried them if a token may end.
    is_tried = tokens.may_end(stack, plan, recovery.not_serving(stack, plan))
    if not restarts and (is_tried or not login_verdicts.prefixes(plan)):
        return ""
    seen = replace(stack.observed, restart_pending=names_of(plan.present), patroni={})
    stack = replace(stack, clusters=(plan,), observed=seen)
    stack = replace(stack, observed=replace(seen, patroni=patroni.observe(stack)))
    stack = replace(stack, observed=replace(stack.observed, logins=stored_logins.observe(stack)))
    return rule.object_to_disconnect(stack, plan, restarts=restarts)
