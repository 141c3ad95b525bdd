"""The summary of the update in a preview, and its warnings."""

from __future__ import annotations

import copy
import re

import pytest

from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory

ALL = "etcd-1, etcd-2 and etcd-3"


@pytest.mark.slow
def test_preview_begins_with_a_summary_of_the_update(three: Stack, lab: Lab) -> None:
    before = three.config
    unchanged = three.preview().text
    assert "No changes to members, settings, certificates, users or roles." in unchanged
    new = three.project.stack(inventory(lab, 3)).preview().text
    assert f"Cluster etcd: a new cluster of etcd-1 ({lab.address(0)}), etcd-2" in new
    try:
        with_fourth = three.config
        with_fourth["inventory"]["etcd"]["hosts"][lab.address(3)] = {"etcd_seq": 4}
        three.write(with_fourth)
        three.edit(etcd_snapshot_count=12345)
        grown = three.preview()
        three.edit(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        rotated = three.pulumi("preview").text
    finally:
        three.write(before)
    joins = re.escape(f"etcd-4 ({lab.address(3)}) joins; {ALL} get a new configuration")
    restart = r"\(snapshot-count \d+ -> 12345\) and restart one after another\."
    assert re.search(f"{joins} {restart}", grown.text), grown.text
    # The summary is above the first resource.
    summary = grown.text.partition("command:remote:Command")[0]
    assert "Cluster etcd: " in summary, grown.text
    assert "CA 2 becomes trusted by members and clients;" in rotated


def test_preview_reports_drift_and_updates_that_nodes_would_refuse(three: Stack, lab: Lab) -> None:
    before = three.config
    drifted = "cluster etcd has drifted"
    file = "/etc/etcd/etcd/etcd.yaml"
    shell(
        lab,
        FIRST + 1,
        f"cp -p {file} /root/kept; sed -i 's/^snapshot-count: .*/snapshot-count: 5/' {file}",
    )
    try:
        output = three.patient.preview("--expect-no-changes").text
        three.write(before | {"drift": "false"})
        assert drifted not in three.preview().text
    finally:
        three.write(before)
        shell(lab, FIRST + 1, f"mv /root/kept {file}")
    assert drifted in output
    assert "etcd-2: etcd.yaml differs from the stack" in output
    assert "+ snapshot-count: 5" in output

    shell(lab, FIRST + 2, "systemctl stop etcd")
    three.edit(etcd_heartbeat_interval=150)
    try:
        output = three.patient.preview().text
        shrunk = copy.deepcopy(before)
        del shrunk["inventory"]["etcd"]["hosts"][lab.address(1)]
        three.write(shrunk)
        refused = three.patient.preview().text
    finally:
        three.write(before)
        shell(lab, FIRST + 2, "systemctl start etcd")
    assert "etcd-3: its systemd unit is inactive" in output
    assert not re.search(r"etcd-[12]: .*(: no answer|unhealthy: )", output)
    assert "would refuse this update" not in output, "its new configuration starts it"
    assert "the nodes would refuse this update: etcd-2 could not leave" in refused
    repaired = three.patient.preview().text
    assert "would refuse this update" not in repaired
    assert "etcd-2: etcd.yaml" not in repaired
