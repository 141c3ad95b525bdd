"""A backup beside that of another member, a restore, and the removal of its node."""

import shutil

import pytest

from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.runtime import markers
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.backup.fake_member import HOUR, NOW, member

__all__ = ["member"]


def take_names(member, monkeypatch, count):
    """Have other members store their snapshots in the target `two`, in this second and the next."""
    names = (BackupName(NOW + second, 7, "etcd", "0123abcd") for second in range(count))
    theirs = {f"{name}.db": b"of another member" for name in names}
    member.stores["two"].contents.update(theirs)
    monkeypatch.setattr("time.sleep", lambda seconds: setattr(member, "now", member.now + seconds))
    return theirs


def test_a_backup_gets_the_next_name_where_another_member_has_taken_its_own(member, monkeypatch):
    theirs = take_names(member, monkeypatch, 1)
    member.run(scheduled=False)
    times = [[each.name.taken for each in it.listing.backups] for it in member.stores.values()]
    assert (times, member.record.failures) == ([[NOW], [NOW + 1]], 0)
    assert theirs.items() <= member.stores["two"].contents.items()


def test_a_backup_gets_the_next_name_if_no_target_has_stored_the_first(member, monkeypatch):
    member.stores["one"].contents.update(take_names(member, monkeypatch, 1))
    member.run(scheduled=False)
    times = [[each.name.taken for each in it.listing.backups] for it in member.stores.values()]
    assert times == [[NOW + 1], [NOW + 1]]


def test_a_target_in_which_the_next_name_is_taken_too_fails_until_the_next_backup(
    member, monkeypatch
):
    theirs = take_names(member, monkeypatch, 2)
    with pytest.raises(
        Refusal, match=r"target two: .* has another snapshot with the name.*; take the backup again"
    ):
        member.run(scheduled=False)
    assert (member.snapshots, member.record.failures) == (2, 1)
    member.run(scheduled=False)
    assert (len(member.stores["two"].listing.backups), member.record.failures) == (1, 0)
    assert theirs.items() <= member.stores["two"].contents.items()


@pytest.mark.parametrize(
    "begin",
    [
        markers.note_stopped_for_restore,
        lambda paths: markers.note_prepared_restore(paths, Prepared(1, "the oldest", 7, NOW)),
    ],
    ids=["stopped", "prepared"],
)
def test_nothing_is_pruned_until_a_restore_has_ended(member, begin):
    member.configure(verify_every=0)
    begin(member.machine.paths)
    for _ in range(3):
        member.run(scheduled=False)
        member.now += HOUR
    assert len(member.stores["one"].listing.backups) == 3
    markers.note_restore_done(member.machine.paths, 1)
    member.run()
    assert len(member.stores["one"].listing.backups) == 2


def test_a_backup_that_outlasts_its_node_leaves_no_record(member, monkeypatch):
    paths, put = member.machine.paths, member.stores["one"].put

    def uninstall_first(*arguments):
        shutil.rmtree(paths.etc)
        shutil.rmtree(paths.snapshots)
        put(*arguments)

    monkeypatch.setattr(member.stores["one"], "put", uninstall_first)
    with pytest.raises(Refusal, match="No such file"):
        member.run(scheduled=False)
    assert not paths.snapshots.exists()
