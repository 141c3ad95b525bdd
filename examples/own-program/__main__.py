"""A Pulumi program that runs an etcd cluster."""

import pulumi

from etcd_component import EtcdCluster, EtcdClusterArgs, NodeArgs

cluster = EtcdCluster(
    "etcd",
    EtcdClusterArgs(
        nodes=[
            NodeArgs(seq=1, address="10.10.10.10"),
            NodeArgs(seq=2, address="10.10.10.11"),
            NodeArgs(seq=3, address="10.10.10.12"),
        ],
        version="3.7.5",
        safeguard=True,
    ),
)
pulumi.export("endpoints", cluster.endpoints)
