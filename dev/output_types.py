"""Uses of a cluster's attributes, with their types. `make lint` checks them, and a test runs them.

mypy reports a `type: ignore` that is not needed, so each marks a use that it must refuse.
"""

from collections.abc import Callable
from typing import Any, assert_type

from pulumi import Output

from etcd_component import Cluster, EtcdCluster, EtcdClusterArgs

Uses = dict[str, Callable[[], object]]


def of_any_cluster(cluster: EtcdCluster) -> dict[str, object]:
    """What works however the cluster was made."""
    return {
        "endpoint": assert_type(cluster.endpoints[0], str | Output[str]),
        "joined": Output.from_input(cluster.endpoints).apply(",".join),
        "password": assert_type(cluster.passwords["pg"], Output[str]),
        "users": cluster.user_passwords.apply(sorted),
        "key": assert_type(cluster.client.key, Output[str]),
        "serial": assert_type(cluster.clients["pg"].serial, Output[str]),
        "certificate": assert_type(cluster.monitoring_client.certificate, Output[str]),
        "user": cluster.client_bundles["pg"]["user"],
        "ip": Output.from_input(cluster.outputs["members"][0])["ip"],
    }


def of_model(model: Cluster) -> dict[str, object]:
    """A model gives plain values, as in releases 0.1 and 0.2."""
    cluster = EtcdCluster(model.name, model)
    assert_type(cluster.endpoints, list[str])
    assert_type(cluster.outputs["client_urls"], str)
    return of_any_cluster(cluster) | {
        "name": assert_type(cluster.model.name, str),
        "urls": cluster.client_urls.split(","),
        "names": [*cluster.passwords.keys()],
        "resource": cluster.clients["pg"].resource.urn,
    }


def of_arguments(args: EtcdClusterArgs) -> dict[str, object]:
    """Arguments give Outputs, as in release 0.3."""
    cluster = EtcdCluster("etcd", args)
    assert_type(cluster.endpoints[0], Output[str])
    return of_any_cluster(cluster) | {
        "name": assert_type(cluster.model.apply(lambda model: model.name), Output[str]),
        "urls": cluster.client_urls.apply(lambda urls: urls.split(",")),
        "names": cluster.passwords.apply(lambda passwords: [*passwords]),
    }


def refused_of_arguments(args: dict[str, Any]) -> Uses:
    """What fails at run time."""
    cluster = EtcdCluster("etcd", args)
    either: EtcdCluster = cluster
    return {
        "items": lambda: cluster.passwords.items(),  # type: ignore[attr-defined]  # noqa: PLW0108
        "values": lambda: [*either.clients.values()],  # type: ignore[union-attr]
        "join": lambda: ",".join(cluster.endpoints),  # type: ignore[arg-type]
        "loop": lambda: [name.upper() for name in cluster.user_passwords],  # type: ignore[misc]
        "in": lambda: "pg" in cluster.clients,  # type: ignore[operator]
        "len": lambda: len(cluster.outputs["endpoints"]),  # type: ignore[arg-type]
        "split": lambda: cluster.client_urls.split(","),  # type: ignore[attr-defined]
        "resource": lambda: cluster.client.resource,  # type: ignore[attr-defined]
    }


def refused_of_model(model: Cluster) -> Uses:
    """What fails at run time."""
    cluster = EtcdCluster(model.name, model)
    either: EtcdCluster = cluster
    return {
        "apply": lambda: cluster.endpoints.apply(len),  # type: ignore[attr-defined]
        "either": lambda: either.passwords.apply(len),  # type: ignore[union-attr]
        "export": lambda: cluster.outputs["client_urls"].apply(len),  # type: ignore[attr-defined]
    }
