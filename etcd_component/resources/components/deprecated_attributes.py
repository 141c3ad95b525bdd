"""The attributes and outputs of `EtcdCluster` that only programs of release 0.1 use."""

from typing import Any, cast

import pulumi

from etcd_component.model import deprecated
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.resources.components.attributes import Always, Args_co, Attribute, MadeFrom
from etcd_component.resources.components.output_types import BundlesOutput, KeyPairOutput
from etcd_component.resources.steps.pki import Identity
from etcd_component.state.records.cluster import ClusterRecord


class DeprecatedAttributes(MadeFrom[Args_co]):
    """A base class of `EtcdCluster`. Each attribute warns when it is read."""

    given: Always[BundlesOutput] = deprecated.attribute("given", "client_bundles")
    watcher: Attribute[Identity, KeyPairOutput] = deprecated.attribute(
        "watcher", "monitoring_client"
    )
    watched: Always[pulumi.Output[MonitoredCluster]] = deprecated.attribute("watched", "monitored")
    _is_former_call = False
    """Whether the program called `EtcdCluster(model)`. `deprecated.cluster_call` sets it."""

    @property
    def etcdctl_env(self) -> pulumi.Output[str]:
        """Shell text that sets the variables of etcdctl. Use `etcd-cluster etcdctl` instead."""
        return cast("pulumi.Output[str]", deprecated.etcdctl_env(self._read("outputs"), warns=True))

    def _with_deprecated(self, outputs: dict[str, Any], previous: ClusterRecord) -> dict[str, Any]:
        """Add the outputs of release 0.1 if the stack or the program dates from that release."""
        if previous.has_former_outputs or self._is_former_call:
            return deprecated.outputs(outputs, {name: bundle.rules(name) for name in bundle.RULES})
        return outputs
