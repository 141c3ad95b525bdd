"""The monitor: its resources, and the files on its machine."""

from __future__ import annotations

import dataclasses

import pytest

from etcd_component.model import Monitor
from etcd_component.monitoring import units
from tests.unit.golden import check
from tests.unit.helpers.program.recording import Recording, cluster, node, recorded

ON_LOOPBACK = Monitor(node("10.10.10.20"))
ON_NETWORK = Monitor(
    node("10.10.10.20"),
    listen_address="10.10.10.20",
    alertmanagers=("http://10.10.10.30:9093", "https://alerts.example.com"),
)
NAME = "monitor-10.10.10.20"
COPY = "command:remote:CopyToRemote"


@pytest.fixture(scope="module")
def monitored() -> Recording:
    return recorded(cluster(2), monitor=ON_NETWORK)


@pytest.mark.parametrize(
    ("name", "monitor"), [("etcd-monitor", ON_LOOPBACK), ("etcd-monitor-open", ON_NETWORK)]
)
def test_systemd_units_match_the_golden_files(name: str, monitor: Monitor) -> None:
    check(name + ".service", units.store_unit(monitor))
    check(name + "-alerts.service", units.alerts_unit(monitor))


def test_resource_names_have_no_colons() -> None:
    """`::` separates the parts of a URN. The program finds resources by the last part."""
    recording = recorded(cluster(1), monitor=Monitor(node("fd00::20")))
    names = [name for _, name in recording.resources if name.startswith("monitor")]
    assert len(names) > 5
    assert not [name for name in names if "::" in name]


def test_a_stack_without_a_monitor_registers_none() -> None:
    recording = recorded(cluster(1))
    assert not [name for _, name in recording.resources if name.startswith("monitor")]


def test_the_monitor_waits_for_the_clusters_and_no_cluster_waits_for_it(
    monitored: Recording,
) -> None:
    first = monitored.command(f"{NAME}-login").depends_on
    assert f"{NAME}-login" in monitored.resources[COPY, f"{NAME}-agent"].depends_on
    assert f"{NAME}-agent" in monitored.command(f"{NAME}-node").depends_on
    assert {"etcd-1-rollout", "etcd-2-rollout"} <= first
    for (_, name), resource in monitored.resources.items():
        if not name.startswith("monitor"):
            assert not [needed for needed in resource.depends_on if needed.startswith("monitor")], (
                name
            )


def test_the_preflight_precedes_all_changes_to_the_machine(monitored: Recording) -> None:
    for step in ("software", "dashboards", "secrets", "config"):
        assert f"{NAME}-node" in monitored.command(f"{NAME}-{step}").depends_on
        assert f"{NAME}-{step}" in monitored.command(f"{NAME}-serve").depends_on


def test_no_script_contains_a_secret(monitored: Recording) -> None:
    for name, resource in monitored.commands.items():
        if name.startswith("monitor"):
            assert "privateKeyPem" not in resource.script, name
            assert resource.is_secret("stdin") == (name == f"{NAME}-secrets")
    assert monitored.stash("monitor-password").is_secret("input")
    assert {"monitor_password"} == {
        name for name in monitored.secret_outputs if name.startswith("monitor_")
    }


def test_a_preview_shows_targets_and_rules_but_no_dashboards(monitored: Recording) -> None:
    config = monitored.command(f"{NAME}-config")
    assert not config.hide_diffs
    assert "--- targets/etcd.yml\n- targets:\n  - 10.10.10.10:2379\n" in config.inputs["stdin"]
    assert "--- rules/model.yml\n" in config.inputs["stdin"]
    assert config.inputs["stdin"].endswith("\n--- end\n")
    assert "pki/" not in config.inputs["stdin"].split("--- scrape.yml")[0]
    assert monitored.command(f"{NAME}-dashboards").hide_diffs == ("stdin",)


def test_a_new_member_changes_the_configuration_and_restarts_the_services() -> None:
    before, after = (
        recorded(cluster(1), monitor=ON_LOOPBACK),
        recorded(cluster(2), monitor=ON_LOOPBACK),
    )
    for step in ("config", "serve", "dashboards"):
        assert before.command(f"{NAME}-{step}").inputs != after.command(f"{NAME}-{step}").inputs, (
            step
        )
    software = f"{NAME}-software"
    assert before.command(software).inputs == after.command(software).inputs


def test_metrics_are_kept_unless_rm_data_is_set() -> None:
    for monitor, removed in (
        (ON_LOOPBACK, False),
        (dataclasses.replace(ON_LOOPBACK, rm_data=True), True),
    ):
        delete = recorded(cluster(1), monitor=monitor).command(f"{NAME}-node").inputs["delete"]
        assert "sh -s -- uninstall" in delete
        assert ("--remove-data" in delete) is removed


def test_no_command_connects_to_a_lost_machine() -> None:
    recording = recorded(cluster(1), monitor=dataclasses.replace(ON_NETWORK, lost=True))
    for step in ("node", "software", "secrets", "dashboards", "config", "serve"):
        resource = recording.command(f"{NAME}-{step}")
        assert resource.script == ""
        assert resource.retain_on_delete
        assert resource.ignore_changes == ("*",)


def test_on_loopback_the_monitor_has_neither_tls_nor_password() -> None:
    recording = recorded(cluster(1), monitor=ON_LOOPBACK)
    assert ("tls:index/privateKey:PrivateKey", "monitor") not in recording.resources
    assert recording.outputs["monitor"]["monitor_url"] == "http://127.0.0.1:8428"
    assert recording.outputs["monitor"]["monitor_password"] == ""


def test_on_other_addresses_the_monitor_has_tls_and_a_password(monitored: Recording) -> None:
    assert monitored.outputs["monitor"]["monitor_url"] == "https://10.10.10.20:8428"
    assert monitored.outputs["monitor"]["monitor_user"] == "monitor"
    request = monitored.resources["tls:index/certRequest:CertRequest", "monitor"]
    assert request.inputs["ipAddresses"] == ["10.10.10.20", "127.0.0.1", "::1"]


@pytest.mark.parametrize(
    ("listen", "url", "own_url"),
    [
        ("127.0.0.1", "http://127.0.0.1:8428", "http://127.0.0.1:8428"),
        ("::1", "http://[::1]:8428", "http://[::1]:8428"),
        ("10.10.10.20", "https://10.10.10.20:8428", "https://10.10.10.20:8428"),
        ("0.0.0.0", "https://10.10.10.20:8428", "https://127.0.0.1:8428"),
        ("fd00::20", "https://[fd00::20]:8428", "https://[fd00::20]:8428"),
    ],
)
def test_the_monitor_has_a_url_for_users_and_one_for_its_own_programs(
    listen: str, url: str, own_url: str
) -> None:
    monitor = dataclasses.replace(ON_LOOPBACK, listen_address=listen)
    assert (monitor.url, monitor.own_url) == (url, own_url)
