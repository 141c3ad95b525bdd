"""The guard that places a hold on a member before a step could invalidate a client's credentials.

A hold tells the member to keep a client's former login and certificates valid during a rotation.

The guard is not a Command and changes no input, so saved plans stay valid. It connects only to a
machine on which such a step is about to run, so a machine that is down fails no update that would
otherwise succeed.
"""

import asyncio
import json
from collections.abc import Sequence
from dataclasses import asdict

import pulumi

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, render
from etcd_component.model import Login
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources import sdk
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.resources.messages import display
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.shared.access.hold import Hold


def place_before(
    steps: Steps,
    name: str,
    create: pulumi.Input[str],
    stdin: pulumi.Input[str],
    *,
    after: pulumi.Resource,
    takes_away: bool,
    even_if_idle: bool = False,
) -> pulumi.ResourceOptions:
    """Return options that make the Command `name` wait until the hold is placed.

    `after` is the step that brings the agent up to date. `takes_away` says that the Command would
    invalidate held credentials. A failure to place the hold then fails the program, so that the
    engine neither runs the Command nor deletes anything. With `even_if_idle`, the hold is placed
    even if the Command will not run.
    """
    hold, model = steps.plan.delivery.hold, steps.model
    if not hold or model.lost or model.is_absent or not steps.context.capabilities.changes_machines:
        return pulumi.ResourceOptions()
    will_run = steps.machine.reruns.will_run(name, Scripts(create), stdin, ())

    async def placed() -> Sequence[pulumi.Resource]:
        if failed := await ordering.find_unfinished([after]).future():
            return failed
        # Wait for the CA bundle. Until it is known, `Pki` cannot register its outputs, which also
        # record the credential rotations in the state.
        await steps.context.pki.bundle.future()
        line = await steps.command("hold").future()
        if line and (even_if_idle or await will_run.future()):
            fault = await asyncio.to_thread(_place, model.node.login, line, hold)
            if fault and takes_away:
                raise _error(steps, fault)
        return []

    return pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(placed()))


def _place(login: Login, line: str, hold: Hold) -> str:
    """Place the hold, and return the reason for a failure, or "" on success.

    The installed agent runs the command. An agent of an earlier release, which would ignore the
    hold, therefore fails here.
    """
    try:
        Agent(login).call_installed("hold", line, json.dumps(asdict(hold)))
    except CallError as error:
        return error.reason
    return ""


def _error(steps: Steps, fault: str) -> Exception:
    sdk.show_errors_once()
    message = Text(
        "{name}: the update stops here, because this member could not be told to keep the former"
        " login and certificates of {clients} valid ({fault}). Fix: {fix}",
        name=steps.model.name,
        clients=", ".join(each.client for each in steps.plan.delivery.rotations.unfinished),
        fault=fault,
        fix=Remedy("correct that, and run {up} for the whole stack", up=UP),
    )
    return display.run_error(render(message, steps.cluster.terms))
