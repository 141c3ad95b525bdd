"""Configuration files and units, compared with golden files."""

import dataclasses

import pytest
import yaml

from etcd_component import render
from etcd_component.etcd_api import minors
from tests.unit.golden import check
from tests.unit.helpers.model.models import instance_at
from tests.unit.helpers.program.recording import cluster


@pytest.mark.parametrize("version", [each.tested_release for each in minors.SUPPORTED.values()])
def test_the_configuration_equals_the_golden_file(version: str) -> None:
    model = cluster(3, version=version)
    check(f"etcd-{model.settings.minor}.yaml", render.etcd_config(model, model.instances[0]))


def test_configured_feature_gates_are_merged_with_the_corruption_checks() -> None:
    options = {"feature-gates": "InitialCorruptCheck=false,LeaseCheckpoint=true"}
    model = cluster(1, options=options)
    config = yaml.safe_load(render.etcd_config(model, model.instances[0]))
    assert config["feature-gates"] == (
        "CompactHashCheck=true,InitialCorruptCheck=false,LeaseCheckpoint=true"
    )


def test_the_unit_equals_the_golden_file() -> None:
    model = cluster(3)
    check("etcd.service", render.unit(model, model.instances[0]))


@pytest.mark.parametrize(
    ("address", "peers", "clients", "advertised"),
    [
        (
            "fd00::1",
            "https://[fd00::1]:2380",
            "https://[fd00::1]:2379,https://127.0.0.1:2379",
            "https://[fd00::1]:2379",
        ),
        (
            "node.example",
            "https://0.0.0.0:2380",
            "https://0.0.0.0:2379",
            "https://node.example:2379",
        ),
    ],
)
def test_the_configuration_supports_ipv6_addresses_and_host_names(
    address: str, peers: str, clients: str, advertised: str
) -> None:
    config = yaml.safe_load(render.etcd_config(cluster(1), instance_at(address)))
    assert config["listen-peer-urls"] == peers
    assert config["listen-client-urls"] == clients
    assert config["advertise-client-urls"] == advertised


def test_other_options_are_passed_to_etcd_unchanged() -> None:
    model = cluster(1, options={"max-request-bytes": 2_000_000})
    config = yaml.safe_load(render.etcd_config(model, model.instances[0]))
    assert config["max-request-bytes"] == 2_000_000


def test_paths_depend_on_the_name_of_the_cluster() -> None:
    model = cluster(1, name="other")
    text = render.unit(model, model.instances[0])
    assert "/opt/etcd/clusters/other/bin/etcd" in text
    assert "stamp --cluster other" in text


def test_the_fingerprint_depends_on_configuration_and_ca() -> None:
    names = {
        render.fingerprint("config", "unit", "ca"),
        render.fingerprint("config", "unit", "other ca"),
        render.fingerprint("other config", "unit", "ca"),
    }
    assert len(names) == 3


def test_settings_are_written_to_the_configuration() -> None:
    model = cluster(1)
    settings = dataclasses.replace(
        model.settings, heartbeat_interval=250, election_timeout=2500, quota_bytes=2**31
    )
    changed = type(model)("etcd", model.instances, settings)
    config = yaml.safe_load(render.etcd_config(changed, changed.instances[0]))
    assert config["heartbeat-interval"] == 250
    assert config["election-timeout"] == 2500
    assert config["quota-backend-bytes"] == 2**31
