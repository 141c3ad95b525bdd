"""Users and roles are compared with the declared ones."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest

from etcd_component import model
from etcd_component.etcd_api.caller import Caller
from etcd_component.model import resource_types
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import access, desired
from etcd_component.status.results import Observation
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    exported,
    healthy,
    plain_certificates,
)

__all__ = ["plain_certificates"]


APP = model.Role(
    "app",
    (
        model.Permission("readwrite", "prefix", "/my app/"),
        model.Permission("read", "key", "/a"),
        model.Permission("write", "range", "/c", "/f"),
    ),
)
ANSWERS: dict[str, dict[str, Any]] = {
    "auth/user/list": {"users": ["root", "zoe"]},
    "auth/role/list": {"roles": ["app", "root"]},
    "auth/user/get": {"roles": ["app"]},
    "auth/role/get": {
        "perm": [
            {"key": "L2E="},
            {"permType": "WRITE", "key": "L2M=", "range_end": "L2Y="},
            {"permType": "READWRITE", "key": "L215IGFwcC8=", "range_end": "L215IGFwcDA="},
        ]
    },
}


def with_actual_access(observation: Observation, actual: access.UsersAndRoles) -> Observation:
    return dataclasses.replace(
        observation, status=dataclasses.replace(observation.status, access=actual)
    )


@pytest.fixture(scope="module")
def with_access() -> Observation:
    users = (model.User("zoe", ("app",)),)
    (desired_cluster,) = desired.read(exported(cluster(1, roles=(APP,), users=users)), "test")
    return with_actual_access(healthy(desired_cluster), access.fetch(lambda path, _: ANSWERS[path]))


def test_users_and_roles_are_compared_with_the_declared_ones(with_access: Observation) -> None:
    assert with_access.cluster.access == with_access.status.access
    actual = access.UsersAndRoles(
        {"zoe": frozenset({"other"}), "stranger": frozenset()}, {"by hand": frozenset()}
    )
    findings = analyze(with_actual_access(with_access, actual)).findings
    assert [
        (finding.message.partition(";")[0], finding.member, finding.note) for finding in findings
    ] == [
        ("role app is missing", "etcd-1", False),
        ("user zoe has other roles than declared: other", "etcd-1", False),
        ("not in the inventory: user stranger and role by hand", "", True),
    ]
    assert "etcd_unmanaged_access" in findings[-1].message
    pigstys = dataclasses.replace(
        with_access, cluster=dataclasses.replace(with_access.cluster, serves_pigsty=True)
    )
    assert "remove" not in analyze(with_actual_access(pigstys, actual)).findings[-1].message
    declared = with_access.cluster.access
    assert declared is not None
    (other,) = access.describe_differences(
        declared, access.UsersAndRoles(declared.users, {"app": frozenset()})
    )
    assert other == "role app has other permissions than declared"
    (gone,) = access.describe_differences(declared, access.UsersAndRoles({}, declared.roles))
    assert gone == "user zoe is missing"


def test_a_removed_user_that_etcd_has_again_is_named_with_its_deletion() -> None:
    state = exported(cluster(1))
    (component,) = (each for each in state["resources"] if each["type"] == resource_types.CLUSTER)
    component["outputs"]["removed_access"] = {"users": {"zoe": 5, "gone": 5}}
    (desired_cluster,) = desired.read(state, "test")
    actual = access.UsersAndRoles({"zoe": frozenset(), "stranger": frozenset()}, {})
    removed, other = analyze(with_actual_access(healthy(desired_cluster), actual)).findings
    assert removed.message.startswith("removed by this stack, but in etcd: user zoe;")
    assert removed.message.endswith("run `etcdctl user delete zoe`")
    assert other.message.startswith("not in the inventory: user stranger;")


def test_access_is_not_compared_before_an_update_has_created_it() -> None:
    state = exported(cluster(3))
    (component,) = (
        resource
        for resource in state["resources"]
        if resource["type"] == "etcd-component:index:Cluster"
    )
    component["outputs"] = {}
    (desired_cluster,) = desired.read(state, "test")
    assert desired_cluster.access is None
    strangers = access.UsersAndRoles({"stranger": frozenset()}, {})
    assert analyze(with_actual_access(healthy(desired_cluster), strangers)).findings == ()


def test_the_round_trips_do_not_grow_with_the_users() -> None:
    names, trips = [f"app-{number}" for number in range(50)], []

    class Counting(Caller):
        def __call__(self, method, body):
            trips.append(method)
            return {"users": ["root", *names], "roles": ["root", *names]}

        def call_pipelined(self, method, bodies):
            trips.append(method)
            return [{"roles": [*body.values()]} for body in bodies]

    found = access.fetch(Counting(None, "", 0))
    assert found.users == {name: {name} for name in names}
    assert [*found.roles] == names
    assert len(trips) == 4
