"""The Pulumi program: the etcd clusters and the monitor of a stack file in stacks/."""

import atexit
import gc

import pulumi

import etcd_component as etcd


def main() -> None:
    """Declare what the stack's settings describe, and export its endpoints and credentials."""
    stack = etcd.ReviewedStack()  # Reads the settings, and refuses an invalid or unsafe edit.

    clusters = [etcd.EtcdCluster(cluster.name, cluster) for cluster in stack.clusters]

    monitor = None
    if stack.monitor:
        monitor = etcd.Monitor("monitor", etcd.MonitorArgs(stack.monitor, clusters))

    outputs = stack.finish(clusters, monitor)
    for name, value in outputs.items():  # endpoints, ca_cert, root_password, ...
        pulumi.export(name, value)


# Nearly all objects live until the end, and searching them for garbage takes a tenth of a run.
gc.set_threshold(200_000)
atexit.register(gc.freeze)
try:
    main()
except pulumi.RunError as refusal:
    pulumi.error(str(refusal))
    raise SystemExit(32) from None  # With this code, Pulumi adds no error of its own.
