"""Inventories like Pigsty's samples (its conf/*.yml) are read unchanged."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from etcd_component import inventory
from etcd_component.model.errors import ConfigurationError

SAMPLES = Path(__file__).parent / "data" / "pigsty"
WITHOUT_ETCD = "infra.yml"
PASSWORD = "Pigsty's published default"
RETIRED = "etcd_clean is ignored"

ONE = ["10.10.10.10"]
THREE = ["10.10.10.10", "10.10.10.11", "10.10.10.12"]

EXPECTED: dict[str, tuple[list[str], list[str]]] = {
    "meta.yml": (ONE, [PASSWORD]),
    "rich.yml": (ONE, []),
    "full.yml": (ONE, [PASSWORD]),
    "trio.yml": (THREE, []),
    "safe.yml": (THREE, [RETIRED]),
    "slim.yml": (ONE, []),
    "build.yml": (["10.10.10.9"], [RETIRED]),
    "demo.yml": (ONE, []),
    "simu.yml": (["10.10.10.21", "10.10.10.22", "10.10.10.23"], []),
    "wool.yml": (ONE, [PASSWORD]),
}
"""The members' addresses, and a part of each expected warning."""


def test_every_sample_is_tested() -> None:
    assert {file.name for file in SAMPLES.iterdir()} == {*EXPECTED, WITHOUT_ETCD}


@pytest.mark.parametrize("name", EXPECTED)
def test_a_sample_is_read_unchanged(read: Callable[..., Any], name: str) -> None:
    members, parts = EXPECTED[name]
    (cluster,), warnings = read(inventory.read_file(SAMPLES / name), source=name)
    assert cluster.name == "etcd"
    assert [instance.node.address for instance in cluster.instances] == members
    assert [instance.seq for instance in cluster.instances] == list(range(1, len(members) + 1))
    assert len(warnings) == len(parts)
    assert all(part in warning for part, warning in zip(parts, warnings, strict=True))


def test_ansible_host_of_another_group_is_used(read: Callable[..., Any]) -> None:
    (cluster,), _ = read(inventory.read_file(SAMPLES / "build.yml"))
    assert cluster.instances[0].node.login.host == "el9"


def test_a_sample_without_etcd_is_refused(errors: Callable[..., Any]) -> None:
    (error,) = errors(inventory.read_file(SAMPLES / WITHOUT_ETCD), source=WITHOUT_ETCD)
    assert error.problem == "no host has an etcd_seq, so there is no cluster"


# --- etcd variables of a host in another group


def _inventory(**more: Any) -> dict[str, Any]:
    variables = {"etcd_seq": 1, "etcd_cluster": "events", "etcd_port": 12379, **more}
    return {"nodes": {"hosts": {"a": variables, "b": {}}}, "events": {"hosts": {"a": {}}}}


def test_a_host_can_have_its_etcd_variables_in_another_group(
    read: Callable[..., Any],
) -> None:
    (cluster,), _ = read(_inventory())
    (instance,) = cluster.instances
    assert (instance.name, instance.client_port) == ("events-1", 12379)


@pytest.mark.parametrize(
    ("group", "problem"),
    [
        ({"hosts": {"a": {"etcd_seq": 2}}}, "has another value"),
        ({"hosts": {"a": {}}, "vars": {"etcd_cluster": "other"}}, "has another value"),
        ({"hosts": {"b": {}}}, "is set for one host, but applies to the whole cluster"),
        ({"hosts": {"a": {}, "b": {}}}, "etcd_seq is missing; other hosts of the group have one"),
    ],
)
def test_contradicting_groups_are_refused(
    errors: Callable[..., Any], group: dict[str, Any], problem: str
) -> None:
    assert problem in " ".join(error.problem for error in errors({**_inventory(), "events": group}))


# --- retired parameters


@pytest.mark.parametrize("name", ["etcd_clean", "etcd_api", "etcd_exists"])
@pytest.mark.parametrize("location", ["vars", "host", "group without etcd"])
def test_a_retired_parameter_gets_one_warning(
    read: Callable[..., Any], name: str, location: str
) -> None:
    hosts = {
        f"10.10.10.{n}": {"etcd_seq": n, **({name: True} if location == "host" else {})}
        for n in (1, 2, 3)
    }
    tree: dict[str, Any] = {
        "etcd": {"hosts": hosts, "vars": {"etcd_backup": False}},
        "infra": {"hosts": {"x": {}}, "vars": {}},
    }
    if location != "host":
        tree["etcd" if location == "vars" else "infra"]["vars"][name] = True
    _, (warning,) = read(tree)
    assert warning.startswith(f"{name} is ignored: ")


def test_a_retired_parameter_can_have_any_value(errors: Callable[..., Any]) -> None:
    tree = {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_clean": None}}}
    assert errors(tree) == tuple[ConfigurationError]()
