"""Asks the machines whether their sudo records our commands, before any secret is sent there."""

from collections.abc import Iterable
from dataclasses import replace

from etcd_component.plan.machines import sudo_logs
from etcd_component.plan.machines.sudo_logs import Recipient
from etcd_component.plan.types import StackPlan
from etcd_component.remote_agent import sudo_probe
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.sudo.sudo_listing import SudoSettings


def observe_servers(stack: StackPlan) -> StackPlan:
    """Ask the servers that have had no secret, so that the update can refuse them early."""
    if stack.configuration.unknown:
        return stack
    asked = [*sudo_logs.list_new_servers(stack)]
    if not stack.previous.instances:
        # The preview of a new stack does not wait for its machines, and `observe_nodes` answers for
        # the servers that are members too.
        of_nodes = {each.account for each in sudo_logs.list_nodes(stack)}
        asked = [] if stack.run.is_preview else [e for e in asked if e.account not in of_nodes]
    return ask(stack, asked)


def observe_nodes(stack: StackPlan, *, has_changes: bool) -> StackPlan:
    """Ask the machines of the members and of the monitor that are about to get secrets.

    The test of an upload has asked its machine already, and that includes each new machine of an
    update. A preview waits for a new machine only if the preview itself sends secrets there.
    """
    nodes, trials = [*sudo_logs.list_nodes(stack)], stack.observed.uploads
    known = {e.account: found for e in nodes if e.name in trials and (found := trials[e.name].sudo)}
    stack = replace(stack, observed=replace(stack.observed, sudo={**stack.observed.sudo, **known}))

    def gets_secrets(each: Recipient) -> bool:
        return each.prints_secrets or (not stack.run.is_preview if each.is_first else has_changes)

    return ask(stack, filter(gets_secrets, nodes))


def ask(stack: StackPlan, recipients: Iterable[Recipient]) -> StackPlan:
    """Return the plan with the sudo settings of these machines. No login is asked twice."""
    known = stack.observed.sudo
    wanted = {
        each.account: each
        for each in recipients
        if each.account not in known and sudo_probe.uses_sudo(each.node.login)
    }
    found = dict(zip(wanted, for_each(_ask, [*wanted.values()]), strict=True))
    return replace(stack, observed=replace(stack.observed, sudo={**known, **found}))


def _ask(recipient: Recipient) -> SudoSettings:
    login = recipient.node.login
    if not recipient.name:
        return sudo_probe.ask_server(login)
    seconds = sudo_probe.SECONDS if recipient.is_first else sudo_probe.SHORT_SECONDS
    return sudo_probe.ask(login, seconds)
