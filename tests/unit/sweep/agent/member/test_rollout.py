"""A member restarts with other settings, another version or at another address."""

import pytest

from tests.unit.agent import wal_files
from tests.unit.agent.fake_cluster import VERSION
from tests.unit.sweep.agent.member.permitted import (
    EARLY_START,
    FAILURE,
    REBOOT,
    SPACE_TRIAL,
    UNFINISHED_FILE,
)
from tests.unit.sweep.agent.member.steps import NEXT_MINOR
from tests.unit.sweep.harness import Permitted

NEW_URL = "https://10.0.0.5:2380"
ROLLBACK = Permitted(
    "extra stops",
    "A failed start puts the former version back.",
    FAILURE,
    at=r"^systemctl (re)?start",
)


@pytest.mark.sweeps("etcd-node rollout")
def test_the_leader_restarts_with_new_settings(node, member, sweep):
    member.settings, node.etcd.leader, node.stops_left = "log-level: warn\n", 1, 1
    member.config().run()
    leader = Permitted("etcd leader", "The boot was the restart, and it was elected again.", REBOOT)
    end = sweep(node, member.rollout("--repair 1"), SPACE_TRIAL, UNFINISHED_FILE, leader)
    assert member.settings in end["etcd.service runs with etcd.yaml"]
    assert end["etcd leader"] != 1


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node rollout")
def test_a_member_restarts_with_other_ports(node, member, sweep):
    member.client_port, member.peer_port, node.stops_left = 2479, 2480, 1
    member.claim().run()
    member.config().run()
    restart = Permitted("extra stops", EARLY_START.reason, REBOOT, at=EARLY_START.at)
    end = sweep(node, member.rollout(), SPACE_TRIAL, UNFINISHED_FILE, restart)
    assert end["etcd member 1"]["peerURLs"] == ["https://10.0.0.1:2480"]


def declare(member, version):
    member.version, member.settings = version, f"only-for: {version}\n"
    member.binary().run()
    member.config().run()


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_the_leader_takes_a_snapshot_before_an_upgrade(node, member, sweep):
    member.version, node.etcd.leader = NEXT_MINOR, 1
    node.system.install_etcd(f"opt/etcd/versions/{NEXT_MINOR}/bin", NEXT_MINOR)
    end = sweep(node, member.binary())
    assert f"snapshots/etcd/before-{NEXT_MINOR}-from-{VERSION}.db" in end


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node rollout")
@pytest.mark.parametrize("has_old_entries", [False, True])
def test_a_member_is_upgraded(node, member, sweep, has_old_entries):
    if has_old_entries:
        log = node.etcd.data / "member/wal/0.wal"
        log.write_bytes(log.read_bytes() + wal_files.entry(1, b"/0/version"))
        log.rename(log.with_name(f"{0:016x}-{0:016x}.wal"))
    declare(member, NEXT_MINOR)
    # The fake keeps its old entries, so each run restarts it to leave them behind.
    node.etcd.leader, node.stops_left = 3, None if has_old_entries else 1
    end = sweep(node, member.rollout(), SPACE_TRIAL, *([] if has_old_entries else [ROLLBACK]))
    assert end["etcd version"] == NEXT_MINOR
    assert any(name.endswith(".snap") for name in end) == has_old_entries


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node rollout")
def test_a_member_is_downgraded(node, member, sweep):
    declare(member, "3.5.35")
    node.stops_left = 1
    end = sweep(node, member.rollout(), SPACE_TRIAL, ROLLBACK)
    assert (end["etcd version"], end["etcd downgrade"]) == ("3.5.35", "3.5")


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_a_downgrade_is_cancelled(node, member, sweep):
    node.etcd.downgrade = "3.5"
    assert not sweep(node, member.binary())["etcd downgrade"]


@pytest.mark.sweeps("etcd-node place-leader")
def test_the_leadership_goes_to_its_zone(node, sweep):
    command = node.command("place-leader --owner ours --name etcd-1 --voter etcd-3")
    assert sweep(node, command)["etcd leader"] == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "broken",
    [
        pytest.param(0, marks=pytest.mark.sweeps("etcd-node claim"), id="claim"),
        pytest.param(2, marks=pytest.mark.sweeps("etcd-node move-start"), id="move-start"),
        pytest.param(3, marks=pytest.mark.sweeps("etcd-node move"), id="move"),
    ],
)
def test_a_member_moves_to_another_address(node, member, sweep, broken):
    member.address, node.stops_left = "10.0.0.5", None
    update = [
        member.claim("--moved-from 10.0.0.1"),
        member.config(),
        member(f"move-start --peers etcd-1={NEW_URL}"),
        member(f"move --peers etcd-1={NEW_URL}"),
        member.rollout(),
    ]
    for step in update[:broken]:
        step.run()
    end = sweep(node, update[broken], then=lambda: [step.run() for step in update[broken + 1 :]])
    assert end["etcd member 1"]["peerURLs"] == [NEW_URL]
    assert " relay " not in end["etcd.service runs with unit"]
