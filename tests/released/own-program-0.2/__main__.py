"""A Pulumi program that runs an etcd cluster."""

import os

import pulumi

from etcd_component import EtcdCluster, InvalidInventory, Review, load, read_state

INVENTORY = {
    "etcd": {
        "hosts": {
            "10.10.10.10": {"etcd_seq": 1},
            "10.10.10.11": {"etcd_seq": 2},
            "10.10.10.12": {"etcd_seq": 3},
        },
        "vars": {"etcd_cluster": "etcd", "etcd_safeguard": True},
    }
}

read_state()
try:
    review = Review(load({"inventory": INVENTORY}.get, os.environ))
except InvalidInventory as errors:
    raise pulumi.RunError(str(errors)) from None

(model,) = review.plan.clusters
cluster = EtcdCluster(model.name, model)
pulumi.export("endpoints", cluster.endpoints)
review.finish([cluster])
