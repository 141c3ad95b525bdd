"""Finds the deletions that would fail because the SSH login in the state is outdated."""

from collections.abc import Mapping, Sequence

from etcd_component.model import Login
from etcd_component.observe.connections import logins
from etcd_component.plan.members import deletions
from etcd_component.plan.observations import OutdatedLogin
from etcd_component.plan.types import StackPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.sudo import sudo_password


def find_for_deletions(plan: StackPlan) -> list[OutdatedLogin]:
    """Return the outdated logins among the Commands that Pulumi is about to delete.

    A machine that is off does not count: it may be back when Pulumi connects.
    """
    deleted = deletions.find_pending(plan)
    needed = {
        login: [each.name for each in deleted if each.login == login]
        for login in sudo_password.distinct_logins(each.login for each in deleted)
    }
    return _find_outdated(plan, needed)


def find_for_leaving_members(stack: StackPlan) -> list[OutdatedLogin]:
    """Return the outdated logins of members that leave while an unfinished destroy is undone."""
    leaving = (
        each for plan in stack.clusters if plan.unfinished_destroy for each in plan.undeclared
    )
    needed: dict[Login, list[str]] = {}
    for each in leaving:
        if each.node:
            needed.setdefault(each.node.login, []).append(each.name)
    return _find_outdated(stack, needed)


def _find_outdated(plan: StackPlan, needed: Mapping[Login, Sequence[str]]) -> list[OutdatedLogin]:
    today = [node.login for node in plan.configuration.nodes.values()]
    reasons = for_each(
        lambda login: logins.explain_outdated(login, today, plan.previous.logins), needed
    )
    return [
        OutdatedLogin(login, tuple(sorted(names)), reason)
        for (login, names), reason in zip(needed.items(), reasons, strict=True)
        if reason
    ]
