"""The findings of `status` about lost, corrupt and unmounted data, and the fixes it proposes."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest

from etcd_component import model
from etcd_component.etcd_api.members import Alarm
from etcd_component.remote_agent import agent_file
from etcd_component.shared.protocol.facts import Facts, HiddenData
from etcd_component.ssh import client
from etcd_component.ssh.exchange import ProgramOffer
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired, nodes
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.results import Observation
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    exported,
    facts,
    healthy,
    listed_member,
    plain_certificates,
    three,
    with_facts,
    with_status,
)
from tests.unit.status.reports import REPAIR, edits, finding_of

__all__ = ["plain_certificates"]

TOCOMMIT = "tocommit(113) is out of range [lastIndex(8)]. Was the raft log corrupted?"
SILENT = {"error": "nothing listens there"}


def crashed(observation: Observation, message: str, kind: str) -> Observation:
    down = with_facts(observation, 2, unit="activating", crash=message, crash_kind=kind)
    return with_status(down, 2, **SILENT)


def wiped(observation: Observation, **changes: Any) -> Observation:
    """The second node without any file of the instance."""
    empty = Facts(**{"owner": "", "program": "", "stage": "none", "data": "none"} | changes)
    bare = dataclasses.replace(observation, facts={**observation.facts, "etcd-2": empty})
    return with_status(bare, 2, **SILENT)


REJOIN = ["10.10.10.11: { etcd_seq: 2, etcd_rejoin: 1 }"]


@pytest.mark.parametrize(
    "message", [TOCOMMIT, "checkInitialHashKV failed: found data inconsistency with peers"]
)
def test_a_rejoin_is_proposed_if_etcd_crashes_because_of_its_data(message: str) -> None:
    observation = crashed(three(), message, "data")
    assert f"cannot run with its data: {message}" in finding_of(observation, "data-broken").message
    assert "a copy of its data is kept" in finding_of(observation, "data-broken").message
    assert edits(observation) == REJOIN


@pytest.mark.parametrize(("data", "is_kept"), [("none", False), ("part", True)])
def test_a_copy_is_promised_only_if_some_data_is_left(data: str, is_kept: bool) -> None:
    lost = with_status(with_facts(three(), 2, stage="lost", data=data), 2, **SILENT)
    for observation, key in ((lost, "data-lost"), (wiped(three(), data=data), "wiped")):
        assert ("a copy" in finding_of(observation, key).message) == is_kept
        assert edits(observation) == REJOIN


def test_no_rejoin_is_proposed_if_the_other_voters_have_no_quorum() -> None:
    observation = with_status(crashed(three(), TOCOMMIT, "data"), 3, **SILENT)
    finding = finding_of(observation, "data-broken")
    assert "a rejoin needs 2 of 3 voters healthy without it, and has 1" in finding.message
    assert edits(observation) == []


def test_a_restore_is_proposed_for_a_single_member_with_corrupt_data() -> None:
    (lone,) = desired.read(exported(cluster(1)), "test")
    down = with_facts(healthy(lone), 1, unit="failed", crash=TOCOMMIT, crash_kind="data")
    observation = dataclasses.replace(
        with_status(down, 1, **SILENT), status=ClusterStatus(error="nobody")
    )
    assert "restore a snapshot" in finding_of(observation, "data-broken").message
    assert edits(observation) == []


@pytest.mark.parametrize(
    ("message", "proposed"),
    [
        ("listen tcp 10.10.10.11:2380: bind: address already in use", []),
        ("open /data/etcd/member/snap/db: permission denied", REPAIR),
        ("open /var/log/etcd.log: permission denied", []),
        ("open /etc/etcd/etcd/server.key: permission denied", REPAIR),
        ("open /data/etcd/member/snap/db: read-only file system", []),
        ("failed to verify flags", []),
        ("an unknown message", []),
    ],
)
def test_no_rejoin_is_proposed_if_etcd_crashes_for_another_reason(
    message: str, proposed: list[str]
) -> None:
    observation = crashed(three(), message, "unknown" if "unknown" in message else "machine")
    assert message in finding_of(observation, "unit-down").message
    assert edits(observation) == proposed


@pytest.mark.parametrize(
    ("error", "command"),
    [("file too large", "-p LimitFSIZE etcd`"), ("file already locked", "`lslocks`")],
)
def test_a_limit_or_a_lock_on_the_wal_has_its_own_cure(error: str, command: str) -> None:
    observation = crashed(three(), f"failed to open WAL: {error}", "machine")
    assert command in finding_of(observation, "unit-down").message
    assert edits(observation) == []


def test_the_command_for_a_port_in_use_also_shows_an_outgoing_connection() -> None:
    observation = crashed(three(), "listen tcp [::1]:2390: bind: address already in use", "machine")
    assert "`ss -tanp sport = :2390`" in finding_of(observation, "unit-down").message


def test_a_rejoin_is_proposed_for_one_corrupt_member_and_not_for_two() -> None:
    observation = three()
    one_alarm = dataclasses.replace(observation.status, alarms=(Alarm(2, "CORRUPT"),))
    one_corrupt = dataclasses.replace(observation, status=one_alarm)
    assert (
        "its data differs from that of the other members"
        in finding_of(one_corrupt, "alarm").message
    )
    assert edits(one_corrupt) == REJOIN
    two_alarms = dataclasses.replace(
        observation.status, alarms=(Alarm(2, "CORRUPT"), Alarm(3, "CORRUPT"))
    )
    two_corrupt = dataclasses.replace(observation, status=two_alarms)
    assert {finding.key for finding in analyze(two_corrupt).findings} == {"alarm"}
    assert edits(two_corrupt) == []


def test_no_disarm_is_proposed_for_a_corrupt_alarm_without_a_member() -> None:
    observation = three()
    alarms = dataclasses.replace(observation.status, alarms=(Alarm(0, "CORRUPT"),))
    observation = dataclasses.replace(observation, status=alarms)
    assert "endpoint hashkv --cluster" in finding_of(observation, "alarm").message
    assert "disarm" not in finding_of(observation, "alarm").message
    assert edits(observation) == []


def test_before_3_6_a_corrupt_alarm_may_name_the_wrong_member() -> None:
    observation = with_status(three(), 2, cluster_version="3.5.0")
    alarms = dataclasses.replace(observation.status, alarms=(Alarm(2, "CORRUPT"),))
    observation = dataclasses.replace(observation, status=alarms)
    assert "endpoint hashkv --cluster" in finding_of(observation, "alarm").message
    assert edits(observation) == []


def test_the_cluster_version_is_taken_from_members_that_answer() -> None:
    observation = with_status(three(), 2, **SILENT)
    alarms = dataclasses.replace(observation.status, alarms=(Alarm(2, "CORRUPT"),))
    for version in ("3.5.0", "not_decided"):
        others = with_status(observation, 1, cluster_version=version)
        others = with_status(others, 3, cluster_version=version)
        others = dataclasses.replace(others, status=alarms)
        assert "endpoint hashkv --cluster" in finding_of(others, "alarm").message, version


def test_a_wiped_node_needs_a_rejoin_number_that_was_never_used() -> None:
    observation = wiped(three())
    assert [finding.key for finding in analyze(observation).findings] == ["wiped", "no-answer"]
    assert edits(observation) == REJOIN
    # The wiped node no longer has the last number; the stack does.
    assert edits(wiped(three(rejoin=4))) == ["10.10.10.11: { etcd_seq: 2, etcd_rejoin: 5 }"]


def test_a_reinstalled_system_with_its_data_is_repaired() -> None:
    observation = wiped(three(), data="whole")
    assert "its data is still in /data/etcd" in finding_of(observation, "reinstalled").message
    assert edits(observation) == REPAIR


def test_a_mount_is_proposed_for_an_unmounted_disk() -> None:
    lost = {"stage": "lost", "data": "none", "missing_mount": "/data", "unit": "failed"}
    observation = with_status(with_facts(three(), 2, **lost), 2, **SILENT)
    assert "`mount /data`" in finding_of(observation, "not-mounted").message
    assert "etcd_rejoin" not in " ".join(edits(observation))
    bare = wiped(three(), missing_mount="/data")
    assert "`mount /data`" in finding_of(bare, "not-mounted").message
    assert edits(bare) == []


def test_a_data_directory_in_memory_is_reported() -> None:
    lost = {"stage": "lost", "data": "none", "file_system": "tmpfs", "unit": "failed"}
    observation = with_status(with_facts(three(), 2, **lost), 2, **SILENT)
    assert "in memory (tmpfs)" in finding_of(observation, "data-lost").message
    assert edits(observation) == REJOIN


def test_a_partial_data_directory_counts_as_lost() -> None:
    observation = with_status(
        with_facts(three(), 2, stage="lost", data="part", unit="failed"), 2, **SILENT
    )
    assert "only a part of the member" in finding_of(observation, "data-lost").message
    assert edits(observation) == REJOIN


def test_a_node_that_never_joined_is_not_reported_as_wiped() -> None:
    observation = wiped(three())
    without = tuple(
        listed_member(member) for member in observation.cluster.members if member.name != "etcd-2"
    )
    observation = dataclasses.replace(observation, status=ClusterStatus(without))
    assert "wiped" not in {finding.key for finding in analyze(observation).findings}


def test_the_data_directory_is_an_argument_of_the_inspection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    commands: list[str] = []

    def run(_: object, command: str, offer: ProgramOffer, _seconds: float) -> tuple[int, str, str]:
        assert offer.program == agent_file.agent()
        commands.append(command)
        return 0, '{"schema": 1, "owner": "", "program": "", "stage": "none"}', ""

    monkeypatch.setattr(client, "run_command", run)
    files = three().cluster.members[1].files
    assert files is not None
    ssh_client = client.SshClient(None, files.login)  # type: ignore[arg-type]
    inspected = nodes.inspect("etcd", files.data_dir, ssh_client)
    assert isinstance(inspected, Facts)
    (command,) = commands
    assert command.startswith("sudo -n sh -c ")
    assert command.endswith(" facts --cluster etcd --data /data/etcd --brief")


def test_a_running_member_has_no_finding_about_a_crash() -> None:
    observation = with_facts(three(), 2, crash="", crash_kind="")
    assert analyze(observation).findings == ()
    assert isinstance(facts(observation.cluster.members[1]), Facts)
    assert model.quorum(3) == 2


def test_no_restore_is_proposed_while_missing_disks_have_the_data():
    observation = three()
    for seq, mount in ((1, "/data"), (2, "/data"), (3, "")):
        lost = {"stage": "lost", "data": "none", "missing_mount": mount, "unit": "failed"}
        observation = with_facts(observation, seq, is_enabled=False, **lost)
        observation = with_status(observation, seq, **SILENT)
    text = " ".join(map(str, analyze(observation).findings))
    assert "first mount the disk of etcd-1 and etcd-2" in text
    assert "restore" not in text
    assert "rejoin" not in text


@pytest.mark.parametrize("is_copy", [True, False])
def test_hidden_data_is_a_problem_unless_it_is_a_copy_of_the_member(is_copy):
    hidden = (HiddenData("/data/etcd/member", "/data", 1, is_copy),)
    assert finding_of(with_facts(three(), 2, hidden_data=hidden), "hidden-data").note is is_copy
