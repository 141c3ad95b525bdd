"""A changed setting, a renewed certificate, and no change at all."""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from dev.clients.etcdctl import EtcdctlClient, served_certificate
from dev.clients.writer import LIGHT, Writer
from dev.driver.run import Outcome
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect

NAMES = ("etcd-1", "etcd-2", "etcd-3")


def changed_lines(preview: Outcome) -> list[str]:
    """The added and removed text lines in the diff of a preview, in order."""
    return [
        line.strip()
        for line in preview.text.splitlines()
        if re.match(r"\s+[-+] ", line) and not re.match(r"\s+[-+] \d+ to ", line)
    ]


def last_downtime(lab: Lab, number: int) -> tuple[int, int]:
    """When the member last stopped and started again, in microseconds of the common clock."""
    output = shell(
        lab,
        number,
        "systemctl show etcd -p ActiveExitTimestampMonotonic -p ActiveEnterTimestampMonotonic",
    )
    timestamps = dict(line.split("=") for line in output.splitlines())
    return (
        int(timestamps["ActiveExitTimestampMonotonic"]),
        int(timestamps["ActiveEnterTimestampMonotonic"]),
    )


def raft_term(client: EtcdctlClient) -> int:
    """Return the Raft term, which each transfer of the leadership and each election raises."""
    return max(status["raftTerm"] for status in client.statuses())


def test_preview_of_a_setting_change_shows_only_the_setting_and_its_rollout(
    three: Stack, lab: Lab
) -> None:
    before = three.config
    three.edit(etcd_heartbeat_interval=150)
    try:
        preview = three.preview()
    finally:
        three.write(before)
    lines = changed_lines(preview)
    assert lines.count("- heartbeat-interval: 100") == 3, preview.text
    assert lines.count("+ heartbeat-interval: 150") == 3
    rest = [line for line in lines if "heartbeat-interval" not in line]
    assert len(rest) == 6, preview.text
    assert all(re.fullmatch(r"[-+]\s+--to [0-9a-f]{12}", line) for line in rest), rest
    assert preview.changed == {"update": 6}


def test_setting_change_restarts_members_one_by_one_and_loses_no_write(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    client = connect(three)
    cluster_id = client.assert_one_healthy_cluster(*NAMES)
    before = processes(lab, 3)
    term, leader = raft_term(client), client.leader()
    three.edit(etcd_heartbeat_interval=120)

    with Writer(client.access(), LIGHT) as writer:
        rollout = three.up()

    print(
        f"{len(writer.acknowledged)} writes acknowledged, {writer.failed} attempts failed, "
        f"longest gap {writer.longest_gap() * 1000:.0f} ms"
    )
    assert not writer.lost()
    assert all(new != old for new, old in zip(processes(lab, 3), before, strict=True))
    times = sorted(last_downtime(lab, FIRST + position) for position in range(3))
    assert all(stopped < started for stopped, started in times)
    assert all(times[index][1] <= times[index + 1][0] for index in range(2)), times
    handed_over = re.findall(
        r"(etcd-\d): restarted after etcd-\d took over as leader", rollout.text
    )
    assert handed_over, rollout.text
    if raft_term(client) > term + len({*handed_over}):
        # An unplanned election may have replaced the leader before its restart.
        leader = handed_over[0]
    assert leader in handed_over, rollout.text
    (summary,) = set(re.findall("Done in cluster.*", rollout.text))
    assert "etcd-1, etcd-2 and etcd-3 restarted" in summary
    assert {*re.findall(r"etcd-\d", summary)} == {*NAMES}
    assert client.assert_one_healthy_cluster(*NAMES) == cluster_id
    for number in range(FIRST, FIRST + 3):
        assert "heartbeat-interval: 120" in shell(lab, number, "cat /etc/etcd/etcd/etcd.yaml")

    after = processes(lab, 3)
    again = three.up()
    assert again.changed == {}
    assert "Done in cluster" not in again.text
    three.preview("--expect-no-changes")
    assert processes(lab, 3) == after


@pytest.mark.slow
def test_up_renews_certificates_near_expiry_without_restart(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    before = processes(lab, 3)
    addresses = [lab.address(position) for position in range(3)]
    old = [served_certificate(address).serial_number for address in addresses]
    age_certificates(three)

    three.up()

    for address, serial in zip(addresses, old, strict=True):
        served = {served_certificate(address, port).serial_number for port in (2379, 2380)}
        assert len(served) == 1
        assert serial not in served
    assert processes(lab, 3) == before
    connect(three).assert_one_healthy_cluster(*NAMES)
    assert three.up().changed == {}


def age_certificates(stack: Stack) -> None:
    """Edit the state so that all leaf certificates expire in 30 days."""
    exported = stack.pulumi("stack", "export", keep=False).text
    state: dict[str, Any] = json.loads(exported)
    end = (datetime.now(UTC) + timedelta(days=30)).isoformat()
    aged = 0
    for resource in state["deployment"]["resources"]:
        if resource["type"].endswith(":LocallySignedCert"):
            resource["outputs"]["validityEndTime"] = end
            aged += 1
    # Two more certificates belong to the administrator and the monitor.
    assert aged == len(NAMES) + 2
    stack.pulumi("stack", "import", stdin=json.dumps(state))
