"""The time on the machine that runs Pulumi, as an output: a saved plan leaves it open."""

import time

import pulumi
from pulumi_command import local

from etcd_component.model import Cluster, Instance, resource_names
from etcd_component.plan import failed_bootstrap, restore
from etcd_component.resources import ordering, steering
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord


def read(
    previous: ClusterRecord, cluster: Cluster, opts: pulumi.ResourceOptions
) -> tuple[pulumi.Resource, pulumi.Output[int]]:
    """A Command, and its seconds since 1970 for a bootstrap, a new node's preflight or a restore.

    Each attempt at one of those, or at taking back a destroy, reads the clock again. No other
    update may use the result.
    """
    is_needed = (
        previous.founders is None
        or failed_bootstrap.founders_changed(previous, cluster)
        or any(is_new_node(previous, instance) for instance in cluster.instances)
        or restore.pending(previous, cluster) is not None
        or Operation.DESTROY in previous.under_way
    )
    name = resource_names.clock(cluster.name)
    count, printed_before = steering.clock_reading(name, again=is_needed)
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


def is_new_node(previous: ClusterRecord, instance: Instance) -> bool:
    """Whether no update has claimed the machine at the instance's address."""
    claim = previous.of(instance.name).claim
    is_claimed = claim is not None and claim.first_address == instance.node.address
    is_known = is_claimed or previous.has_moved(instance)
    return not instance.lost and not is_known
