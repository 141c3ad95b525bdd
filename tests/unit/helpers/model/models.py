"""Builds and edits models of clusters."""

import dataclasses
from dataclasses import replace
from typing import Any

from etcd_component.model import Cluster, Instance, Login, Node
from tests.unit.helpers.program.recording import cluster, node

THREE = {1: 10, 2: 11, 3: 12}


def with_all(model: Cluster, **changes: Any) -> Cluster:
    """The cluster with these changes to all of its instances."""
    instances = tuple(dataclasses.replace(instance, **changes) for instance in model.instances)
    return dataclasses.replace(model, instances=instances)


def with_instance(model: Cluster, seq: int, **changes: Any) -> Cluster:
    """The cluster with these changes to one instance."""
    instances = tuple(
        dataclasses.replace(instance, **changes) if instance.seq == seq else instance
        for instance in model.instances
    )
    return dataclasses.replace(model, instances=instances)


def cluster_at(name: str, members: dict[int, int], **settings: Any) -> Cluster:
    """A cluster of instances; `members` maps each number to the last part of 10.10.10.N."""
    instances = tuple(
        Instance(name, seq, node(f"10.10.10.{host}")) for seq, host in sorted(members.items())
    )
    return dataclasses.replace(cluster(1, name, **settings), instances=instances)


def etcd(members: dict[int, int], **settings: Any) -> Cluster:
    return cluster_at("etcd", members, **settings)


def instance_at(address: str) -> Instance:
    login = Login(address, 22, "root", False, None, None, True, None)
    return Instance("etcd", 1, Node(address, login))


def setting(**values):
    return lambda model: replace(model, settings=replace(model.settings, **values))


def host(seq, **values):
    def edit(model):
        instances = (
            replace(each, **values) if each.seq == seq else each for each in model.instances
        )
        return replace(model, instances=tuple(instances))

    return edit


def grow(model):
    seq = max(each.seq for each in model.instances) + 2
    new = Instance("etcd", seq, node(f"10.10.10.{seq + 9}"))
    return replace(model, instances=(*model.instances, new))


def shrink(model):
    return replace(model, instances=tuple(each for each in model.instances if each.seq != 3))
