"""The steps that upload the agent to a machine, and run it once to claim that machine.

The agent is our program on the machine. A claim is a file that names the machine's stack, so that
no other stack can change the machine.
"""

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.model import resource_names
from etcd_component.remote_agent import agent_file
from etcd_component.remote_agent.command_line import (
    DIRECTORY,
    login_script,
    start_script,
    with_option,
)
from etcd_component.resources.engine import ordering, run
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.messages import display
from etcd_component.resources.steps.commands import Machine
from etcd_component.ssh import DEFAULT_USER
from etcd_component.ssh.workstation import local_failures

_Options = Callable[[Sequence[pulumi.Resource]], pulumi.ResourceOptions]
_HIDDEN = pulumi.ResourceOptions(hide_diffs=["stdin"])


def claim(  # noqa: PLR0913 - all but two are named by the caller
    machine: Machine,
    name: str,
    *,
    scripts: Callable[[pulumi.Output[str]], Scripts],
    ready: pulumi.Output[Any],
    options: _Options,
    more: pulumi.ResourceOptions | None = None,
    generation: str = "",
    first_address: str = "",
    prelude: str = "",
) -> StepCommand:
    """Upload the agent, and run it to claim the machine for `name`.

    Args:
        machine: The machine to claim.
        name: The name of the instance or monitor.
        scripts: Makes the command lines from the agent's path, which is relative to the login's
            home.
        ready: Nothing runs before this Output is known.
        options: Makes a resource's options from the resources that it depends on.
        more: Further options, for the claim alone.
        generation: A change of this value runs all steps again.
        first_address: The address at which the machine was claimed, if it has moved since. Any
            other change of address means another machine, and the previous machine is uninstalled
            first.
        prelude: Lines of shell that run before the agent.

    Raises:
        pulumi.RunError: The agent cannot be packed.
    """
    program = Path(machine.program).name
    # The path includes the user and the address, because another user has another home and another
    # address is another machine. With OpenSSH, every step runs in root's home, so the user does not
    # matter.
    user = DEFAULT_USER if machine.login.uses_openssh else machine.login.user
    user = re.sub(r"[^A-Za-z0-9_.-]", "_", user)
    prefix, suffix = f"{DIRECTORY}/{program}-{name}-", f"-{machine.address}{generation}"
    agent, node = resource_names.of_step(name, "agent"), resource_names.of_step(name, "node")
    contact = resource_names.of_step(name, "login")
    again: pulumi.Output[bool] | None = None
    current_path, recorded_path = (
        f"{prefix}{user}{suffix}",
        machine.reruns.recorded_remote_path(agent),
    )
    more = pulumi.ResourceOptions.merge(_HIDDEN, more)
    ignored, script = more.ignore_changes or [], prelude + start_script(program)

    def is_unchanged(lines: Scripts) -> pulumi.Output[bool]:
        return machine.reruns.is_unchanged(node, lines, script, ignored)

    def lines_for(path: pulumi.Output[str]) -> Scripts:
        lines, terms = scripts(path), machine.terms
        return lines if terms is Terms.INVENTORY else _with_terms(lines, terms, is_unchanged(lines))

    keeps: pulumi.Input[bool] = recorded_path == current_path
    if not keeps and recorded_path.startswith(prefix) and recorded_path.endswith(suffix):
        # The agent was uploaded by another SSH user, whose home the current user cannot read. So
        # keep the recorded path if the claim need not run, and otherwise upload the agent again.
        recorded = lines_for(pulumi.Output.from_input(recorded_path))
        if machine.reruns.has_current_login(contact):
            # The command `switch-transport` recorded the current login without creating the upload
            # directory in its home. So if the path changes, force the step `login` to create it.
            keeps = ordering.without_dependencies(is_unchanged(recorded))
            again = keeps.apply(lambda kept: not kept)
        elif machine.reruns.recorded_login(node):
            keeps = ordering.without_dependencies(is_unchanged(recorded))
    path = pulumi.Output.from_input(keeps).apply(
        lambda kept: recorded_path if kept else current_path
    )
    login = machine.run(
        contact,
        create=ready.apply(lambda _: machine.first_contact_line()),
        # A new generation means a rejoin, a repair or a restore, after which the machine may lack
        # the upload directory. Append the generation, so that this step runs again.
        stdin=login_script(program) + (f"# {generation[1:]}\n" if generation else ""),
        keep_login=keeps,
        again=again,
        opts=pulumi.ResourceOptions.merge(options([]), _HIDDEN),
    )
    uploaded = login if machine.lost else machine.upload(agent, _pack(), path, options([login]))
    lines = lines_for(path)
    return machine.run(
        node,
        create=lines.create,
        update=lines.update,
        delete=lines.delete,
        stdin=script,
        machine=first_address or machine.address,
        opts=pulumi.ResourceOptions.merge(options([uploaded]), more),
    )


def _with_terms(lines: Scripts, terms: Terms, is_unchanged: pulumi.Output[bool]) -> Scripts:
    """Add --terms to the command lines of a claim, unless that alone would run it again.

    The option says whether the node's messages name inventory parameters or a program's arguments.
    A change from an inventory to arguments thus shows no diff, and the node gets the new option the
    next time that the claim runs.
    """

    def claiming(line: pulumi.Input[str] | None) -> pulumi.Output[str] | None:
        if line is None:
            return None
        return pulumi.Output.all(is_unchanged, line).apply(
            lambda known: known[1] if known[0] else with_option(known[1], "--terms", terms.value)
        )

    return Scripts(claiming(lines.create), claiming(lines.update), lines.delete)


def _pack() -> str:
    """Write the agent's file, and return its local path. Raises RunError."""
    try:
        path = agent_file.put() if run.current().capabilities.has_local_files else "agent"
    except OSError as error:
        directory = Path(agent_file.PATH).parent.absolute()
        place = directory if directory.exists() else directory.parent
        unwritable = local_failures.unwritable_error(place, error)
        raise display.run_error(f"the agent cannot be packed, because {unwritable}") from error
    # With an inline program of the Automation API, the engine may have another working directory,
    # so return an absolute path.
    return str(Path(path).absolute()) if run.is_inline() else path
