"""What the preflight says about firewalls."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.preflight import firewall
from etcd_component.agent.runtime.options import PreflightOptions

ANYWHERE = "0.0.0.0/0 any 0.0.0.0/0"
LIMIT = f"limit tcp 22 {ANYWHERE} OpenSSH - in"


def remarks(check, *, has_joined: bool = False, **options) -> str:
    subject = SimpleNamespace(options=PreflightOptions(**options), has_joined=has_joined)
    return "\n".join(remark.text for remark in check(subject))


@pytest.fixture(autouse=True)
def etc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(firewall, "ETC", tmp_path)
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", str(tmp_path))
    return tmp_path


def set_ufw(etc: Path, *rules: str, enabled: str = "yes", policy: str = "DROP") -> None:
    for name, text in {
        "ufw/ufw.conf": f"# ENABLED=yes\nENABLED={enabled}\n",
        "default/ufw": f'DEFAULT_INPUT_POLICY="{policy}"\n',
        "ufw/user.rules": "".join(f"\n### tuple ### {rule}\n-A ufw-user-input\n" for rule in rules),
    }.items():
        (etc / name).parent.mkdir(exist_ok=True)
        (etc / name).write_text(text)


@pytest.mark.parametrize(
    ("rule", "closed"),
    [
        (LIMIT, "2379,2380"),
        (f"allow tcp 2379 {ANYWHERE} in", "2380"),
        (f"allow udp 2379,2380 {ANYWHERE} in", "2379,2380"),
        (f"allow tcp 2379,2380 {ANYWHERE} out", "2379,2380"),
        (f"allow tcp 2379,2380 {ANYWHERE} in comment=65746364", ""),
        (f"allow_log tcp 22,2379:2380 {ANYWHERE} in_eth0", ""),
        ("allow any any 0.0.0.0/0 any 10.0.0.0/24 in", ""),
    ],
)
def test_ports_that_ufw_closes_are_reported(etc: Path, rule: str, closed: str) -> None:
    set_ufw(etc, rule)
    text = remarks(firewall.own_ports)
    assert text.endswith(f"`ufw allow {closed}/tcp`") if closed else text == ""
    assert remarks(firewall.own_ports, has_joined=True) == ""


@pytest.mark.parametrize("settings", [{"enabled": "no"}, {"policy": "ACCEPT"}])
def test_ufw_that_blocks_nothing_is_not_reported(etc: Path, settings: dict[str, str]) -> None:
    set_ufw(etc, **settings)
    assert remarks(firewall.own_ports) == ""


@pytest.mark.parametrize(
    ("rules", "warns"),
    [
        ([LIMIT], True),
        ([f"allow tcp 2379 {ANYWHERE} in", f"limit any 22 {ANYWHERE} in"], True),
        (["allow tcp 22 0.0.0.0/0 any 10.0.0.9 in", LIMIT], False),
        ([LIMIT, "allow tcp 22 0.0.0.0/0 any 10.0.0.9 in"], True),
        ([f"allow tcp 22 {ANYWHERE} in"], False),
    ],
)
def test_rate_limit_of_ssh_is_reported(etc: Path, rules: list[str], warns: bool) -> None:
    set_ufw(etc, *rules)
    assert ("`ufw prepend allow" in remarks(firewall.ssh_limit)) is warns


def services(enabled: str) -> str:
    """A script that answers as `firewall-cmd` does for a zone with services and no ports."""
    return f"""case $1 in
        --list-services) echo {enabled};;
        --info-service=etcd-client) echo '  ports: 2379/tcp';;
        --info-service=etcd-server) echo '  ports: 2380/tcp';;
        --info-service=range) echo '  ports: 22/tcp 2379-2380/tcp';;
        --info-service=udp) echo '  ports: 2379/udp'; echo '  source-ports: 2380/tcp';;
        --info-service=outer) echo '  ports: '; echo '  includes: outer etcd-client';;
        *) exit 1;;
    esac"""


def test_services_of_etcd_do_not_open_other_ports(etc: Path) -> None:
    (etc / "firewall-cmd").write_text(f"#!/bin/sh\n{services('etcd-client etcd-server')}\n")
    (etc / "firewall-cmd").chmod(0o755)
    text = remarks(firewall.own_ports, client_port=2479, peer_port=2480, exporter_port=2481)
    assert "does not open port 2479 and port 2480 and port 2481." in text


def test_port_for_node_metrics_is_checked_for_a_member_too(etc: Path) -> None:
    set_ufw(etc)
    text = remarks(firewall.own_ports, has_joined=True, exporter_port=2381)
    assert text.endswith("`ufw allow 2381/tcp`")


@pytest.mark.parametrize(
    ("script", "closed"),
    [
        ("exit 1", "port 2379 and port 2380."),
        ("[ $1 = --query-port=2379/tcp ]", "port 2380."),
        (services("etcd-server"), "port 2379."),
        (services("etcd-client etcd-server"), ""),
        (services("range"), ""),
        (services("outer"), "port 2380."),
        (services("udp"), "port 2379 and port 2380."),
        ("exit 0", ""),
        ("exit 252", ""),  # firewalld is not running
    ],
)
def test_ports_that_firewalld_closes_are_reported(etc: Path, script: str, closed: str) -> None:
    (etc / "firewall-cmd").write_text(f"#!/bin/sh\n{script}\n")
    (etc / "firewall-cmd").chmod(0o755)
    text = remarks(firewall.own_ports)
    assert f"does not open {closed}" in text if closed else text == ""


def test_the_advised_rule_precedes_one_that_denies(etc):
    set_ufw(etc, f"deny tcp 2000:3000 {ANYWHERE} in")
    rule = "`ufw prepend allow proto tcp from NETWORK to any port 2379,2380`"
    assert rule in remarks(firewall.own_ports)
