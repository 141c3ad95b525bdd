"""The local clock as an Output, so that a saved plan does not fix the time."""

import time

import pulumi
from pulumi_command import local

from etcd_component.model import resource_names
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine import ordering, rerun_triggers


def read(
    plan: ClusterPlan, opts: pulumi.ResourceOptions
) -> tuple[pulumi.Resource, pulumi.Output[int]]:
    """Register a Command that reads the clock, and return it with the seconds since 1970.

    The Command runs again only if `plan.reads_clock`. Otherwise the returned time is not reliable.
    """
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
            return 0  # Mocks run nothing. The agent treats 0 as an unknown time.
        # `--target` may skip the Command. Use the current time then, because an old time would make
        # revisions go backwards.
        return int(time.time() if printed == printed_before else printed)

    # Remove the secret flag, which a program's transform may have set on the output. The flag would
    # spread to values that the next update must read from the state.
    return command, ordering.without_dependencies(
        pulumi.Output.unsecret(command.stdout.apply(seconds))
    )
