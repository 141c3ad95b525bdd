"""Taking a backup, with a simulated member and stores in memory."""

from __future__ import annotations

import dataclasses
import errno
import os
import shutil
from contextlib import nullcontext
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.backup import report, show
from etcd_component.agent.backup import run as backup
from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.agent.backup.record import BackupRecord, forget_own_failures
from etcd_component.agent.commands import NODE
from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.etcd import observe, snapshot_file
from etcd_component.agent.runtime import disks, markers
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.options import BackupFirstOptions, BackupOptions
from etcd_component.agent.system import host, mounts, process
from etcd_component.agent.system.exposition import Exposition
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import AnswerTimeout, ConnectionRefused, Passing, WrongPassword
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.backups.stores import DeleteDenied, LocalError, StoreError
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.backup_settings import BackupSettings
from tests.unit.agent.backup.fake_member import DAY, HOUR, NOW, Member, member
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.memory_store import MemoryStore
from tests.unit.helpers.etcd.observed import answering

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

__all__ = ["machine", "member"]

ABANDONED_FILE = "etcd-20200101T000000Z-r1-0123abcd.db"
"""Left over from an interrupted upload."""


def refuse_connections(member, monkeypatch):
    def refuse(*_):
        raise ConnectionRefused("connection refused")

    monkeypatch.setattr(member, "call", refuse)
    monkeypatch.setattr("time.sleep", lambda _: pytest.fail("it waits for a stopped member"))


def change_files(member, age):
    """Let an update have changed the member's files so many seconds ago."""
    os.utime(member.machine.paths.etc, (member.now - age,) * 2)


def test_one_snapshot_is_stored_in_all_targets_and_verified(member: Member) -> None:
    member.run()
    assert member.snapshots == 1
    for store in member.stores.values():
        (stored,) = store.listing.backups
        assert stored.is_verified
        manifest = Manifest.parse(store.contents[stored.manifest].decode())
        assert (manifest.member, manifest.taken, manifest.revision) == ("etcd-1", NOW, 7)
        assert manifest.sha256 == manifest.stored_sha256
        assert (manifest.members, manifest.stored_size) == (("etcd-1",), len("snapshot 1"))
    target = member.record.targets["one"]
    assert (target.newest, target.verified, target.count, target.error) == (NOW, NOW, 1, "")
    assert not member.machine.paths.backup_work.exists()


@pytest.mark.parametrize("method", ["auth/authenticate", "maintenance/status"])
@pytest.mark.parametrize(
    ("error", "seconds", "snapshots"),
    [
        (Passing("leader changed"), Waits().login - 1, 1),
        (AnswerTimeout("no answer"), Waits().login - 1, 1),
        (Passing("no leader"), Waits().login + 1, 0),
        (WrongPassword("wrong"), 1, 0),
    ],
)
def test_a_backup_waits_for_an_election(member, monkeypatch, method, error, seconds, snapshots):
    clock, call = [0.0], member.call

    def electing(called, *arguments):
        if called == method and clock[0] < seconds:
            raise error
        return call(called, *arguments)

    member.machine.configure(f"{JOINED}\n")
    change_files(member, HOUR)
    monkeypatch.setattr(member, "call", electing)
    monkeypatch.setattr("time.monotonic", lambda: clock[0])
    monkeypatch.setattr("time.sleep", lambda pause: clock.append(clock.pop() + pause))
    with nullcontext() if snapshots else pytest.raises(Refusal, match=f"no snapshot: {error}"):
        member.run()
    assert member.snapshots == snapshots


@pytest.mark.parametrize(
    ("begin", "serves", "scheduled", "failures"),
    [
        (markers.note_stopped_for_restore, False, True, 0),
        (lambda paths: markers.begin_move(paths, "10.0.0.9"), False, True, 0),
        (lambda paths: paths.membership.unlink(), False, True, 0),
        (lambda paths: paths.membership.unlink(), True, True, 1),
        (
            lambda paths: paths.membership.write_text("initial-cluster-state: existing\n"),
            True,
            True,
            0,
        ),
        (lambda paths: None, False, True, 1),
        (markers.note_stopped_for_restore, True, True, 1),
        (markers.note_stopped_for_restore, False, False, 1),
    ],
)
def test_timer_counts_no_failure_while_an_update_has_stopped_the_member(
    member, monkeypatch, begin, serves, scheduled, failures
):
    member.machine.configure(f"{JOINED}\n")
    begin(member.machine.paths)
    change_files(member, HOUR)
    member.serves = serves
    refuse_connections(member, monkeypatch)
    with pytest.raises(Refusal, match="gives no snapshot") if failures else nullcontext():
        member.run(scheduled=scheduled)
    assert member.record.failures == failures
    assert bool(member.record.for_target("one").error) == bool(failures)


@pytest.mark.parametrize(("age", "failures"), [(Waits().quiet - 1, 0), (Waits().quiet, 1)])
@pytest.mark.parametrize("is_cut_short", [False, True])
def test_timer_counts_no_failure_while_an_update_restarts_the_member(
    member, monkeypatch, is_cut_short, age, failures
):
    """A member restarts right after it has joined, when no operation is under way any more."""
    member.machine.configure(f"{JOINED}\n")
    change_files(member, age)
    if is_cut_short:
        monkeypatch.setattr(snapshot_file, "receive", lambda *_: False)
    else:
        refuse_connections(member, monkeypatch)
    with pytest.raises(Refusal, match="snapshot") if failures else nullcontext():
        member.run()
    assert member.record.failures == failures


def test_timer_counts_other_failures_right_after_an_update(member):
    member.machine.configure(f"{JOINED}\n")
    change_files(member, 0)
    member.fault = "its hash is wrong"
    with pytest.raises(Refusal, match="its hash is wrong"):
        member.run()
    assert member.record.failures == 1


def test_broken_target_is_reported_while_an_update_has_stopped_the_member(member, monkeypatch):
    markers.note_stopped_for_restore(member.machine.paths)
    member.serves, member.stores["two"].error = False, "access denied"
    refuse_connections(member, monkeypatch)
    with pytest.raises(Refusal, match="access denied"):
        member.run()
    assert "access denied" in member.record.for_target("two").error


def test_scheduled_backup_waits_until_due_but_manual_one_does_not(member: Member) -> None:
    member.run()
    member.now += HOUR - 1
    member.run()
    assert member.snapshots == 1
    member.run(scheduled=False)
    member.now += HOUR
    member.run()
    assert member.snapshots == 3
    assert [backup.is_verified for backup in member.stores["one"].listing.backups] == [
        True,
        False,
        False,
    ]


@pytest.mark.parametrize(
    ("rank", "leads", "delay"),
    [(0, False, 0), (1, False, 300), (2, False, 600), (0, True, 900), (2, True, 900)],
)
def test_leader_takes_a_backup_only_after_all_followers(
    member: Member, rank: int, leads: bool, delay: int
) -> None:
    member.run()
    member.configure(rank=rank)
    member.leads = leads
    member.now = NOW + HOUR + delay - 1
    member.run()
    assert member.snapshots == 1
    member.now += 1
    member.run()
    assert member.snapshots == 2


def test_single_member_takes_its_backup_without_delay(member: Member) -> None:
    member.run()
    member.configure(voters=1)
    member.leads = True
    member.now += HOUR
    member.run()
    assert member.snapshots == 2


def test_failed_target_does_not_affect_other_targets(member: Member) -> None:
    broken, working = member.stores.values()
    broken.error = "the bucket is gone"
    for failures in (1, 2):
        with pytest.raises(Refusal, match="etcd-1: target one: the bucket is gone"):
            member.run()
        assert member.record.failures == failures
        assert member.record.targets["one"].error == "the bucket is gone"
    assert (len(working.listing.backups), member.record.targets["two"].error) == (1, "")
    broken.error = ""
    member.run()
    assert (member.record.failures, member.record.targets["one"].error) == (0, "")
    assert len(broken.listing.backups) == 1


def test_pruning_keeps_backups_of_other_stacks(member: Member) -> None:
    member.configure(stack="ffffffff")
    member.run()
    member.machine.paths.backup_record.unlink()  # The other stack has its own machines.
    member.configure(keep={"last": 1, "hourly": 0, "daily": 0, "weekly": 0}, verify_every=0)
    for _ in range(3):
        member.run()
        member.now += HOUR
    assert member.snapshots == 4
    stored = [backup.name for backup in member.stores["one"].listing.backups]
    assert [name.stack for name in stored] == ["ffffffff", "0123abcd"]


def test_target_may_be_named_snapshot(member: Member) -> None:
    member.stores = {"snapshot": MemoryStore(), "two": MemoryStore()}
    member.configure()
    member.run()
    assert [len(store.listing.backups) for store in member.stores.values()] == [1, 1]


def test_backup_corrupted_by_its_target_is_an_error(member: Member) -> None:
    member.stores["one"].corrupts = True
    with pytest.raises(Refusal, match="is not what was stored"):
        member.run()
    assert member.stores["one"].listing.backups == ()


def test_failed_verification_is_reported_until_another_backup_passes(member: Member) -> None:
    member.fault = "it is corrupt"
    with pytest.raises(Refusal, match="it is corrupt"):
        member.run()
    assert not member.stores["one"].listing.backups[0].is_verified
    member.now += 300
    member.run()
    failed = member.record.targets["one"]
    assert (member.record.failures, failed.failed_node) == (1, "etcd-1")
    assert failed.error == "its snapshot cannot be restored: it is corrupt"
    member.fault = ""
    member.now += HOUR
    member.run()
    assert (member.record.failures, member.record.targets["one"].error) == (0, "")
    assert member.stores["one"].listing.newest_restorable


def test_old_backups_are_pruned_unless_locked(member: Member) -> None:
    member.configure(verify_every=0)
    member.run()
    locked = member.stores["one"].listing.backups[0]
    member.stores["one"].locked = (locked.manifest,)
    member.stores["one"].contents[ABANDONED_FILE] = b""
    for _ in range(3):
        member.now += HOUR
        member.run()
    assert [store.listing.backups[0] == locked for store in member.stores.values()] == [True, False]
    assert [len(store.listing.backups) for store in member.stores.values()] == [3, 2]
    assert member.stores["one"].listing.incomplete == ()


def test_backup_requires_free_disk_space(member: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host, "free_mib", lambda _: 127)
    with pytest.raises(Refusal, match="a backup needs 128 MiB"):
        member.run()
    assert (member.snapshots, member.record.failures) == (0, 1)


def test_error_of_the_disk_is_recorded(member: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(snapshot_file, "receive", fail)
    with pytest.raises(Refusal, match="No space left"):
        member.run()
    assert member.record.failures == 1
    assert "No space left" in member.record.targets["two"].error


# ---- backups before a change


def before_change(member: Member, restored: int = 0, *, local: bool = False) -> None:
    options = BackupFirstOptions(restored=restored, local=local)
    backup.before_change(Run(NODE, "backup-first", NODE.commands["backup-first"], options, Waits()))


def test_backup_before_a_change_needs_one_working_target(
    member: Member, capsys: pytest.CaptureFixture[str]
) -> None:
    member.run()
    member.stores["one"].error = "the bucket is gone"
    member.now += 1
    before_change(member)
    assert member.snapshots == 2
    assert "warning: etcd-1: target one: the bucket is gone" in capsys.readouterr().out
    member.stores["two"].error = "it is full"
    with pytest.raises(Refusal, match="no target got the backup"):
        before_change(member)
    # A restore takes its own backup.
    before_change(member, restored=1)


def test_backup_before_a_change_is_required_if_etcd_runs_but_does_not_answer(
    member: Member,
) -> None:
    member.serves = False
    member.machine.unit = dataclasses.replace(member.machine.unit, active="active")
    with pytest.raises(Refusal, match="etcd runs but does not answer"):
        before_change(member)
    before_change(member, restored=1)
    member.leader_metric = 0
    before_change(member)


def test_backup_before_a_change_waits_for_an_election(member: Member) -> None:
    member.election = 2
    before_change(member)
    assert member.snapshots == 1


def test_backup_before_a_change_is_skipped_without_leader_or_settings(member: Member) -> None:
    member.serves = False
    before_change(member)
    member.serves = True
    member.machine.paths.backup_settings.unlink()
    before_change(member)
    assert member.snapshots == 0


# ---- reports


def test_backups_command_lists_all_targets(
    member: Member, capsys: pytest.CaptureFixture[str]
) -> None:
    member.run()
    capsys.readouterr()
    member.stores["two"].error = "the server does not answer"
    run = Run(NODE, "backups", NODE.commands["backups"], BackupOptions(), Waits())
    with pytest.raises(SystemExit, match="1"):
        show.run(run)
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "one (memory):"
    assert "-r7-0123abcd  0 s  1 KiB  yes       no" in lines[2]
    assert lines[3] == "two: the server does not answer"


def test_status_shows_age_of_newest_backup_per_target(member: Member) -> None:
    assert next(report.lines(member.machine.paths, NOW)) == "one: none yet, newest verified none"
    member.stores["two"].error = "it is full"
    with pytest.raises(Refusal):
        member.run()
    assert [*report.lines(member.machine.paths, NOW + 150)] == [
        "one: newest 2 min old, newest verified 2 min old",
        "two: none yet, newest verified none; the last attempt failed: it is full",
    ]
    member.machine.paths.backup_settings.unlink()
    assert [*report.lines(member.machine.paths, NOW)] == ["none are taken here"]
    assert report.facts(member.machine.paths) == ()


def test_metrics_are_exported_for_each_target(member: Member) -> None:
    exposition = Exposition('ins="etcd-1"')
    member.stores["two"].error = "it is full"
    with pytest.raises(Refusal):
        member.run()
    report.add_metrics(exposition, member.machine.paths)
    samples = dict(
        line.removeprefix("etcd_node_backup_").replace('ins="etcd-1"', "").rsplit(" ", 1)
        for line in exposition.text.splitlines()
        if not line.startswith("#")
    )
    assert samples['taken_timestamp_seconds{,target="one"}'] == str(NOW)
    assert samples['verified_timestamp_seconds{,target="one"}'] == str(NOW)
    assert samples['taken_timestamp_seconds{,target="two"}'] == "0"
    assert [samples[f'target_up{{,target="{name}"}}'] for name in ("one", "two")] == ["1", "0"]
    assert (samples["failures{}"], samples["interval_seconds{}"]) == ("1", "3600")


@pytest.mark.parametrize("text", ["{}", '{"schema": 2}', '{"schema": 1, "keep": {}}', "[]"])
def test_invalid_backup_settings_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"lacks a value|another schema"):
        BackupSettings.parse(text)


@pytest.mark.parametrize("text", ["", "[", "[]", '{"targets": {"one": {"x": 1}}}'])
def test_unreadable_backup_record_is_treated_as_empty(tmp_path: Path, text: str) -> None:
    (tmp_path / "record").write_text(text)
    assert BackupRecord.load(tmp_path / "record") == BackupRecord()


def raising(error: Exception) -> Callable[..., None]:
    def method(*_: object) -> None:
        raise error

    return method


@pytest.mark.parametrize(
    ("method", "error", "warning"),
    [
        ("remove", DeleteDenied("denied"), "deleted: denied. If a lifecycle rule"),
        ("clean_up", StoreError("denied"), "unfinished uploads could not be deleted: denied"),
    ],
)
def test_a_key_that_may_not_delete_only_causes_a_warning(
    member, monkeypatch, capsys, method, error, warning
):
    member.stores["one"].contents[ABANDONED_FILE] = b""
    monkeypatch.setattr(MemoryStore, method, raising(error))
    member.run()
    assert warning in capsys.readouterr().out
    assert (member.record.failures, member.record.targets["one"].error) == (0, "")


def test_pruning_can_be_turned_off_for_one_target(member: Member) -> None:
    targets = {"one": {"kind": "one", "prune": False}, "two": {"kind": "two"}}
    member.configure(verify_every=0, targets=targets)
    for _ in range(3):
        member.run()
        member.now += HOUR
    assert [len(store.listing.backups) for store in member.stores.values()] == [3, 2]


def test_backup_succeeds_even_if_pruning_fails(
    member: Member, monkeypatch: pytest.MonkeyPatch
) -> None:
    member.stores = {"one": MemoryStore()}
    member.configure()

    member.stores["one"].contents[ABANDONED_FILE] = b""
    monkeypatch.setattr(MemoryStore, "remove", raising(StoreError("the key may not delete")))
    options = BackupFirstOptions()
    # A version change continues, because the new backup was stored.
    backup.before_change(Run(NODE, "backup-first", NODE.commands["backup-first"], options, Waits()))
    assert len(member.stores["one"].listing.backups) == 1
    assert "may not delete" in member.record.targets["one"].error


def test_backup_from_the_future_is_not_the_newest(member: Member) -> None:
    member.now = NOW + 30 * DAY
    member.run()
    member.now = NOW
    member.run()
    (present, future) = member.stores["one"].listing.backups
    assert (present.is_ahead, future.is_ahead) == (False, True)
    assert member.stores["one"].listing.newest == present
    member.now = NOW + 31 * DAY
    assert member.stores["one"].listing.newest == future


# ---- a disk that is nearly full


def test_a_target_that_failed_is_pruned_first_but_keeps_its_verified_backup(member, monkeypatch):
    member.stores = {"one": MemoryStore()}
    member.configure(keep={"last": 9, "hourly": 0, "daily": 0, "weekly": 0})
    for _ in range(4):
        member.run()
        member.now += HOUR
    member.configure(keep={"last": 1, "hourly": 0, "daily": 0, "weekly": 0})
    monkeypatch.setattr(MemoryStore, "put", raising(StoreError("it is full")))
    for _ in range(3):
        with pytest.raises(Refusal, match="it is full"):
            member.run()
    kept = [(each.name.taken, each.is_verified) for each in member.stores["one"].listing.backups]
    assert kept == [(NOW, True), (NOW + 3 * HOUR, False)]


@pytest.fixture
def local(member, tmp_path, monkeypatch):
    """The member has a directory on the disk of its data as its only target."""
    member.stores = {"directory": DirectoryStore(tmp_path / "local")}
    targets = {"local": {"kind": "directory", "directory": str(tmp_path / "local")}}
    return lambda last: member.configure(
        targets=targets, verify_every=0, keep={"last": last, "hourly": 0, "daily": 0, "weekly": 0}
    )


def test_a_directory_is_pruned_even_if_no_snapshot_fits(member, local, tmp_path, monkeypatch):
    local(9)
    for _ in range(3):
        member.run()
        member.now += HOUR
    local(1)
    monkeypatch.setattr(host, "free_mib", lambda _: 0)
    with pytest.raises(Refusal, match="a backup needs"):
        member.run()
    assert len([*tmp_path.glob("local/*.db")]) == 1


def test_only_the_backup_before_an_edit_may_use_the_reserve(member, local, tmp_path):
    local(9)
    (tmp_path / "local").mkdir()
    with (tmp_path / "local" / ABANDONED_FILE.replace("0123abcd", "ffffffff")).open("wb") as file:
        file.truncate(400 << 20)
    with pytest.raises(Refusal, match=r"does not fit on the disk .* of which 1\.0 GiB stay free"):
        member.run(scheduled=False)
    assert member.record.targets["local"].count == 0
    before_change(member)
    assert member.record.targets["local"].count == 1


def test_a_directory_of_a_server_needs_no_reserve(member, local, tmp_path, monkeypatch):
    local(9)
    (tmp_path / "local").mkdir()
    monkeypatch.setattr(host, "free_mib", lambda path: 0 if path.name == "local" else 1000)
    monkeypatch.setattr(disks, "has_server", lambda _: True)
    member.run()
    assert member.record.targets["local"].count == 1


def test_a_target_that_is_no_directory_needs_no_reserve(member, monkeypatch):
    def receive(*arguments):
        monkeypatch.setattr(host, "free_mib", lambda _: 0)
        return member.receive(*arguments)

    member.configure(verify_every=0)
    monkeypatch.setattr(snapshot_file, "receive", receive)
    member.run()
    assert [target.count for target in member.record.targets.values()] == [1, 1]


# ---- what is neither stored nor deleted


@pytest.mark.parametrize(
    ("step", "outcome", "message"),
    [("receive", False, "snapshot is incomplete"), ("inspect", "bad page", "not stored: bad page")],
)
def test_a_damaged_snapshot_is_not_stored(member, monkeypatch, step, outcome, message):
    usual = getattr(snapshot_file, step)
    monkeypatch.setattr(snapshot_file, step, lambda *arguments: usual(*arguments) and outcome)
    with pytest.raises(Refusal, match=message):
        member.run(scheduled=False)
    assert member.stores["one"].contents == {}


def test_what_a_failed_encryption_leaves_is_not_stored(member, monkeypatch):
    def age(*_):
        (member.machine.paths.backup_work / "snapshot.db.age").write_text("half of it")
        return process.Done(1, "", "bad recipient")

    member.configure(recipients=["age1own"])
    monkeypatch.setattr(process, "run", age)
    with pytest.raises(Refusal, match="age cannot encrypt the backup: bad recipient"):
        member.run()
    assert member.stores["one"].contents == {}


def test_pruning_keeps_the_upload_that_another_member_has_begun(member):
    begun = f"{BackupName(NOW - 60, 6, 'etcd', '0123abcd')}.db"
    member.stores["one"].contents[begun] = b""
    member.run()
    assert begun in member.stores["one"].contents


def test_the_smaller_side_of_a_split_brain_takes_no_backup_and_may_rejoin(
    member, monkeypatch, capsys
):
    monkeypatch.setattr(
        backup.split_brain, "objection_to_backup", lambda _, found: found and "it is split"
    )
    monkeypatch.setattr(backup.split_brain, "find_sides", lambda _: ("one side", "another"))
    before_change(member)
    assert "warning: etcd-1: takes no backup before this update" in capsys.readouterr().out
    with pytest.raises(Refusal, match="it is split"):
        member.run()
    with pytest.raises(backup.AskAnother):
        member.run(scheduled=False)
    assert member.snapshots == 0


def test_no_backup_holds_up_the_end_of_a_move(member):
    markers.begin_move(member.machine.paths, "10.0.0.9")
    before_change(member)
    assert member.snapshots == 0


def test_no_backup_holds_up_the_renewal_of_an_expired_certificate(member, monkeypatch):
    monkeypatch.setattr(certificates, "has_expired", lambda *_: True)
    before_change(member)
    assert member.snapshots == 0


def test_a_full_target_that_is_not_pruned_keeps_all_its_backups(member, monkeypatch):
    member.configure(verify_every=0, targets={"one": {"kind": "one", "prune": False}})
    for _ in range(3):
        member.run()
        member.now += HOUR
    monkeypatch.setattr(MemoryStore, "put", raising(StoreError("it is full")))
    for _ in range(2):
        with pytest.raises(Refusal, match="it is full"):
            member.run()
    assert len(member.stores["one"].listing.backups) == 3


def test_the_work_files_count_against_the_space_beside_a_member(member, local, monkeypatch):
    def receive(*arguments):
        with (member.machine.paths.backup_work / "large").open("wb") as file:
            file.truncate(900 << 20)
        monkeypatch.setattr(host, "free_mib", lambda _: 100)
        return member.receive(*arguments)

    local(9)
    monkeypatch.setattr(snapshot_file, "receive", receive)
    with pytest.raises(Refusal, match="target local: a backup needs 128 MiB"):
        member.run()
    assert member.stores["directory"].files() == {}


def test_a_snapshot_waits_for_a_defragmentation(member, monkeypatch):
    def look(*_):
        return [answering("etcd-2", is_defragmenting=member.now < NOW + 5)]

    def receive(*arguments):
        assert not look()[0].is_defragmenting
        return member.receive(*arguments)

    monkeypatch.setattr(observe, "metrics_of_all", look)
    monkeypatch.setattr(snapshot_file, "receive", receive)
    monkeypatch.setattr("time.sleep", lambda seconds: setattr(member, "now", member.now + seconds))
    member.run()
    assert member.snapshots == 1


@pytest.mark.parametrize(
    "command",
    ["backup", "backup-first", "backup-replaced", "backup-verify", "restore-prepare", "defrag"],
)
def test_a_backup_that_runs_keeps_its_work_files_and_its_member(joined, etcd, command):
    joined.write(joined.paths.backup_work / "snapshot.db", "under way")
    joined.busy_locks.add("backup-etcd")
    joined.refuses(command, "another etcd-node")
    assert etcd.changes == []


def test_no_backup_holds_up_the_repair_of_a_lost_configuration(member):
    member.machine.paths.configuration.unlink()
    member.machine.paths.settings.unlink()
    before_change(member)
    assert member.snapshots == 0


def test_no_backup_holds_up_the_restart_with_a_renewed_ca(member, monkeypatch):
    monkeypatch.setattr(backup.expired_ca, "is_locked_out", lambda *_: True)
    before_change(member)
    assert member.snapshots == 0


def test_backups_from_the_future_do_not_displace_the_new_one(member):
    member.configure(verify_every=0)
    for member.now in (NOW + 30 * DAY, NOW + 31 * DAY, NOW):
        member.run()
    assert [each.is_ahead for each in member.stores["one"].listing.backups] == [False, True, True]
    assert len(report.facts(member.machine.paths)[0].ahead) == 2


def test_a_target_that_has_not_failed_is_pruned_only_after_a_new_backup(member, monkeypatch):
    member.configure(verify_every=0)
    for member.now in (NOW, NOW + HOUR):
        member.run()
    member.now += HOUR
    member.configure(verify_every=0, keep={"last": 1, "hourly": 0, "daily": 0, "weekly": 0})
    monkeypatch.setattr(MemoryStore, "put", raising(StoreError("access denied")))
    with pytest.raises(Refusal, match="access denied"):
        member.run()
    assert len(member.stores["one"].listing.backups) == 2


def test_unreadable_settings_are_reported_and_raise_an_alert(member):
    paths, exposition = member.machine.paths, Exposition('ins="etcd-1"')
    assert not report.has_unreadable_settings(paths)
    paths.backup_settings.write_text("{")
    assert "cannot be read" in next(report.lines(paths, NOW))
    report.add_metrics(exposition, paths)
    assert 'target="unknown"} 0' in exposition.text


# ---- a backup on a further voter


def test_a_further_voter_stores_on_its_own_disks_only(member, tmp_path, monkeypatch):
    member.stores["directory"] = DirectoryStore(tmp_path / "local")
    own = {"kind": "directory", "directory": str(tmp_path / "local")}
    member.configure(targets={"local": own, "one": {"kind": "one"}})
    before_change(member, local=True)
    assert (member.record.targets["local"].count, member.stores["one"].contents) == (1, {})
    monkeypatch.setattr(disks, "is_remote", lambda _: True)
    before_change(member, local=True)
    assert member.snapshots == 1


def test_a_further_voter_without_a_target_on_its_disks_says_so(member, capsys):
    before_change(member, local=True)
    assert "no further backup, because no target is on its own disks" in capsys.readouterr().out
    assert member.snapshots == 0
    assert not member.machine.paths.backup_record.exists()


def test_a_backup_in_the_same_second_as_the_timers_gets_another_name(member, monkeypatch):
    monkeypatch.setattr("time.sleep", lambda seconds: setattr(member, "now", member.now + seconds))
    member.run()
    member.now += 0.5
    member.run(scheduled=False)
    assert [each.name.taken for each in member.stores["one"].listing.backups] == [NOW, NOW + 1]
    assert member.snapshots == 2


def test_a_further_backup_gets_another_name_than_the_first(member, local, tmp_path, monkeypatch):
    def sleep(seconds):
        member.now += seconds

    local(9)
    monkeypatch.setattr("time.sleep", sleep)
    before_change(member)
    (first,) = tmp_path.glob("local/*.db")
    # The further voter has its own disk and record.
    shutil.rmtree(tmp_path / "local")
    member.machine.paths.backup_record.unlink()
    before_change(member, local=True)
    (further,) = tmp_path.glob("local/*.db")
    assert further.name > first.name


@pytest.mark.parametrize("reason", ["does not serve", "a backup needs", "not mounted"])
def test_a_further_voter_that_cannot_back_up_only_warns(member, local, monkeypatch, capsys, reason):
    local(3)
    faults = {
        "does not serve": (member, "serves", False),
        "a backup needs": (host, "free_mib", lambda _: 0),
        "not mounted": (mounts, "require", raising(Refusal("not mounted"))),
    }
    monkeypatch.setattr(*faults[reason])
    before_change(member, local=True)
    assert reason in capsys.readouterr().out.partition("warning: etcd-1: the update goes on")[2]
    assert member.snapshots == 0


def test_a_further_voter_waits_for_an_election(member, local):
    local(3)
    member.election = 2
    before_change(member, local=True)
    assert member.snapshots == 1


def test_a_missing_disk_refuses_only_the_required_backup(joined):
    joined.lose_disk(joined.paths.snapshots)
    joined.refuses("backup-first", "not mounted")
    joined.changes_nothing("backup-first --local")


def test_a_requested_backup_that_exists_once_is_warned_of(member, local, tmp_path, capsys):
    def warns(take):
        member.now += HOUR
        take()
        return "on this machine only" in capsys.readouterr().out

    local(3)
    assert warns(lambda: member.run(scheduled=False))
    assert not warns(member.run)
    assert not warns(lambda: before_change(member))
    targets = {"local": {"kind": "directory", "directory": str(tmp_path / "local")}}
    member.configure(targets=targets, voters=1)
    assert warns(lambda: before_change(member))
    member.stores["far"] = MemoryStore()
    member.configure(targets={**targets, "far": {"kind": "far"}}, voters=1)
    assert not warns(lambda: before_change(member))


def test_only_the_failure_of_a_target_is_blamed_on_it(member):
    def fill_disk(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    member.stores["one"].get = fill_disk
    member.stores["two"].error = "the bucket is gone"
    with pytest.raises(Refusal, match=r"^etcd-1: No space left on device \(.*\)\. Free space"):
        member.run(scheduled=False)
    assert [each.failed_node for each in report.facts(member.machine.paths)] == ["etcd-1", ""]


def test_a_full_disk_is_not_called_a_failed_encryption(member, monkeypatch):
    member.configure(recipients=["age1own"])
    monkeypatch.setattr(process, "run", lambda *_: process.Done(1, "", "no space left on device"))
    with pytest.raises(Refusal, match=r"age has failed because of this machine.*Free space"):
        member.run()


def test_a_store_that_fails_for_this_machine_is_not_blamed(member, monkeypatch):
    def fail(*_):
        raise LocalError("the work directory is full")

    monkeypatch.setattr(Target, "add", fail)
    with pytest.raises(Refusal, match=r"^etcd-1: the work directory is full"):
        member.run()
    assert member.record.for_target("one").failed_node == "etcd-1"


def test_a_restore_creates_no_record_on_a_member_without_backups(tmp_path):
    forget_own_failures(tmp_path / "record")
    assert not (tmp_path / "record").exists()
