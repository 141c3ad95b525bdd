"""Node metrics: the units that export them, and the parameters that enable them."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

import pytest

from etcd_component.inventory.stack_config import BuildContext, parse_settings
from etcd_component.model import Cluster
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import Diagnostics
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.render import exporter
from tests.unit.conftest import Read
from tests.unit.golden import check
from tests.unit.helpers.model.loading import load_clusters
from tests.unit.helpers.model.models import instance_at
from tests.unit.helpers.program.recording import Recording, cluster, recorded

NAMES = [f"etcd_exporter{end}" for end in (".service", ".timer", ".socket", "@.service")]


def exporting(size: int = 1, **more: Any) -> Cluster:
    """A cluster whose first instance exports node metrics."""
    model = cluster(size)
    first, *others = model.instances
    return dataclasses.replace(model, instances=(dataclasses.replace(first, **more), *others))


def units(**more: Any) -> dict[str, str]:
    model = exporting(**more)
    return exporter.units(model, model.instances[0])


def test_the_units_equal_the_golden_files() -> None:
    texts = units(exporter_port=2381, textfile_dir="/var/lib/node-exporter")
    assert list(texts) == NAMES
    for name, text in texts.items():
        check(name, text)


def test_without_a_port_there_is_no_socket() -> None:
    assert list(units(textfile_dir="/var/lib/node-exporter")) == NAMES[:2]
    assert "--textfile" not in units(exporter_port=2381)[NAMES[0]]
    assert units() == {}


@pytest.mark.parametrize(
    ("address", "listens"),
    [("fd00::1", "[fd00::1]:2381"), ("node.example", "0.0.0.0:2381")],
)
def test_the_socket_listens_on_the_address_of_etcd(address: str, listens: str) -> None:
    instance = dataclasses.replace(instance_at(address), exporter_port=2381)
    socket = exporter.units(cluster(1), instance)["etcd_exporter.socket"]
    assert f"\nListenStream={listens}\n" in socket


@pytest.fixture(scope="module")
def recording() -> Recording:
    return recorded(exporting(2, exporter_port=2381))


def test_only_a_configured_instance_has_an_exporter(recording: Recording) -> None:
    made = recording.command("etcd-1-exporter")
    assert made.parent == "etcd-1"
    assert "etcd-node exporter" in made.inputs["create"]
    assert made.inputs["delete"].endswith("--remove")
    assert "--- etcd_exporter.socket\n" in made.inputs["stdin"]
    # When the instance is deleted, one command removes everything from its machine.
    assert made.deleted_with == "etcd-1-node"
    assert "etcd-2-exporter" not in recording.commands
    # No other command depends on it.
    assert not any(
        "etcd-1-exporter" in command.depends_on for command in recording.node_commands.values()
    )


def test_enabling_the_exporter_changes_nothing_else(recording: Recording) -> None:
    before = recorded(exporting(2)).commands
    assert recording.commands.keys() - before.keys() == {"etcd-1-exporter"}
    for name in ("etcd-1-node", "etcd-1-config", "etcd-1-member", "etcd-1-rollout"):
        command = recording.command(name)
        ignored = dict.fromkeys(("stdin", *command.ignore_changes))
        assert "exporter" not in json.dumps(command.inputs | ignored), name


def test_a_higher_repair_number_reinstalls_the_exporter() -> None:
    again = recorded(exporting(exporter_port=2381, repair=3))
    assert "--repair 3" in again.command("etcd-1-exporter").inputs["create"]


def test_the_outputs_contain_the_endpoint_of_the_exporter(recording: Recording) -> None:
    watched = from_json(MonitoredCluster, recording.outputs["etcd"]["monitoring"])
    assert [member.exporter for member in watched.members] == ["10.10.10.10:2381", None]


# ---- the inventory

HOSTS = {"10.10.10.10": {"etcd_seq": 1}}


def ports(read: Read, context: BuildContext, hosts: Any = HOSTS, **vars_: Any) -> list[int]:
    (only,), _ = load_clusters({"etcd": {"hosts": hosts, "vars": vars_}}, context=context)
    return [instance.exporter_port for instance in only.instances]


def test_nodes_export_metrics_by_default_if_the_stack_has_a_monitor(
    read: Read, context: BuildContext
) -> None:
    monitored = dataclasses.replace(context, has_monitor=True)
    assert ports(read, context) == [0]
    assert ports(read, context, etcd_exporter_port=9999) == [9999]
    assert ports(read, monitored) == [2381]
    assert ports(read, monitored, etcd_peer_port=3380) == [3381]
    assert ports(read, monitored, etcd_exporter_port=0) == [0]
    own = {"10.10.10.10": {"etcd_seq": 1, "etcd_exporter_port": 7}, "10.10.10.11": {"etcd_seq": 2}}
    assert ports(read, monitored, own) == [7, 2381]


@pytest.mark.parametrize("monitor", [None, {"host": "10.10.10.20"}])
def test_a_configured_monitor_is_recognised(monitor: dict[str, str] | None) -> None:
    answers: dict[str, Any] = {"inventory": {"etcd": {}}, "etcd_monitor": monitor}
    assert parse_settings(answers.get, {}, Diagnostics()).context.has_monitor is bool(monitor)


def test_a_port_in_use_is_refused(errors: Any) -> None:
    (own,) = errors({"etcd": {"hosts": HOSTS, "vars": {"etcd_exporter_port": 2380}}})
    assert own.location == "etcd.hosts.10.10.10.10.etcd_exporter_port"
    assert own.problem == "etcd itself uses port 2380"
    other = {"etcd_cluster": "other", "etcd_data": "/data/other", "etcd_port": 2381}
    (shared,) = errors(
        {
            "etcd": {"hosts": HOSTS, "vars": {"etcd_exporter_port": 2381}},
            "other": {"hosts": HOSTS, "vars": {**other, "etcd_peer_port": 3380}},
        }
    )
    assert shared.location.endswith("etcd_port")
    assert shared.problem.startswith("etcd-1 at ")
    assert shared.problem.endswith(" uses port 2381 on the same machine")


def test_a_textfile_directory_is_an_absolute_path(errors: Any) -> None:
    for path in ("relative", "/a b", "/a/../b", '/a"'):
        (error,) = errors({"etcd": {"hosts": HOSTS, "vars": {"etcd_textfile_dir": path}}})
        assert error.location.endswith("etcd_textfile_dir"), path
    assert not errors({"etcd": {"hosts": HOSTS, "vars": {"etcd_textfile_dir": "/var/lib/x"}}})
