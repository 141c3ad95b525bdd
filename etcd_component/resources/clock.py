"""The time on the machine that runs Pulumi, as an output: a saved plan leaves it open."""

import time

import pulumi
from pulumi_command import local

from etcd_component.model import Cluster, Instance, resource_types
from etcd_component.plan import restore
from etcd_component.resources import ordering
from etcd_component.state import failed_bootstrap, machines
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.record import applied_to, cluster_record


def read(
    previous: LastUpdate, cluster: Cluster, opts: pulumi.ResourceOptions
) -> tuple[pulumi.Resource, pulumi.Output[int]]:
    """A Command, and its seconds since 1970 for a bootstrap, a new node's preflight or a restore.

    Each attempt at one of those, or at taking back a destroy, reads the clock again. No other
    update may use the result.
    """
    is_needed = (
        not cluster_record(previous, cluster.name).has_founders
        or failed_bootstrap.founders_changed(previous, cluster)
        or any(is_new_node(previous, instance) for instance in cluster.instances)
        or restore.pending(previous, cluster) is not None
        or previous.is_partly_destroyed(cluster.name)
    )
    name = f"{cluster.name}-clock"
    recorded = previous.outputs.get((resource_types.LOCAL_COMMAND, name), {})
    # A Command runs again when an input changes.
    count = int(recorded.get("environment", {}).get("READING", 0)) + is_needed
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
        return int(time.time() if printed == recorded.get("stdout") else printed)

    # A transform may make the output secret, and with it what the next update must read.
    return command, ordering.awaited(pulumi.Output.unsecret(command.stdout.apply(seconds)))


def is_new_node(previous: LastUpdate, instance: Instance) -> bool:
    """Whether no update has claimed the machine at the instance's address."""
    claim = applied_to(previous, instance).claim
    is_claimed = claim is not None and claim.first_address == instance.node.address
    is_known = is_claimed or machines.has_moved(previous, instance)
    return not instance.lost and not is_known
