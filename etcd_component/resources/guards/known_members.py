"""The guard that removes or restarts a member only when Patroni is sure to know another member.

The wait is not a Command and changes no input. So it has no time limit, holds no lock on a node,
and leaves saved plans valid. The engine deletes nothing while the program waits, or after the
program is interrupted.
"""

import asyncio
from collections.abc import Sequence

import pulumi

from etcd_component.advice.message import Message, Rank
from etcd_component.plan.patroni.types import DepartureKind
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.engine import ordering, run
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import PatroniBaseline


def wait_before(
    plan: ClusterPlan,
    patroni: PatroniBaseline | None,
    change: DepartureKind,
    earlier: Sequence[pulumi.Resource] = (),
    member: str = "",
) -> pulumi.ResourceOptions:
    """Return options that delay a resource until Patroni knows another member.

    The wait, if one is needed, begins after `earlier`. With `member`, only its departure counts.
    """
    planned = (each for each in (patroni.departures if patroni else ()) if each.change is change)
    departures = [each for each in planned if not member or member in each.going]
    if patroni is None or not departures:
        return pulumi.ResourceOptions()
    unfinished, failed = ordering.find_unfinished(earlier), run.current().failed

    async def waited() -> Sequence[pulumi.Resource]:
        # Skip the wait only after a real failure. A new step that `--target` leaves out is
        # unfinished too, but the deletions still happen then.
        has_stopped = await unfinished.future() and failed
        if has_stopped:
            return []
        with sdk.as_run_error():
            wait = await asyncio.to_thread(patroni.required_wait, departures)
        if wait:
            await wait_with_progress(plan, wait)
        return []

    return pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(waited()))


async def wait_with_progress(plan: ClusterPlan, wait: Wait) -> None:
    """Announce a wait, and show its progress until it is over."""
    text = f"{plan.place}: {wait.text}.\n  " + wait.advice + "."
    # A wait removes the risk, so its message is minor. A wait of 0 seconds may leave Patroni with
    # no member that it knows, so its message is urgent.
    display.show(Message(text, rank=Rank.MINOR if wait.seconds else Rank.URGENT))
    for line, seconds in wait.intervals:
        display.progress(line)
        await asyncio.sleep(seconds)
