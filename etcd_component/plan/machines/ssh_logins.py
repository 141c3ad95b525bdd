"""Checks of SSH logins. A failed login stops a preview, unless that would delay a recovery."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.errors import mask_secret
from etcd_component.model.resource_names import MONITOR, monitor_on
from etcd_component.plan.types import StackPlan
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.diagnosis.failures import Kind
from etcd_component.text.words import join_words

_CERTAIN = frozenset({Kind.HOST_KEY, Kind.SUDO})
"""The kinds of failure at which the update's steps are certain to fail too.

The check tries logins with the system's `ssh`. The steps may use the SSH client of Pulumi's command
provider instead, which other failures need not affect.
"""
_CERTAIN_WITH_OPENSSH = _CERTAIN | {Kind.DENIED}


def check_failed(plan: StackPlan) -> Iterator[Message]:
    """Refuse a login that is certain to end the update, and warn of the other failed ones."""
    may_refuse = plan.run.needs_all_steps and not plan.run.has_prerequisites
    essential = _recovering_members(plan) if may_recover(plan) else {*plan.configuration.nodes}
    failures = plan.observed.refused_logins
    logins = {name: plan.configuration.nodes[name].login for name in failures}

    def is_certain(name: str) -> bool:
        certain = _CERTAIN_WITH_OPENSSH if logins[name].uses_openssh else _CERTAIN
        return name in essential and failures[name].kind in certain

    for shared in merge_failures(
        MachineFailure(n, logins[n].host, each) for n, each in failures.items()
    ):
        failed = failures[shared.names[0]]
        place, reason = shared.place, mask_secret(failed.problem)
        remedy = failed.remedy and failed.remedy + shared.likewise
        if may_refuse and any(map(is_certain, shared.names)):
            text = Coded("ssh-login-fails", "its steps would fail, because {reason}", reason=reason)
            yield Message.refusal(place, text, remedy)
        else:
            text = Coded(
                "ssh-login-may-fail",
                "its steps will fail unless this is fixed: {reason}",
                reason=reason,
            )
            yield Message.warning(place, text, remedy)


def warn_of_unanswered(plan: StackPlan) -> Iterator[Message]:
    """Warn once of the new machines that do not answer. The check for drift reports the others."""
    seen = plan.observed
    reported = {machine.name for machine, answer in seen.machines.items() if answer.problem}
    reported |= {name for port in seen.silent_ports for name in port.users}
    names = [
        each for each in seen.unanswered_logins if each not in reported and _is_new(plan, each)
    ]
    if names:
        text = Coded(
            "new-machines-silent",
            "no SSH answer from {names} ({why})",
            names=join_words(names),
            why=mask_secret(seen.unanswered_logins[names[0]]),
        )
        advice = "before the update, start each machine, or check its address and firewall"
        remedy = by_hand(Action.LOOK, advice)
        yield Message.warning("", text, remedy, afterwards="")


def _is_new(plan: StackPlan, name: str) -> bool:
    owner = monitor_on(plan.configuration.nodes[name].address) if name == MONITOR else name
    return plan.previous.available and not plan.previous.machine(owner).is_claimed


def may_recover(stack: StackPlan) -> bool:
    """Return whether the update may recover a cluster, and so must not wait for another machine."""
    return any(plan.may_recover for plan in stack.clusters)


def _recovering_members(stack: StackPlan) -> set[str]:
    return {
        each.name
        for plan in stack.clusters
        for each in plan.present
        if plan.restore or each.repairs or each.rejoins or each.is_moving
    }
