"""A report is printed as text or as JSON."""

from __future__ import annotations

import dataclasses
import json
import sys

import pytest

from etcd_component.cli import main as command_line
from etcd_component.model.resource_types import CLUSTER
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.output import formats
from etcd_component.status.results import ExitStatus, Report
from tests.support.clusters.status_json import violations
from tests.unit.helpers.program.recording import PASSWORD, cluster
from tests.unit.status.observations import (
    exported,
    healthy,
    plain_certificates,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]


def test_an_ipv6_host_is_quoted_in_the_inventory_line() -> None:
    declared = cluster(1)
    host = declared.instances[0]
    node = dataclasses.replace(host.node, address="fd00::1")
    moved = dataclasses.replace(
        declared, instances=(dataclasses.replace(host, node=node, repair=2),)
    )
    (desired_cluster,) = desired.read(exported(moved), "test")
    report = analyze(with_facts(healthy(desired_cluster), 1, is_enabled=False))
    assert list(formats.edits(report)) == ['"fd00::1": { etcd_seq: 1, etcd_repair: 3 }']
    assert "[fd00::1]:2379" in formats.as_text([report], width=100, colour=False)


def everything_wrong(desired_cluster: DesiredCluster) -> Report:
    backup = BackupFacts("s3", 3600, 86400, 0, 1, 0, "it is full")
    changes = {"is_enabled": False, "unit_file": "\x1b[2Jx" * 200, "backups": (backup,)}
    observation = with_facts(healthy(desired_cluster), 2, **changes)
    return analyze(with_status(observation, 3, error="\x1b[31m" + "long " * 60))


def test_the_table_fits_a_terminal_and_has_no_control_characters(three: DesiredCluster) -> None:
    text = formats.as_text([everything_wrong(three)], width=100, colour=False)
    assert "\x1b" not in text
    lines = [line for line in text.splitlines() if not line.startswith("      ")]
    assert max(len(line) for line in lines) <= 118
    assert "\x1b[1;33m" in formats.as_text([everything_wrong(three)], width=100, colour=True)


def test_the_json_output_fits_its_schema_and_contains_no_secret(three: DesiredCluster) -> None:
    document = formats.as_json("test", [analyze(healthy(three)), everything_wrong(three)])
    assert document["exit"] == 1
    assert [entry["exit"] for entry in document["clusters"]] == [0, 1]
    assert violations(document) == []
    for secret in (PASSWORD, "OPENSSH", "privateKeyPem"):
        assert secret not in json.dumps(document)


def test_the_schema_refuses_a_key_that_it_does_not_describe(three: DesiredCluster) -> None:
    document = formats.as_json("test", [analyze(healthy(three))])
    document["clusters"][0]["members"][0]["colour"] = "red"
    (violation,) = violations(document)
    assert "colour" in violation


def test_a_wrong_command_line_has_another_exit_status_than_a_lost_quorum(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status"])
    assert command_line.main() == ExitStatus.UNREADABLE
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status", "prod"])
    monkeypatch.setenv("PATH", "/nowhere")
    assert command_line.main() == ExitStatus.UNREADABLE
    assert "`pulumi` is not on PATH" in capsys.readouterr().err


def test_a_cluster_from_arguments_is_reported_in_their_terms(plain_certificates: None) -> None:
    state = exported(cluster(3))
    (component,) = (each for each in state["resources"] if each["type"] == CLUSTER)
    component["outputs"] = {**component["outputs"], "terms": "arguments"}
    (declared,) = desired.read(state, "test")
    report = analyze(with_facts(healthy(declared), 2, certificate=""))
    text = formats.as_text([report], width=200, colour=False)
    assert "Fix: set this in the program" in text
    assert "`repair=1` on the node with `seq=2` (10.10.10.11)" in text
    assert "etcd_" not in text
    (document,) = formats.as_json("test", [report])["clusters"]
    assert document["edits"] == ["10.10.10.11: { etcd_seq: 2, etcd_repair: 1 }"]
