"""Withhold a step's secret input until the listing of its login's sudo has answered.

The review has asked most machines, and refused those that record. This covers the others: a machine
that did not answer then, and a step that the review did not expect to run.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.model import Login
from etcd_component.remote_agent import sudo_probe
from etcd_component.remote_agent.command_line import command_line
from etcd_component.resources.engine import ordering, run
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.shared.io.printable import printable
from etcd_component.ssh.sudo.sudo_listing import Account, SudoSettings, account_of


@dataclass(slots=True)
class _RunState:
    cleared: set[Account] = field(default_factory=set)
    """The logins to whose sudo the review has found no objection."""
    asked: dict[Account, asyncio.Future[SudoSettings]] = field(default_factory=dict)


def remember(answers: Mapping[Account, SudoSettings]) -> None:
    """Keep the answers of a review, so that no step asks these machines again."""
    cleared = (account for account, each in answers.items() if not each.objection)
    run.current().state(_RunState).cleared.update(cleared)


def guard(
    login: Login,
    scripts: Scripts,
    stdin: pulumi.Input[str] | None,
    *,
    will_run: Callable[[], pulumi.Output[bool]],
    opts: pulumi.ResourceOptions,
    terms: Terms,
) -> tuple[Scripts, pulumi.Input[str] | None]:
    """Return a step's scripts and input; if sudo objects, a script that fails, and no input.

    The step fails and not the program, so that `--target` and `--continue-on-error` work as for a
    machine that is down. The state keeps no inputs of a failed step.
    """
    current = run.current()
    if not current.capabilities.changes_machines or not isinstance(stdin, pulumi.Output):
        return scripts, stdin
    state, account = current.state(_RunState), account_of(login)
    if (
        account in state.cleared
        or not login.sudo
        or (scripts.create is None and scripts.update is None)
    ):
        return scripts, stdin

    async def find_refusal(secret: pulumi.Output[str]) -> str:
        if not (await secret.is_secret() and await will_run().future()):
            return ""
        # Ask only when it is the step's turn, because the machine may be back by then.
        earlier: Any = await pulumi.Output.from_input(opts.depends_on or []).future()
        await ordering.find_unfinished(earlier or ()).future()
        if account not in state.asked:
            asking = asyncio.to_thread(sudo_probe.ask, login, sudo_probe.SHORT_SECONDS)
            state.asked[account] = asyncio.ensure_future(asking)
        objection = (await state.asked[account]).objection
        text = " ".join(render(f"{login.host} got no secret: " + objection, terms).split())
        return objection and command_line(["sh", "-c", 'echo "$0" >&2; exit 1', printable(text)])

    finding: Awaitable[str] = find_refusal(stdin)
    refusal: pulumi.Output[str] = pulumi.Output.from_input(finding)

    def or_refusal(script: pulumi.Input[str] | None) -> pulumi.Output[Any]:
        return pulumi.Output.all(refusal, script).apply(lambda known: known[0] or known[1])

    # Set `update` even if the step has none, because a step may ignore changes of `create`.
    create = None if scripts.create is None else or_refusal(scripts.create)
    guarded = replace(scripts, create=create, update=or_refusal(scripts.update))
    return guarded, pulumi.Output.all(refusal, stdin).apply(lambda it: "" if it[0] else it[1])
