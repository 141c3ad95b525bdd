"""Rejoin of members whose data is corrupted, outdated, incomplete or of another member."""

from __future__ import annotations

import pytest

from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import Done, Members, credentials, in_parallel, killed_at, program
from tests.unit.helpers.agent_calls import facts_in

VOTERS = {"etcd-1": "voter", "etcd-2": "voter", "etcd-3": "voter"}
LONG_WAITS: dict[str, float] = {"can_run": 8, "start": 20}

ROLL_BACK = "systemctl stop etcd && rm -rf /data/etcd/member && mv /data/older /data/etcd/member"
FLIP = (
    "systemctl stop etcd; for page in $(seq 2 400); do printf '\\377\\376\\375\\374' |"
    " dd of=/data/etcd/member/snap/db bs=1 seek=$((page * 512)) conv=notrunc status=none"
    " 2>/dev/null; done"
)


def rejoin(members: Members, seq: int, number: int = 1, *, check: bool = True) -> Done:
    """Run the join that Pulumi runs when etcd_rejoin was raised."""
    return members.run(
        seq,
        "join",
        *("--rejoin", str(number), "--version", members.version),
        *("--peers", members.urls(peer for peer in members.seqs if peer != seq)),
        stdin=credentials(),
        check=check,
    )


def copies(members: Members, seq: int) -> list[str]:
    result = members.shell(seq, "ls -d /data/etcd/member.before-rejoin-* 2>/dev/null || :")
    return result.split()


def keep_older_copy(members: Members, seq: int) -> None:
    """Copy the data, like a snapshot of a virtual machine, and write more keys afterwards."""
    members.shell(
        seq, "systemctl stop etcd && cp -a /data/etcd/member /data/older && systemctl start etcd"
    )
    for number in range(30):
        members.put(1, f"later {number}", "yes")


def roll_back(members: Members, seq: int) -> None:
    keep_older_copy(members, seq)
    members.shell(seq, ROLL_BACK)
    members.shell(seq, "systemctl start --no-block etcd")
    eventually("etcd panics", lambda: "tocommit" in members.run(seq, "facts").stdout)


def damage(members: Members, seq: int) -> None:
    """Write some keys, so that the database has pages for them, and then flip bytes in it."""
    for number in range(50):
        members.put(1, f"key {number}", "x" * 2000)
    members.shell(seq, FLIP)
    members.shell(seq, "systemctl start --no-block etcd")
    eventually("the facts name the reason", lambda: fact(members, seq, "crash") != "")


def fact(members: Members, seq: int, name: str) -> str:
    return str(getattr(facts_in(members.run(seq, "facts").stdout), name))


@pytest.fixture
def three(three: Members) -> Members:
    """The members of the last test, without the records and copies of earlier rejoins."""
    three.waits = LONG_WAITS
    forget = "rm -rf /etc/etcd/etcd/rejoin* /data/etcd/member.before-rejoin-*"
    in_parallel(lambda seq: three.shell(seq, forget), three.seqs)
    return three


# ---- etcd_rejoin with data


def test_rolled_back_member_rejoins_and_its_old_data_is_kept(three: Members) -> None:
    former = three.member_id(3)
    roll_back(three, 3)
    assert "tocommit" in fact(three, 3, "crash")
    assert len(fact(three, 3, "crash")) <= 300
    assert fact(three, 3, "crash_kind") == "data"
    assert "crash       does not run: tocommit" in three.run(3, "status", check=False).stdout

    done = rejoin(three, 3)

    (kept,) = copies(three, 3)
    assert f"its data was moved to {kept}" in done.stdout
    assert "tocommit" in done.stdout
    assert "warning" not in done.stdout
    assert three.roles() == VOTERS
    assert three.member_id(3) != former
    assert three.get(3, "later 29") == "yes"
    assert three.shell(3, f"ls {kept}/wal/*.wal")
    assert three.shell(3, "cat /etc/etcd/etcd/rejoin") == "1"
    assert fact(three, 3, "crash") == ""
    # The same number in the inventory has no further effect.
    process = three.pid(3)
    assert "data was moved to" not in rejoin(three, 3).stdout
    assert three.pid(3) == process
    assert copies(three, 3) == [kept]


@pytest.mark.slow
def test_rejoin_does_not_change_a_running_member(three: Members) -> None:
    process, former = three.pid(3), three.member_id(3)

    done = rejoin(three, 3)

    assert "etcd-3: runs with its data" in done.stdout
    assert (three.pid(3), three.member_id(3)) == (process, former)
    assert copies(three, 3) == []
    assert three.shell(3, "cat /etc/etcd/etcd/rejoin") == "1"


@pytest.mark.slow
def test_rejoin_is_refused_if_a_port_conflict_stops_etcd(three: Members) -> None:
    three.shell(
        3,
        "systemctl stop etcd && systemd-run -q --unit foreign perl -MIO::Socket::INET -e 'my @s ="
        f' IO::Socket::INET->new(LocalAddr => "{three.address(3)}:2380", Listen => 1, ReuseAddr =>'
        " 1) or die; sleep' && sleep 0.5; systemctl start --no-block etcd",
    )
    eventually("the facts name the reason", lambda: fact(three, 3, "crash") != "")
    assert "address already in use" in fact(three, 3, "crash")
    assert fact(three, 3, "crash_kind") == "machine"

    refused = rejoin(three, 3, check=False)

    three.shell(3, "systemctl stop foreign")
    assert refused.returncode == 1
    assert "new data would not fix that" in refused.stderr
    assert "address already in use" in refused.stderr
    assert copies(three, 3) == []
    three.shell(3, "systemctl restart etcd")


@pytest.mark.slow
@pytest.mark.parametrize("alarm_names", ["the member", "no member"])
def test_rejoin_of_a_corrupt_member_disarms_its_alarm(three: Members, alarm_names: str) -> None:
    three.put(1, "kept", "yes")
    former = three.member_id(2)
    member_id = former if alarm_names == "the member" else "0"
    raised = {"action": "ACTIVATE", "memberID": member_id, "alarm": "CORRUPT"}
    three.call(1, "maintenance/alarm", raised, three.token(1))

    done = rejoin(three, 2)

    assert "the alarm CORRUPT is raised for its data" in done.stdout
    assert "is disarmed" in done.stdout
    assert len(copies(three, 2)) == 1
    assert three.is_healthy()
    assert three.member_id(2) != former
    assert three.get(2, "kept") == "yes"


@pytest.mark.slow
def test_removed_member_rejoins_and_its_old_data_is_kept(three: Members) -> None:
    three.remove_by_hand(3)

    rejoin(three, 3)

    assert len(copies(three, 3)) == 1
    assert three.roles() == VOTERS


# ---- wiped nodes

WIPE = (
    "systemctl stop etcd; systemctl disable -q etcd; rm -rf /etc/etcd /data /usr/local/sbin/etcd*"
    " /etc/systemd/system/etcd.service /run/etcd-node; systemctl daemon-reload"
)


@pytest.mark.slow
def test_repair_of_a_wiped_node_suggests_etcd_rejoin(three: Members) -> None:
    former = three.member_id(2)
    three.shell(2, WIPE)
    three.prepare(2)
    three.waits = {**LONG_WAITS, "peers": 4}
    for peers in (["--peers", three.urls([1, 3])], []):
        options = ["--repair", "1", "--version", three.version, *peers]

        refused = three.run(2, "join", *options, stdin=credentials(), check=False)

        assert refused.returncode == 1
        assert "set etcd_rejoin on this host to 1" in refused.stderr
        assert "founder" not in refused.stderr
        assert three.member_id(2) == former
    three.waits = LONG_WAITS
    rejoin(three, 2)
    assert three.roles() == VOTERS


@pytest.mark.slow
def test_facts_of_a_wiped_node_show_whether_data_exists(three: Members) -> None:
    three.send_program(2, path="/root/etcd-node")
    facts = "/root/etcd-node facts --cluster gone --data"
    existing = facts_in(three.shell(2, f"{facts} /data/etcd"))
    assert (existing.stage, existing.data) == ("none", "whole")
    missing = facts_in(three.shell(2, f"{facts} /nowhere; rm /root/etcd-node"))
    assert (missing.owner, missing.stage, missing.data) == ("", "none", "none")


# ---- incomplete and foreign data


@pytest.mark.slow
def test_rejoin_replaces_data_without_a_write_ahead_log(three: Members) -> None:
    """etcd would otherwise reuse the old database and miss the writes since then."""
    three.shell(3, "systemctl stop etcd && rm -r /data/etcd/member/wal")
    three.put(1, "meanwhile", "yes")
    assert fact(three, 3, "stage") == "lost"
    assert fact(three, 3, "data") == "part"

    done = rejoin(three, 3)

    (kept,) = copies(three, 3)
    assert f"was incomplete; it was moved to {kept}" in done.stdout
    assert three.roles() == VOTERS
    assert three.get(3, "meanwhile") == "yes"
    hashes = {three.call(seq, "maintenance/hash", token=three.token(1))["hash"] for seq in (1, 3)}
    assert len(hashes) == 1


@pytest.mark.slow
def test_rejoin_is_refused_while_the_data_disk_is_not_mounted(three: Members) -> None:
    former = three.member_id(3)
    three.shell(
        3,
        "systemctl stop etcd && mv /data/etcd/member /data/elsewhere"
        " && echo 'tmpfs /data/etcd tmpfs noauto 0 0' >>/etc/fstab",
    )
    try:
        assert fact(three, 3, "missing_mount") == "/data/etcd"
        refused = rejoin(three, 3, check=False)
        assert "/data/etcd is not mounted" in three.run(3, "status", check=False).stdout
    finally:
        three.shell(3, "sed -i '/data.etcd/d' /etc/fstab; systemctl daemon-reload")

    assert refused.returncode == 1
    assert "/etc/fstab lists a disk for /data/etcd, but it is not mounted" in refused.stderr
    assert three.member_id(3) == former
    three.shell(3, "mv /data/elsewhere /data/etcd/member && systemctl start etcd")
    eventually("it is back with its data", three.is_healthy)


@pytest.mark.slow
def test_rejoin_is_refused_if_etcd_may_not_read_its_data(three: Members) -> None:
    three.shell(3, "systemctl stop etcd; chown -R root /data/etcd/member; chmod -R go= /data/etcd")
    three.shell(3, "systemctl start --no-block etcd")
    eventually("the facts name the reason", lambda: "ermission denied" in fact(three, 3, "crash"))
    assert fact(three, 3, "crash_kind") == "machine"

    refused = rejoin(three, 3, check=False)

    assert refused.returncode == 1
    assert "new data would not fix that" in refused.stderr
    assert copies(three, 3) == []
    three.shell(3, "chown -R etcd /data/etcd/member; systemctl restart etcd")


@pytest.mark.slow
def test_member_without_its_database_does_not_start_and_can_rejoin(three: Members) -> None:
    """etcd would replay the log, which may not contain all writes."""
    three.put(1, "kept", "yes")
    three.shell(3, "systemctl stop etcd; rm -r /data/etcd/member/snap")
    three.shell(3, "systemctl start --no-block etcd; sleep 3")
    assert three.pid(3) == 0
    assert fact(three, 3, "crash_kind") == "data"

    assert "is missing" in rejoin(three, 3).stdout

    assert three.roles() == VOTERS
    assert three.get(3, "kept") == "yes"
    assert len(copies(three, 3)) == 1


@pytest.mark.slow
def test_etcd_does_not_start_with_the_data_of_another_member(three: Members) -> None:
    """Two processes with the same member ID would have two votes."""
    packed = three.shell(1, "tar -C /data/etcd -czS member | base64 -w 0")
    three.shell(3, "systemctl stop etcd; mv /data/etcd/member /data/own")
    three.shell(3, "base64 -d | tar -C /data/etcd -xz", stdin=packed)
    before = three.roles()

    three.shell(3, "systemctl start --no-block etcd; sleep 3")

    assert three.pid(3) == 0
    assert "belongs to another member" in fact(three, 3, "crash")
    assert fact(three, 3, "crash_kind") == "data"
    assert three.roles() == before
    # With its own data the member starts again.
    three.shell(3, "mv /data/etcd/member /data/foreign; mv /data/own /data/etcd/member")
    three.shell(3, "systemctl start etcd")
    eventually("all members are healthy", three.is_healthy)
    # A rejoin moves the foreign data away, like corrupted data.
    three.shell(
        3, "systemctl stop etcd; rm -r /data/etcd/member; mv /data/foreign /data/etcd/member"
    )
    assert "belongs to another member" in rejoin(three, 3).stdout
    assert three.roles() == VOTERS
    assert len(copies(three, 3)) == 1


STEPS = {
    "stopped": killed_at("data_directory.set_aside"),
    "set aside": killed_at("data_directory.set_aside", when="return"),
    "removed": killed_at("connection.call", "cluster/member/remove", when="return"),
    "added": killed_at("connection.call", "cluster/member/add", when="return"),
    "started": killed_at("connection.call", "cluster/member/promote"),
    "promoted": killed_at("connection.call", "cluster/member/promote", when="return"),
}


@pytest.mark.slow
def test_rejoin_that_is_killed_at_each_step_is_continued_by_the_next_run(three: Members) -> None:
    roll_back(three, 3)
    for step, code in STEPS.items():
        three.send_program(3, program(code))
        killed = rejoin(three, 3, check=False)
        assert killed.returncode not in {0, 1}, (step, killed.stdout, killed.stderr)
        assert three.shell(3, "cat /etc/etcd/etcd/rejoin 2>/dev/null || echo none") == "none"

    three.send_program(3)
    rejoin(three, 3)

    assert len(copies(three, 3)) == 1
    assert three.roles() == VOTERS
    assert three.get(3, "later 29") == "yes"
    assert three.shell(3, "cat /etc/etcd/etcd/rejoin") == "1"


# ---- on clusters of their own


@pytest.mark.slow
def test_corrupted_member_rejoins_only_with_a_quorum_of_the_others(cluster: Cluster) -> None:
    three = cluster(3, waits=LONG_WAITS).bootstrap(access=True)
    damage(three, 3)
    assert fact(three, 3, "crash_kind") == "data"
    three.stop(2)

    refused = rejoin(three, 3, check=False)

    assert refused.returncode == 1
    assert "2 of 3 voters must be healthy without it, but 0 are" in refused.stderr
    assert "Start the other members" in refused.stderr
    assert "No changes were made" in refused.stderr
    assert copies(three, 3) == []
    assert three.shell(3, "ls /data/etcd/member/wal/*.wal")
    assert three.shell(3, "cat /etc/etcd/etcd/rejoin 2>/dev/null || echo none") == "none"
    three.shell(2, "systemctl start etcd")
    eventually(
        "the other members accept writes", lambda: three.put(1, "again", "yes").get("header")
    )
    assert "data was moved to" in rejoin(three, 3).stdout
    assert len(copies(three, 3)) == 1
    assert three.roles() == VOTERS
    assert three.get(3, "key 49") == "x" * 2000


@pytest.mark.slow
def test_rejoin_warns_about_writes_that_the_other_members_lack(cluster: Cluster) -> None:
    """The other members were rolled back to an older state."""
    three = cluster(3, waits=LONG_WAITS).bootstrap(access=True)
    for seq in (1, 2):
        three.shell(
            seq, "systemctl stop etcd; cp -a /data/etcd/member /data/older; systemctl start etcd &"
        )
        eventually("it is back", three.is_healthy)
    for number in range(40):
        three.put(3, f"late {number}", "yes")
    three.shell(3, "systemctl stop etcd")
    in_parallel(lambda seq: three.shell(seq, f"{ROLL_BACK}"), [1, 2])
    in_parallel(lambda seq: three.shell(seq, "systemctl start etcd"), [1, 2])
    # Corrupt its database as well, else the member could simply start again.
    three.shell(3, FLIP)

    done = rejoin(three, 3)

    (kept,) = copies(three, 3)
    assert "its data may hold writes that the others lack: it has entries up to" in done.stdout
    assert kept in done.stdout
    assert three.roles() == VOTERS


@pytest.mark.slow
def test_rejoin_is_refused_in_a_cluster_of_two(cluster: Cluster) -> None:
    two = cluster(2, waits=LONG_WAITS).bootstrap()
    damage(two, 2)

    refused = rejoin(two, 2, check=False)

    assert refused.returncode == 1
    assert "A cluster of 2 cannot lose a voter: restore a snapshot" in refused.stderr
    assert "No changes were made" in refused.stderr
    assert copies(two, 2) == []


@pytest.mark.slow
def test_new_instance_joins_neither_by_a_repair_nor_during_a_corrupt_alarm(
    cluster: Cluster,
) -> None:
    two = cluster(3, waits=LONG_WAITS).bootstrap([1, 2], access=True)
    options = ["--repair", "1", "--version", two.version, "--peers", two.urls([1, 2])]

    refused = two.run(3, "join", *options, stdin=credentials(), check=False)

    assert refused.returncode == 1
    assert "etcd_repair does not join members: set etcd_rejoin on this host to 1" in refused.stderr
    assert not two.has_process(3)
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}

    raised = {"action": "ACTIVATE", "memberID": "0", "alarm": "CORRUPT"}
    two.call(1, "maintenance/alarm", raised, two.token(1))

    refused = two.join(3, check=False)

    assert "etcd does not know whose data is wrong, so no member can join" in refused.stderr
    result = two.call(1, "maintenance/alarm", {"action": "GET"}, two.token(1))
    assert [alarm["alarm"] for alarm in result["alarms"]] == ["CORRUPT"]
    assert "etcd-3" not in two.roles()
