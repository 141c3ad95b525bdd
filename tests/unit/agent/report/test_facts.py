"""The facts that the agent collects, and their parser in the status command."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.report import facts
from etcd_component.agent.runtime import install_program
from etcd_component.agent.system import mounts, systemd
from etcd_component.agent.system.systemd import UnitState
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.missing_disk import Missing
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.protocol.facts import Facts
from tests.unit.helpers.agent_calls import facts_in

if TYPE_CHECKING:
    from pathlib import Path

SETTINGS = """\
name: etcd-1
data-dir: {data}
initial-advertise-peer-urls: https://10.0.0.1:2380
advertise-client-urls: https://10.0.0.1:2379
"""
MEMBERSHIP = "# Joined.\ninitial-cluster-state: existing\ninitial-cluster: a=b\n"


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A fake machine with a stopped etcd, in a temporary directory."""
    for name in ("CONFIGURATIONS", "SOFTWARE", "UNITS", "RUN"):
        monkeypatch.setattr(paths, name, tmp_path / name.lower())
    stopped = UnitState("failed", "failed", 0, False, 0, False, ("/x.conf",), "", True)
    monkeypatch.setattr(systemd, "show", lambda _: stopped)
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: "panic: tocommit(1)\n")
    monkeypatch.setattr(install_program, "installed_sha256", lambda: "00")
    return tmp_path


def test_facts_of_an_instance_are_parsed_by_the_status_command(machine: Path) -> None:
    etc = machine / "configurations" / "etcd"
    etc.mkdir(parents=True)
    settings = SETTINGS.format(data=machine / "data")
    (etc / "etcd.yaml").write_text(settings + MEMBERSHIP)
    (etc / "settings.yaml").write_text(settings)
    (etc / "membership.yaml").write_text(MEMBERSHIP)
    (etc / "claim").write_text("owner=stack\nname=etcd-1\n")
    (etc / "rejoin").write_text("4\n")
    document = facts.collect(Paths("etcd"), "")
    assert document.keys() - {"schema"} == set(Facts.__annotations__)
    result = facts_in(json.dumps(document))
    assert (result.owner, result.program, result.stage, result.data) == (
        "stack",
        "00",
        "lost",
        "none",
    )
    assert result.configuration == result.settings == settings
    assert (result.is_composed, result.runs_the_files, result.is_enabled) == (True, False, True)
    assert (result.crash, result.crash_kind) == ("panic: tocommit(1)", "data")
    assert (result.unit, result.drop_ins) == ("failed", ("/x.conf",))
    assert (result.version, result.reported, result.exporter) == ("none", "", "")
    assert (result.rejoin, result.members, result.missing_mount) == (4, (), "")


def test_facts_of_a_wiped_machine_show_the_remaining_data(machine: Path) -> None:
    (machine / "data" / "member" / "wal").mkdir(parents=True)
    (machine / "data" / "member" / "wal" / "0.wal").write_text("")
    result = facts_in(json.dumps(facts.collect(Paths("etcd"), str(machine / "data"))))
    assert (result.owner, result.stage, result.data) == ("", "none", "whole")
    nowhere = facts_in(json.dumps(facts.collect(Paths("etcd"), "")))
    assert (nowhere.stage, nowhere.data, nowhere.missing_mount) == ("none", "", "")


def test_membership_lines_are_removed_from_the_configuration() -> None:
    text = (
        "# Not joined\nname: a\ninitial-cluster-token: x\ninitial-cluster: a=b\nlog-level: info\n"
    )
    assert facts.without_membership(text) == "name: a\nlog-level: info\n"


def test_facts_of_release_0_3_have_no_operations_and_no_disks() -> None:
    document = {"schema": 1, **asdict(Facts("ours", "00", "joined", under_way=("move",)))}
    assert facts_in(json.dumps(document)).under_way == ("move",)
    del document["under_way"], document["disks"]
    assert facts_in(json.dumps(document)) == Facts("ours", "00", "joined")


@pytest.mark.parametrize(("is_automount", "data"), [(False, "none"), (True, "")])
def test_a_missing_automount_is_not_read_because_it_blocks(
    machine, monkeypatch, is_automount, data
):
    missing = Missing(str(machine / "data"), is_automount=is_automount)
    monkeypatch.setattr(mounts, "find_missing", lambda *_, **__: missing)
    document = facts.collect(Paths("etcd"), missing.point)
    assert (document["missing_mount"], document["data"]) == (missing.point, data)
