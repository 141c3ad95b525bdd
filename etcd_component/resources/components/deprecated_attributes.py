"""The attributes of `EtcdCluster` that only programs of release 0.1 use."""

import pulumi

from etcd_component.model import deprecated
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.resources.components.attributes import Always, Args_co, Attribute, MadeFrom
from etcd_component.resources.components.output_types import BundlesOutput, KeyPairOutput
from etcd_component.resources.steps.pki import Identity


class DeprecatedAttributes(MadeFrom[Args_co]):
    """A base class of `EtcdCluster`. Each attribute warns when it is read."""

    given: Always[BundlesOutput] = deprecated.attribute("given", "client_bundles")
    watcher: Attribute[Identity, KeyPairOutput] = deprecated.attribute(
        "watcher", "monitoring_client"
    )
    watched: Always[pulumi.Output[MonitoredCluster]] = deprecated.attribute("watched", "monitored")
