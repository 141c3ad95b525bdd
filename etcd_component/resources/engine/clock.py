"""The local clock as an output, so that a saved plan leaves the time open."""

import time

import pulumi
from pulumi_command import local

from etcd_component.model import resource_names
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import ordering, rerun_triggers


def read(
    plan: ClusterPlan, opts: pulumi.ResourceOptions
) -> tuple[pulumi.Resource, pulumi.Output[int]]:
    """Return a Command and its seconds since 1970, which are outdated unless `plan.reads_clock`."""
    name = resource_names.clock(plan.cluster.name)
    count, printed_before = rerun_triggers.clock_reading(name, again=plan.reads_clock)
    command = local.Command(
        name,
        create="date +%s",
        environment={"READING": str(count)},
        logging=local.Logging.STDERR,
        opts=opts,
    )

    def seconds(printed: str | None) -> int:
        if not (printed and printed.strip().isdecimal()):
            return 0  # Mocks run nothing. The agent takes 0 for an unknown time.
        # `--target` may skip the Command, and an old time would make revisions go back.
        return int(time.time() if printed == printed_before else printed)

    # A transform may make the output secret, and with it what the next update must read.
    return command, ordering.awaited(pulumi.Output.unsecret(command.stdout.apply(seconds)))
