"""The Pulumi program: the etcd clusters and the monitor of a stack file in stacks/."""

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


etcd.run_as_main(main)
