"""The steps that undo an unfinished destroy.

A destroy deletes the Commands that make a member leave and that guard its node long before it
uninstalls anything. If it fails in between, the members keep serving, but deleting a node's
resource would then erase its member. The steps here substitute for the deleted Commands.
"""

from collections.abc import Sequence
from functools import partial

import pulumi

from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.advice.text import Text, render
from etcd_component.model import resource_names
from etcd_component.remote_agent.command_line import if_claimed_script
from etcd_component.render import NODE_PROGRAM
from etcd_component.resources.engine import ordering
from etcd_component.resources.messages import display
from etcd_component.resources.steps.commands import Machine
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance.steps import Steps


def guard_again(steps: Steps) -> list[pulumi.Resource]:
    """Register a step that makes a node refuse its uninstall again, if that is needed.

    Return the steps that the node's resource must wait for. The regular step `guard` depends on the
    node's resource, so it would come too late if that resource is replaced. This step stays in the
    state afterwards, and runs again only after another unfinished destroy.
    """
    if not steps.member.node.needs_guard_first:
        steps.freeze("reguard")
        return []
    options = ["--safeguard"] if steps.is_protected else []
    command = steps.machine.run(
        steps.name("reguard"),
        create=steps.subject.apply(
            lambda subject: steps.machine.first_contact_line("guard", *subject, options=options)
        ),
        # Append the time as a shell comment, so that the input changes and the step runs again.
        stdin=pulumi.Output.format("{}# {}\n", if_claimed_script(), steps.context.now),
        opts=steps.depending_on([], hide_diffs=["stdin"]),
    )
    return [command]


def leave(
    context: ClusterContext, after: Sequence[pulumi.Resource], opts: pulumi.ResourceOptions
) -> list[pulumi.Resource]:
    """Remove the undeclared members, one at a time, once all in `after` are done.

    Raises RunError if the state has no readable login for one of them.
    """
    plan, cluster = context.plan, context.cluster
    done: list[pulumi.Resource] = []
    for member in plan.undeclared:
        name, node = member.name, member.node
        if node is None:
            raise display.run_error(render(_unknown_login_message(name), cluster.terms))
        machine = Machine(
            node, NODE_PROGRAM, lost=False, terms=cluster.terms, format_record=context.format_record
        )
        command = machine.run(
            resource_names.of_step(name, "leave"),
            create=context.owner.apply(partial(_leave_line, machine, cluster.name, name)),
            stdin=context.root.logins,
            opts=ordering.after([*after, *done], opts),
        )
        done.append(command)
    return done


def _leave_line(machine: Machine, cluster: str, name: str, owner: str) -> str:
    return machine.agent_line("leave", ("--cluster", cluster, "--name", name, "--owner", owner))


def _unknown_login_message(name: str) -> Text:
    return Text(
        "{name} cannot leave after an unfinished destroy, because its login in the state cannot"
        " be decrypted. Fix: {fix}",
        name=name,
        fix=Remedy(
            "{restore}, run {up}, and then remove it again",
            restore=Manual(Action.UNDO_EDIT, f"declare {name} again", name),
            up=UP,
        ),
    )
