"""`etcd_monitor`: the monitor that it configures, and the errors in it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component.inventory import Configuration, load
from etcd_component.model import Monitor
from etcd_component.model.errors import InvalidInventory

KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nbm90IGEga2V5\n-----END OPENSSH PRIVATE KEY-----\n"
HOST = {"host": "10.10.10.20"}
STACK = {
    "inventory": {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}}},
    "sshPrivateKey": KEY,
    "sshHostKeyChecking": "false",
}

Load = Callable[..., Configuration]


@pytest.fixture
def load_stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Load:
    """Loads a stack with this `etcd_monitor` in a temporary directory."""
    monkeypatch.chdir(tmp_path)

    def run(monitor: Any, site: Mapping[str, Any] | None = None, **stack: Any) -> Configuration:
        environ = {"HOME": str(tmp_path)}
        if site:
            (tmp_path / "site.yaml").write_text(yaml.safe_dump(dict(site)))
            environ["ETCD_SITE"] = str(tmp_path / "site.yaml")
        return load({**STACK, "etcd_monitor": monitor, **stack}.get, environ)

    return run


@pytest.fixture
def load_monitor_from(load_stack: Load) -> Callable[[Any], Monitor]:
    def load_monitor(fields: Any) -> Monitor:
        monitor = load_stack(fields).monitor
        assert monitor
        return monitor

    return load_monitor


def errors(load_stack: Load, monitor: Any, **more: Any) -> list[str]:
    with pytest.raises(InvalidInventory) as invalid:
        load_stack(monitor, **more)
    return [str(error) for error in invalid.value.errors]


def test_a_stack_has_no_monitor_by_default(load_stack: Load) -> None:
    assert load_stack(None).monitor is None
    assert load_stack({}).monitor is None


def test_only_host_is_required(load_monitor_from: Callable[[Any], Monitor]) -> None:
    monitor = load_monitor_from(HOST)
    assert monitor == Monitor(monitor.node)
    assert (monitor.node.address, monitor.node.login.host) == ("10.10.10.20", "10.10.10.20")
    assert monitor.is_local


def test_a_monitor_has_all_configured_fields(load_monitor_from: Callable[[Any], Monitor]) -> None:
    monitor = load_monitor_from(
        {
            "host": "fd00::20",
            "listen": "[fd00::20]:9428",
            "retention": "2y",
            "data": "/srv/metrics/etcd",
            "alertmanager": ["http://10.10.10.30:9093/", "https://alerts.example.com"],
            "rm_data": True,
            "lost": True,
            "ansible_host": "10.9.9.9",
            "ansible_ssh_user": "ops",
            "ansible_port": 2222,
        }
    )
    assert monitor == Monitor(
        monitor.node,
        retention="2y",
        data_dir="/srv/metrics/etcd",
        listen_address="fd00::20",
        port=9428,
        alertmanagers=("http://10.10.10.30:9093", "https://alerts.example.com"),
        rm_data=True,
        lost=True,
    )
    login = monitor.node.login
    assert (login.host, login.user, login.port, login.sudo) == ("10.9.9.9", "ops", 2222, True)


def test_alerts_link_to_the_runbook_page_of_the_stack(load_stack: Load) -> None:
    page = "https://git.example.com/etcd/docs/alerts.md"
    plan = load_stack(HOST, etcd_runbook_url=page)
    assert plan.monitor
    assert plan.runbook_url == plan.monitor.runbook_url == page


def test_the_stack_overrides_the_site_file(load_stack: Load) -> None:
    site = {"etcd_monitor": {"host": "10.10.10.21"}}
    for fields, address in ((None, "10.10.10.21"), (HOST, "10.10.10.20")):
        monitor = load_stack(fields, site).monitor
        assert monitor
        assert monitor.node.address == address


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        (
            {"retention": "90d"},
            "etcd:etcd_monitor: host is missing; set it to the machine's address",
        ),
        (
            HOST | {"retention": "90"},
            'is not a retention period; write days, weeks or years, such as "90d", "26w" or "2y"',
        ),
        (HOST | {"retention": 90}, "etcd:etcd_monitor.retention: 90 is not a retention period"),
        (HOST | {"retention": "0d"}, 'etcd:etcd_monitor.retention: "0d" is not a retention period'),
        (
            HOST | {"listen": "monitor.example.com:8428"},
            "is not an IP address with a port; write an IP address of that machine and a port",
        ),
        (HOST | {"listen": "127.0.0.1"}, "is not an IP address with a port"),
        (HOST | {"listen": "127.0.0.300:8428"}, "etcd:etcd_monitor.listen:"),
        (HOST | {"listen": "127.0.0.1:70000"}, "70000 is not between 1 and 65535"),
        (HOST | {"listen": "127.0.0.1:8880"}, "vmalert uses port 8880; choose another port"),
        (HOST | {"data": "/etc/etcd-monitor"}, "etcd:etcd_monitor.data:"),
        (HOST | {"alertmanager": True}, "is not a list"),
        (HOST | {"alertmanager": ["10.10.10.30:9093"]}, "is not the URL of an Alertmanager"),
        (HOST | {"alertmanagers": []}, "unknown field; did you mean alertmanager?"),
        (HOST | {"host": "10.10.10"}, "etcd:etcd_monitor.host:"),
        (
            "10.10.10.20",
            (
                "etcd:etcd_monitor: it is text, not a mapping; write a mapping with the machine's"
                " address"
            ),
        ),
    ],
)
def test_an_invalid_field_is_reported_with_location_and_fix(
    load_stack: Load, fields: Any, message: str
) -> None:
    (error,) = errors(load_stack, fields)
    assert message in error


def test_ansible_user_and_ansible_ssh_user_must_have_the_same_value(
    load_stack: Load, load_monitor_from: Callable[[Any], Monitor]
) -> None:
    both = {"ansible_user": "admin", "ansible_ssh_user": "dba"}
    (error,) = errors(load_stack, HOST | both)
    assert error == (
        "etcd:etcd_monitor.ansible_ssh_user: etcd:etcd_monitor.ansible_user has another value;"
        " keep only one of them"
    )
    assert load_monitor_from(HOST | both | {"ansible_ssh_user": "admin"}).node.login.user == "admin"


@pytest.mark.parametrize(
    "fields",
    [
        ["http://ops:hidden@10.10.10.30:9093"],
        ["http://ops:hid/den@10.10.10.30:9093", "http://ops:#hidden@10.10.10.30:9093"],
        ["ops:hidden@10.10.10.30:9093"],
        "http://ops:hidden@10.10.10.30:9093",
        [["http://ops:hidden@10.10.10.30:9093"]],
    ],
)
def test_a_password_in_a_url_is_refused_and_not_printed(load_stack: Load, fields: Any) -> None:
    (error,) = errors(load_stack, HOST | {"alertmanager": fields})
    assert "a URL has an @; a login in a URL would be visible" in error
    assert "den@" not in error
    assert "hidden" not in error


def test_errors_of_monitor_and_inventory_are_reported_together(load_stack: Load) -> None:
    inventory = {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 0}}}}
    reported = errors(load_stack, {"listen": "x", "retention": "x"}, inventory=inventory)
    assert len([error for error in reported if error.startswith("etcd:etcd_monitor")]) == 3
    assert (
        len([error for error in reported if error.startswith("etcd.hosts.10.10.10.10.etcd_seq")])
        == 1
    )


def test_a_monitor_on_the_machine_of_a_member_gets_a_warning(load_stack: Load) -> None:
    plan = load_stack({"host": "10.10.10.10"})
    assert plan.monitor
    (warning,) = (warning for warning in plan.warnings if "monitor" in warning)
    assert "the monitor shares a machine with etcd-1" in warning
    assert not [warning for warning in load_stack(HOST).warnings if "monitor" in warning]


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"listen": "127.0.0.1:2379"}, "listen: etcd-1 uses port 2379 on the same machine"),
        ({"listen": "127.0.0.1:2381"}, "listen: etcd-1 uses port 2381 on the same machine"),
        (
            {"data": "/data/etcd/metrics"},
            "data: /data/etcd/metrics overlaps with /data/etcd, the data directory of etcd-1",
        ),
        ({"data": "/data/etcd"}, "choose a directory outside of it"),
    ],
)
def test_ports_and_data_of_the_monitor_must_not_conflict_with_a_member(
    load_stack: Load, fields: Mapping[str, Any], message: str
) -> None:
    (error,) = errors(load_stack, {"host": "10.10.10.10", **fields})
    assert message in error


def test_a_monitor_with_the_ssh_host_of_a_member_shares_its_machine(load_stack: Load) -> None:
    plan = load_stack({"host": "monitor.example.com", "ansible_host": "10.10.10.10"})
    assert [
        warning
        for warning in plan.warnings
        if "the monitor shares a machine with etcd-1" in warning
    ]
