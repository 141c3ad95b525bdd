"""The settings that an adoption changes: all of them, and no mere spelling."""

import pytest

from etcd_component.plan.adoption.setting_changes import changes
from etcd_component.render import yaml_text
from etcd_component.render.configuration import etcd_config
from etcd_component.shared.adoption import settings
from tests.unit.helpers.etcd.running import declared, found


def listed(running, **variables):
    cluster = declared(**variables)
    changed = changes(running, cluster, cluster.instances[0])
    return [f"{setting}: {values}" for setting, values in changed.items()]


USUAL = [
    "feature-gates CompactHashCheck: unset -> true",
    "feature-gates InitialCorruptCheck: unset -> true",
    "peer-cert-allowed-hostname: unset -> etcd",
    "peer-client-cert-auth: false -> true",
]


def test_a_member_of_pigsty_gets_checks_and_a_stricter_peer_port():
    assert listed(found()) == USUAL


@pytest.mark.parametrize("version", ["3.5.35", "3.6.16", "3.7.3"])
def test_a_member_with_our_configuration_changes_nothing(version):
    variables = {"etcd_version": version, "etcd_options": {"grpc-keepalive-timeout": "30s"}}
    cluster = declared(**variables)
    own = settings.from_file(yaml_text.load(etcd_config(cluster, cluster.instances[0])))
    assert listed(found(settings=own, version=version), **variables) == []


@pytest.mark.parametrize(
    ("running", "variables", "change"),
    [
        ({"auto-compaction-retention": "24", "election-timeout": "1000"}, {}, None),
        ({"listen-client-urls": "https://localhost:2379,https://10.0.0.1:2379"}, {}, None),
        ({"initial-cluster-state": "new", "unsupported-arch": "a", "auto-tls": "F"}, {}, None),
        (
            {"grpc-keepalive-timeout": "60s"},
            {"etcd_options": {"grpc-keepalive-timeout": "1m"}},
            None,
        ),
        ({"quota-backend-bytes": "0"}, {}, "quota-backend-bytes: 2GiB -> 8GiB"),
        ({}, {"etcd_compaction_retention": "1h"}, "auto-compaction-retention: 24h -> 1h"),
        ({"max-txn-ops": "256"}, {}, "max-txn-ops: 256 -> unset"),
        ({"log-outputs": "/var/log/etcd"}, {}, "log-outputs: /var/log/etcd -> stderr"),
        ({"auth-token": "jwt,priv-key=/k"}, {}, "auth-token: jwt -> simple"),
        ({"client-cert-auth": "true"}, {}, "client-cert-auth: true -> false"),
    ],
)
def test_a_setting(running, variables, change):
    assert {*listed(found(settings=running), **variables)} ^ {*USUAL} == {change} - {None}


def test_a_member_is_renamed():
    assert "name: db1 -> etcd-1" in listed(found(name="db1"))
