"""What a start needs is missed while etcd still runs, and then no command restarts the member."""

import os
import subprocess
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd import wal
from etcd_component.agent.member.checks import data_check, installation_check, next_start
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import permissions
from etcd_component.agent.system.privileges import UnixUser
from etcd_component.shared.members.next_start import DATA, StartObstacle
from tests.support.running.processes import needs_proc
from tests.unit.agent.wal_files import entry, frame, metadata, record, varint
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd.databases import write_member

FIRST, SECOND, LAST = (f"wal/{number:016x}-{10 * number:016x}.wal" for number in range(3))
GONE = StartObstacle(DATA, "its WAL is gone")


def snapshot(index):
    return frame(record(5, b"\x08" + varint(index)))


@pytest.fixture(autouse=True)
def extended_attributes(monkeypatch):
    """Report no ACLs on a system whose Python cannot list them, such as macOS."""
    if not hasattr(os, "listxattr"):
        monkeypatch.setattr(os, "listxattr", lambda _: [], raising=False)


@pytest.fixture
def member(tmp_path):
    """Data whose files this process holds as etcd does, after a Raft snapshot at index 20."""
    member = tmp_path / "data/member"
    write_member(member)
    (member / "wal").mkdir()
    (member / "wal/0.tmp").touch()
    (member / FIRST).write_bytes(metadata() + snapshot(0) + entry(9))
    (member / SECOND).write_bytes(metadata() + entry(19))
    (member / f"snap/{1:016x}-{20:016x}.snap").write_text("snapshot")
    with (member / LAST).open("wb", buffering=0) as log, (member / "snap/db").open("rb"):
        log.write(metadata() + entry(20) + snapshot(20) + entry(21))
        log.truncate(4096)
        yield member


def problems(member, script, version="3.6.16"):
    subprocess.run(["sh", "-ec", script], cwd=member, check=True)
    return "; ".join(
        each.evidence for each in data_check.find_obstacles(member, os.getpid(), version)
    )


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("rm wal/*.wal", "the WAL files in"),
        ("rm -r wal", "member/wal is missing"),
        ("mv ../member ../old", "member is missing"),
        (f"rm {SECOND}", "the WAL file before"),
        (f"rm {FIRST} snap/*.snap", "newest .snap file"),
        (f"rm {FIRST}; truncate -s 0 snap/*.snap", "newest .snap file"),
        ("rm snap/db", "db is missing"),
        (": >snap/db", "because it is empty"),
    ],
)
def test_damage_is_seen(member, script, words):
    assert words in problems(member, script)


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("cp -a . ../new; mv ../member ../old; mv ../new ../member", "db was replaced"),
        (f"rm {LAST}", "deleted, renamed or replaced"),
        (f"mv {LAST} {LAST}.old", "deleted, renamed or replaced"),
        (f"cp {LAST} new; mv new {LAST}", "deleted, renamed or replaced"),
        (f": >{LAST}", "truncated or overwritten"),
        (f"cp {SECOND} {LAST}; truncate -s 4096 {LAST}", "truncated or overwritten"),
        ("mv snap/db snap/db.old; cp snap/db.old snap/db", "db was replaced"),
    ],
)
@needs_proc
def test_damage_to_open_files_is_seen(member, script, words):
    assert words in problems(member, script)


@pytest.mark.parametrize("script", [":", f"rm {FIRST} {SECOND}", "rm snap/*.snap", "rm wal/0.tmp"])
def test_files_that_no_start_needs_may_go(member, script):
    assert problems(member, script) == ""


def test_snapshot_from_the_leader_is_needed_before_3_7(member):
    (member / FIRST).write_bytes(metadata() + snapshot(0) + snapshot(8) + entry(9))
    assert problems(member, ":") == ""
    assert "newest .snap file" in problems(member, "rm snap/*.snap")
    assert problems(member, ":", "3.7.3") == ""


@pytest.mark.parametrize("later", [b"", entry(22) * 9], ids=["idle", "written since"])
@needs_proc
def test_long_file_is_followed_to_its_end_only_after_a_truncation(member, monkeypatch, later):
    real, followed = wal._frames, []
    monkeypatch.setattr(wal, "_frames", lambda it: (followed.append(1) or at for at in real(it)))
    with (member / LAST).open("wb", buffering=0) as log:
        log.write(metadata() + snapshot(20) + entry(21) * 50_000)
        assert problems(member, ":") == ""
        assert len(followed) < 10_000
        log.truncate(log.tell() // 2)
        log.write(later)
        assert "truncated" in problems(member, ":")


def test_start_check_comes_before_the_look_at_the_quorum(etcd, doomed):
    etcd.down = {2, 3}
    etcd.refuses("rollout", Code("next-start-would-fail").saying("could not start again"))


@needs_proc
def test_former_database_may_stay_open_beside_the_new_one(member):
    assert problems(member, "cp snap/db new; mv new snap/db")
    with (member / "snap/db").open("rb"):
        assert problems(member, ":") == ""


def test_process_that_shows_no_files_is_no_evidence(member):
    assert [*data_check.find_obstacles(member, 0, "3.6.16")] == []


def test_preallocated_file_is_no_wal(member):
    problems(member, "rm wal/*.wal")
    assert not node_state.holds_member(member.parent)


@pytest.mark.parametrize(
    ("looks", "lasting"),
    [([[GONE]] * 3, [GONE]), ([[GONE], [GONE], []], []), ([FileNotFoundError(), []], [])],
)
def test_only_what_lasts_counts(etcd, doomed, looks, lasting):
    doomed.side_effect = looks
    assert next_start.find_data_obstacles(etcd.instance) == lasting


def test_member_that_stops_meanwhile_has_no_obstacles(etcd, doomed):
    etcd.at(1, etcd.running.clear)
    assert next_start.find_data_obstacles(etcd.instance) == []


@pytest.fixture
def installed(machine, member, monkeypatch):
    """Returns the obstacles of an installation that belongs to the user who runs the tests."""
    machine.configure()
    key, program = machine.paths.pki / "token.key", machine.root / "bin/etcd"
    machine.write(key, "-----END")
    machine.write(program, "#!/bin/sh\necho etcd Version: 3.6.16\n")
    program.chmod(0o755)
    machine.write(
        machine.paths.settings, f"a: key={key},b\nlisten-peer-urls: https://127.0.0.1:1\n"
    )
    monkeypatch.setattr(installation_check, "EtcdClient", lambda _: SimpleNamespace(fault=str))
    monkeypatch.setattr(installation_check, "_user", lambda _: UnixUser(os.getuid(), os.getgid()))
    return lambda: [*installation_check.find_obstacles(Instance.load(machine.paths), 0, program)]


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("rm bin/etcd", "does not run"),
        (": >etc/etcd/etcd/pki/token.key", "token.key is missing or damaged"),
        ("chmod 400 data/member/snap/db", "may not write"),
        ("chmod 500 data", "may not write"),
    ],
)
def test_broken_installation_is_seen(machine, installed, script, words):
    assert installed() == []
    subprocess.run(["sh", "-ec", script], cwd=machine.root, check=True)
    (obstacle,) = installed()
    assert words in obstacle.evidence


@pytest.mark.parametrize(
    ("name", "fake", "words"),
    [
        ("_user", Mock(side_effect=KeyError), "the user or the group etcd is missing"),
        ("_is_gone", lambda _: True, "lacks the listen address 127.0.0.1"),
        ("EtcdClient", Mock(), "cannot be used"),
        ("permissions", Mock(denies=lambda *_: False), "chattr -ia"),
    ],
)
def test_changed_machine_is_seen(installed, monkeypatch, name, fake, words):
    monkeypatch.setattr(installation_check, name, fake)
    (obstacle,) = installed()
    assert words in obstacle.evidence + obstacle.cure


def test_only_the_bits_of_the_users_class_count(tmp_path):
    file = tmp_path / "file"
    file.touch()
    file.chmod(0o604)
    uid, gid = file.stat().st_uid, file.stat().st_gid
    users = UnixUser(uid, gid), UnixUser(uid + 1, gid + 1, (gid,)), UnixUser(uid + 1, gid + 1)
    assert [permissions.denies(file, user, os.R_OK) for user in users] == [False, True, False]
