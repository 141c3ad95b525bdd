"""What the preflight says about the ways in which distributions and clouds differ."""

import os
from types import SimpleNamespace

import pytest

from etcd_component.advice.message import Message
from etcd_component.agent.member.installation import software
from etcd_component.agent.preflight import (
    command,
    file_access,
    leftovers,
    machine,
    network,
    selinux,
)
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.agent.system import host
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import Paths


def results(check, *, has_joined=False, **options):
    assert check in command._CHECKS
    options = PreflightOptions(**options)
    return [*check(SimpleNamespace(options=options, has_joined=has_joined, paths=Paths("etcd")))]


@pytest.mark.parametrize(
    ("programs", "expected"),
    [
        ({"age": ""}, []),
        ({}, [MachineFinding]),
        ({"dnf": "echo age-0:1.2.1-1.el9.x86_64"}, []),
        ({"dnf": "echo Unable to read consumer identity"}, [MachineFinding]),
        ({"dnf": "exit 1"}, [Message]),
        ({"zypper": "exit 104"}, [MachineFinding]),
        ({"zypper": "exit 7"}, [Message]),
        ({"dnf": "exit 1", "zypper": "exit 0"}, []),
        ({"apt-get": "exit 1", "apt-cache": "echo Candidate: 1.1.1-1"}, []),
    ],
)
def test_age_must_be_installed_or_in_a_repository(tmp_path, monkeypatch, programs, expected):
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", str(tmp_path))
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    found = results(machine.age_program, needs_age=True)
    assert [*map(type, found)] == expected
    assert all("EPEL" in str(each) and "age/releases" in str(each) for each in found)
    assert results(machine.age_program) == []


@pytest.mark.parametrize(
    ("label", "enforce", "has_joined", "expected"),
    [
        ("user_home_t", "1", False, [MachineFinding]),
        ("admin_home_t", "1", True, [Message]),
        ("user_tmp_t", "1", False, [MachineFinding]),
        ("user_home_t", "0", False, []),
        ("bin_t", "1", False, []),
        ("home_bin_t", "1", False, []),
    ],
)
def test_label_of_a_preinstalled_etcd(tmp_path, monkeypatch, label, enforce, has_joined, expected):
    monkeypatch.setattr(selinux, "ENFORCE", tmp_path / "enforce")
    selinux.ENFORCE.write_text(enforce)
    monkeypatch.setattr(software, "system_program", lambda name: f"/srv/bin/{name}")
    monkeypatch.setattr(
        os, "getxattr", lambda *_: f"unconfined_u:object_r:{label}:s0\0".encode(), raising=False
    )
    found = results(selinux.program, method="preinstalled", has_joined=has_joined)
    assert [*map(type, found)] == expected
    assert all("`restorecon -v /srv/bin/etcd`" in str(each) for each in found)
    assert results(selinux.program, method="archive") == []


def test_preinstalled_etcd_in_a_home_directory_is_refused(monkeypatch):
    monkeypatch.setattr(software, "system_program", lambda _: "/home/me/etcd")
    (found,) = results(file_access.hidden_program, method="preinstalled")
    assert "ProtectHome=yes" in found.problem
    assert results(file_access.hidden_program, method="archive") == []


@pytest.mark.parametrize(
    ("directory", "setting", "expected"),
    [
        ("service.d", "TimeoutStopFailureMode=abort", True),
        ("service.d", "User=x", False),
        ("etcd.service.d", "TimeoutStopFailureMode=abort", False),
    ],
)
def test_drop_in_for_all_services_is_a_default(tmp_path, directory, setting, expected):
    file = tmp_path / directory / "10.conf"
    file.parent.mkdir()
    file.write_text(f"[Service]\n{setting}\n")
    assert leftovers.is_system_default(str(file)) is expected
    assert not leftovers.is_system_default(f"/etc/systemd/system/{directory}/10.conf")


@pytest.mark.parametrize(
    ("address", "blames_interface"),
    [("10.0.1.2", True), ("172.17.0.9", False), ("100.0.0.1", False), ("10.1", False)],
)
def test_missing_private_interface_is_named(tmp_path, monkeypatch, address, blames_interface):
    (tmp_path / "net").mkdir()
    (tmp_path / "net/route").write_text(
        "Iface Destination Gateway Flags RefCnt Use Metric Mask\n"
        "eth0 00000000 01011FAC 0003 0 0 0 00000000\n"
        "docker0 000011AC 00000000 0001 0 0 0 0000FFFF\n"
    )
    monkeypatch.setattr(host, "PROC", tmp_path)
    (found,) = results(network.address, address=address)
    assert ("until a reboot" in found.fix) is blames_interface


def test_occupied_port_for_node_metrics_gets_a_warning(monkeypatch):
    monkeypatch.setattr(host, "holder_of_port", lambda port, _: {9100: "`other`"}.get(port))
    (found,) = results(network.exporter_port, exporter_port=9100)
    assert "is in use by `other`" in found.text
    assert results(network.exporter_port, exporter_port=2381) == []
