"""Uses of a cluster's attributes, with their types. `make lint` checks them, and a test runs them.

mypy reports a `type: ignore` that is not needed, so each marks a use that it must refuse.
"""

from collections.abc import Callable
from typing import assert_type

from pulumi import Output

from etcd_component import EtcdCluster


def accepted(cluster: EtcdCluster) -> dict[str, object]:
    """What works, however the cluster was declared."""
    return {
        "endpoint": assert_type(cluster.endpoints[0], Output[str]),
        "joined": cluster.endpoints.apply(",".join),
        "urls": cluster.client_urls.apply(lambda urls: urls.split(",")),
        "password": assert_type(cluster.passwords["pg"], Output[str]),
        "names": cluster.passwords.apply(sorted),
        "key": assert_type(cluster.client.key, Output[str]),
        "serial": assert_type(cluster.clients["pg"].serial, Output[str]),
        "user": cluster.client_bundles["pg"]["user"],
        "name": cluster.monitoring["name"],
        "ip": cluster.outputs["members"][0]["ip"],
    }


def refused(cluster: EtcdCluster) -> dict[str, Callable[[], object]]:
    """What fails at run time."""
    return {
        "items": lambda: cluster.passwords.items(),  # type: ignore[attr-defined]  # noqa: PLW0108
        "join": lambda: ",".join(cluster.endpoints),  # type: ignore[arg-type]
        "loop": lambda: [name.upper() for name in cluster.passwords],  # type: ignore[misc]
        "in": lambda: "pg" in cluster.clients,  # type: ignore[operator]
        "len": lambda: len(cluster.outputs["endpoints"]),  # type: ignore[arg-type]
        "split": lambda: cluster.client_urls.split(","),  # type: ignore[attr-defined]
        "resource": lambda: cluster.client.resource,  # type: ignore[attr-defined]
    }
