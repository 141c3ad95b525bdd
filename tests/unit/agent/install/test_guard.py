"""A node refuses removals by itself, and keeps a final snapshot."""

import hashlib
import os
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.install import final_snapshot, guard, uninstall
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.system import host
from etcd_component.shared.adoption.adoption_record import SWITCHED, NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from tests.support.running.processes import needs_proc
from tests.unit.agent.command_lines import parsed, refusal
from tests.unit.agent.installed import member
from tests.unit.helpers.codes import Code, refuses

__all__ = ["member"]


@pytest.fixture
def node(member, monkeypatch):
    data = str(member.root / "data")
    member.write(member.paths.claim, str(Claim("us", "etcd-1", "10.0.0.1", 2379, 2380, data, data)))
    member.configure(JOINED)
    member.write(member.root / "data/member/snap/db", "all keys")
    member.unit = type(member)(member.root).unit
    monkeypatch.setattr(host, "free_mib", lambda _: 1000)
    return member


def run(line):
    assert refusal(line) == ""
    parsed(line).command.load()(parsed(line))


def snapshots():
    return [file.read_bytes() for file in final_snapshot.FINAL_SNAPSHOTS.glob("*")]


def begin_restore(node):
    node.paths.membership.unlink()
    (node.root / "data/member").rename(node.root / "data/member.before-restore-1-20260101-120000")


@pytest.mark.parametrize("line", ["leave", "leave --yes", "uninstall --yes", "guard --remove"])
def test_safeguard_refuses_every_removal_until_it_is_off(node, line):
    run("guard --safeguard")
    assert refusal(line) == Code("safeguard-set").saying("protected by etcd_safeguard")
    run("guard")
    assert refusal(line) == ""


def test_damaged_guard_file_counts_as_the_safeguard(node):
    node.write(node.paths.guard, "")
    assert f"`rm {node.paths.guard}`" in refusal("uninstall --yes")
    node.paths.guard.unlink()
    assert refusal("uninstall --yes") == ""


@pytest.mark.parametrize("prepare", [id, begin_restore, lambda it: it.paths.membership.unlink()])
def test_member_is_only_uninstalled_by_a_destroy_which_keeps_a_snapshot(node, prepare, capsys):
    run("guard")
    prepare(node)
    assert refusal("uninstall --remove-data") == Code("uninstall-of-member").saying(
        "has not left its cluster"
    )

    run("guard --remove")
    run("uninstall --remove-data")

    assert snapshots() == [b"all keys" + hashlib.sha256(b"all keys").digest()]
    (file,) = final_snapshot.FINAL_SNAPSHOTS.iterdir()
    assert file.stat().st_mode & 0o777 == 0o600
    assert f"Its final snapshot is {file}." in capsys.readouterr().out
    assert list((node.root / "data").iterdir()) == []
    assert "kill" not in [call[0] for call in node.systemctl_calls]


def test_resumed_uninstall_does_not_call_a_former_copy_the_final_snapshot(node, capsys):
    (node.root / "data/member/snap/db").unlink()
    node.write(node.root / "data/member.before-restore-1-20260101-120000/snap/db", "former keys")
    run("uninstall --remove-data")
    assert "made from the copy member.before-restore-1-20260101-120000" in capsys.readouterr().out


@needs_proc
@pytest.mark.parametrize("deleted", ["data/member/snap", "data"])
def test_deleted_database_is_saved_with_its_last_writes(node, monkeypatch, deleted):
    monkeypatch.setattr(host, "PROC", Path("/proc"))
    monkeypatch.setattr(next_start, "_ready_pid", lambda _: os.getpid())
    with (node.root / "data/member/snap/db").open("ab") as database:
        database.write(b", flushed at the stop")
        monkeypatch.setattr(uninstall, "_remove_unit", lambda _: database.close())
        shutil.rmtree(node.root / deleted)
        run("uninstall --remove-data")
    assert [each[:-32] for each in snapshots()] == [b"all keys, flushed at the stop"]


def test_destroy_warns_if_no_database_is_left(node, capsys):
    (node.root / "data/member/snap/db").unlink()
    run("uninstall --remove-data")
    assert "warning: etcd-1 keeps no final snapshot" in capsys.readouterr().out
    assert not (node.root / "data/member").exists()


def test_files_of_others_in_the_data_directory_stay(node, capsys):
    for name in ("mine.db", "member.bak/db", "restore-2/db", "member.left-20260101-000000/db"):
        node.write(node.root / "data" / name, "keys")
    run("uninstall --remove-data")
    assert {path.name for path in (node.root / "data").iterdir()} == {
        "member.bak",
        "mine.db",
        "restore-2",
    }
    assert "other files (member.bak, mine.db, restore-2) were kept" in capsys.readouterr().out


@pytest.mark.parametrize(
    "name",
    [
        "member.before-restore-manual",
        "member.before-restore-1",
        "member.removed-by-hand",
        "member.removed-by-hand-20260101-120000",
        "member.left-20260101",
        "member.attempt-20260101-120000.tar",
        "member.before-rejoin-20260101-120000-copy",
        "restore-20260101",
    ],
)
def test_a_copy_whose_name_only_resembles_ours_stays_and_is_named(node, capsys, name):
    labels = (
        "attempt",
        "before-rejoin",
        "before-restore-0",
        "before-restore-12",
        "left",
        "removed",
    )
    ours = [f"member.{label}-20260101-120000{pid}" for label in labels for pid in ("", "-4711")]
    for each in (name, *ours):
        node.write(node.root / "data" / each / "snap/db", "keys")
    run("uninstall --remove-data")
    assert [path.name for path in (node.root / "data").iterdir()] == [name]
    assert (node.root / "data" / name / "snap/db").read_text() == "keys"
    assert f"other files ({name}) were kept" in capsys.readouterr().out


def test_the_prepared_data_of_a_restore_with_a_long_number_is_deleted(node):
    node.write(node.paths.restore_request, "261201 digest\n")
    node.write(node.root / "data/restore-261201/member/snap/db", "keys")
    run("uninstall --remove-data")
    assert list((node.root / "data").iterdir()) == []


def test_the_final_snapshot_is_not_made_from_a_newer_copy_of_a_person(node):
    begin_restore(node)
    node.write(node.root / "data/member.before-upgrade/snap/db", "other keys")
    os.utime(node.root / "data/member.before-upgrade/snap/db", (2**32, 2**32))
    run("uninstall --remove-data")
    assert [each[:-32] for each in snapshots()] == [b"all keys"]


def test_member_that_has_left_is_uninstalled_without_a_snapshot(node):
    run("guard")
    node.paths.membership.unlink()
    node.write(node.paths.left, "")
    run("uninstall --remove-data")
    assert snapshots() == []


def test_instance_that_never_joined_is_not_guarded(node):
    node.configure("initial-cluster-state: new\n")
    run("guard --safeguard")
    assert refusal("uninstall --remove-data") == refusal("leave") == ""


@pytest.mark.parametrize("line", ["guard --remove", "uninstall --remove-data"])
def test_nothing_stops_without_space_for_the_snapshot(node, monkeypatch, line):
    monkeypatch.setattr(host, "free_mib", lambda _: 0)
    with pytest.raises(Refusal, match="or set etcd_final_snapshot: false"):
        run(line)
    assert node.systemctl_calls == []
    run(f"{line} --no-final-snapshot")
    assert snapshots() == []


def test_data_stays_if_the_snapshot_cannot_be_written(node):
    node.write(final_snapshot.FINAL_SNAPSHOTS, "a file")
    with pytest.raises(FileExistsError):
        run("uninstall --remove-data")
    assert (node.root / "data/member/snap/db").exists()


def test_data_stays_if_the_snapshot_would_be_inside_it(node):
    final_snapshot.FINAL_SNAPSHOTS.parent.symlink_to(node.root / "data")
    run("uninstall --remove-data")
    assert (node.root / "data/member/snap/db").exists()


def test_member_may_leave_once_its_adoption_has_finished(node, capsys):
    run("adopted")
    assert "has no adoption to finish" in capsys.readouterr().out
    markers.note_adoption(node.paths, NodeAdoption("ab", unit="former.service"))
    with pytest.raises(Refusal, match=r"still belongs to its former unit former\.service"):
        run("adopted")
    markers.note_adoption(node.paths, NodeAdoption("ab").with_stage(SWITCHED))
    assert "cannot leave while the adoption has not finished" in refusal("leave")
    run("adopted")
    assert refusal("leave") == ""


@pytest.mark.parametrize(
    ("marker", "text", "message"),
    [
        ("former-stack", "{}", "while the adoption has not finished"),
        ("adoption.json", "{", "adoption.json is damaged"),
        (
            "adoption.json",
            '{"format": 1, "cluster_id": "ab", "stage": "returning", "has_finished": true}',
            "while the hand-back has not finished",
        ),
    ],
)
def test_member_that_may_have_another_owner_cannot_leave(node, marker, text, message):
    node.write(node.paths.etc / marker, text)
    assert message in refusal("leave")


def test_member_that_a_given_up_restore_has_stopped_may_leave(node):
    markers.note_stopped_for_restore(node.paths)
    assert refusal("leave") == ""


@pytest.mark.parametrize("prepare", [id, begin_restore])
def test_member_that_a_refused_destroy_has_unguarded_goes_only_with_its_cluster(node, prepare):
    prepare(node)
    run("guard")
    run("removal-check")
    run("guard --remove")
    for _ in range(2):
        with pytest.raises(Refusal, match="does not destroy the whole cluster"):
            run("removal-check")
    assert refusal("uninstall --remove-data") == ""


@pytest.mark.parametrize(
    "prepare",
    [
        lambda node: markers.note_left(node.paths, []),
        lambda node: node.configure("initial-cluster-state: new\n"),
        lambda node: markers.note_adoption(node.paths, NodeAdoption("ab", unit="former.service")),
        lambda node: node.paths.former_stack.write_text("{}"),
    ],
    ids=["left", "never joined", "handed back", "given back"],
)
def test_removal_check_passes_if_no_member_would_be_erased(node, prepare, capsys):
    prepare(node)
    run("removal-check")
    assert "would erase no member" in capsys.readouterr().out


def test_removal_check_believes_the_cluster_over_the_files_of_the_node(node, monkeypatch):
    monkeypatch.setattr(guard.EtcdClient, "fault", lambda _: "")
    monkeypatch.setattr(guard, "is_unknown_to_peers", lambda *_: True)
    run("removal-check")

    node.configure("initial-cluster-state: existing\n")
    node.have_data()
    monkeypatch.setattr(guard, "is_listed_by_peers", lambda *_: True)
    with refuses("partial-destroy-of-member"):
        run("removal-check")


def test_fence_keeps_its_list_through_a_refused_destroy_until_the_stack_forgets_it(node):
    run("guard --left-behind etcd-2=https://10.0.0.2:2380")
    run("guard --remove")
    assert [peer.name for peer in node_state.read(node.paths).left_behind] == ["etcd-2"]
    run("guard")
    assert node_state.read(node.paths).left_behind == ()


def test_destroy_without_the_disk_for_the_snapshot_leaves_the_guard(joined):
    joined.run("guard")
    joined.lose_disk(paths.FINAL_SNAPSHOTS)
    joined.refuses("guard --remove", Code("disk-not-mounted"))


def test_destroy_without_space_for_the_snapshot_leaves_the_guard(joined):
    joined.run("guard")
    joined.free_mib = 0
    joined.refuses("guard --remove", "the final snapshot needs")


@pytest.mark.parametrize("line", ["guard --remove", "uninstall --remove-data"])
def test_destroy_gives_the_member_of_an_unfinished_takeover_back(joined, etcd, line):
    joined.run("guard --safeguard")
    markers.begin_takeover(joined.paths)
    markers.forget_files_of_stack(joined.paths)
    joined.write(joined.paths.claim, str(replace(claim_file.read(joined.paths), owner="new")))
    joined.run(f"{line} --owner new")
    assert claim_file.read(joined.paths).owner == "ours"
    assert etcd.state.has_safeguard
    assert etcd.changes == []


def test_listed_member_of_an_interrupted_join_is_not_uninstalled(joined):
    joined.run("guard")
    markers.note_membership(joined.paths, "initial-cluster-state: existing\n")
    joined.refuses("uninstall --owner ours --remove-data", Code("uninstall-of-member"))
