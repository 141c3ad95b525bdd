"""Pass Patroni's current keys from the stopped members to the seed of a restore.

The seed is the one member that restores the backup. It may lack the current keys, because it may
have fallen behind or be a new machine. The keys may hold passwords, so the program passes them over
SSH itself: the input and the output of a Command would be stored in the state.
"""

import asyncio
import json
from collections.abc import Sequence

import pulumi

from etcd_component.advice.text import Text
from etcd_component.model import Instance
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources.engine import ordering
from etcd_component.resources.messages import display
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.shared.io.parallel import for_each


def pass_to_seed(
    context: ClusterContext, seed: Instance, number: int, after: Sequence[pulumi.Resource]
) -> pulumi.Output[None]:
    """Pass the keys to the seed after `after`, and return an Output that resolves then.

    A failure is only a warning, because the cluster is already down and the seed omits the keys
    that it cannot confirm.
    """
    others = [each for each in context.cluster.present if each.name != seed.name]

    async def pass_on() -> None:
        if not others or not context.capabilities.changes_machines:
            return
        failed, owner = await ordering.find_unfinished(after).future(), await context.owner.future()
        if failed or not owner:
            return
        for fault in await asyncio.to_thread(transfer, others, seed, owner, number):
            display.warn(
                Text(
                    "cluster {cluster}: the restore goes on without comparing Patroni's keys on all"
                    " members ({fault})",
                    cluster=seed.cluster,
                    fault=fault,
                )
            )

    return pulumi.Output.from_input(pass_on())


def transfer(others: Sequence[Instance], seed: Instance, owner: str, number: int) -> list[str]:
    """Read the keys on the other members and send them to the seed. Return the errors."""
    faults: list[str] = []
    options = "--number", str(number)

    def read(instance: Instance) -> object:
        try:
            return (
                Agent.from_instance(instance, owner)
                .call("restore-read", *options)
                .document["reading"]
            )
        except CallError as error:
            faults.append(error.named)
            return None

    readings = [each for each in for_each(read, others) if each]
    try:
        Agent.from_instance(seed, owner).call(
            "restore-receive", *options, stdin=json.dumps(readings)
        )
    except CallError as error:
        faults.append(error.named)
    return faults
