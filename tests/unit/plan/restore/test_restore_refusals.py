"""Refusals of a restore."""

from __future__ import annotations

import dataclasses
from pathlib import Path

import pytest

from etcd_component.advice.remedy import Edit
from etcd_component.model import Backup, Cluster, Restore
from etcd_component.observe import edit
from etcd_component.observe.restore.restore_source import locate
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd import databases
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after

LATEST = Restore(1, backup="latest")


def of_restore(previous, model):
    plan = edit.observe(stack_plan_of(previous, model), may_connect=False)
    return run_stages(plan, CheckStage.EDIT).refusals


@pytest.fixture(scope="module")
def three() -> LastUpdate:
    return state_after(recorded(cluster(3, backup=Backup())))


def cluster_with_restore(
    restore: Restore = LATEST, *, lost: tuple[int, ...] = (), size: int = 3
) -> Cluster:
    model = cluster(size, backup=Backup(), restore=restore)
    instances = tuple(
        dataclasses.replace(instance, lost=instance.seq in lost) for instance in model.instances
    )
    return dataclasses.replace(model, instances=instances)


def test_an_unsafe_restore_is_refused(three: LastUpdate) -> None:
    assert of_restore(three, cluster_with_restore()) == ()
    (shrink,) = of_restore(three, cluster_with_restore(size=2))
    assert shrink == Code("operation-denied", names="etcd-3", operation=Operation.SHRINK)
    assert shrink.text == "etcd-3 cannot leave while the same update begins the restore"
    for survivor in ("etcd-3", "etcd-9"):
        desired = cluster_with_restore(Restore(1, survivor=survivor), lost=(3,))
        assert Code("restore-survivor-unavailable", survivor=survivor) in of_restore(three, desired)
    assert of_restore(three, cluster_with_restore(Restore(1, survivor="etcd-3"), lost=(1, 2))) == ()
    clean = dataclasses.replace(LATEST, rm_former_data=True)
    (early,) = of_restore(three, cluster_with_restore(clean))
    assert early == Code("former-data-deleted-too-early")
    assert early.remedy == "delete rm_former_data, and set it once restore 1 is done"


def test_a_learner_is_the_survivor_only_if_it_is_declared_as_a_voter():
    def with_learner(model):
        *voters, last = model.instances
        return dataclasses.replace(
            model, instances=(*voters, dataclasses.replace(last, learner=True))
        )

    previous = state_after(recorded(with_learner(cluster(4, backup=Backup()))))
    as_voter = cluster_with_restore(Restore(1, survivor="etcd-4"), lost=(1, 2), size=4)
    (refusal,) = of_restore(previous, with_learner(as_voter))
    assert refusal == Code("restore-survivor-is-learner", survivor="etcd-4")
    assert str(refusal).endswith("first voter of the restored cluster; delete its etcd_learner")
    assert of_restore(previous, as_voter) == ()


def test_the_words_for_an_unknown_survivor(three: LastUpdate) -> None:
    (error,) = of_restore(three, cluster_with_restore(Restore(1, survivor="etcd-9")))
    assert str(error) == (
        "cluster etcd: etcd_restore: etcd-9 is lost or not in the inventory; choose one of etcd-1,"
        " etcd-2 and etcd-3"
    )


def test_a_restore_from_a_survivor_is_allowed_without_a_quorum(three: LastUpdate) -> None:
    survivor = cluster_with_restore(Restore(1, survivor="etcd-3"), lost=(1, 2))
    assert refused(three, survivor, stage=CheckStage.PREDICTION) == []
    without = dataclasses.replace(
        survivor, settings=dataclasses.replace(survivor.settings, restore=None)
    )
    (error,) = refused(three, without, stage=CheckStage.PREDICTION)
    assert error == Code("removal-loses-quorum", names="etcd-1 and etcd-2")


def test_each_restore_needs_a_new_number() -> None:
    def desired(restore: Restore) -> Cluster:
        return cluster_with_restore(restore, size=1)

    first = Restore(1, "latest", backup="latest")
    before = state_after(recorded(cluster(1, backup=Backup())))
    done = state_after(recorded(desired(first), before=before))
    assert of_restore(done, desired(first)) == ()
    other = dataclasses.replace(first, source="drill.db", file="/drill.db", backup="")
    (used,) = of_restore(done, desired(other))
    assert str(used) == (
        "cluster etcd: etcd_restore: restore 1 was done before, so nothing would be restored; set"
        " number: 2 for another restore, or delete etcd_restore"
    )
    deleted = state_after(recorded(cluster(1, backup=Backup()), before=done))
    assert Code("restore-number-used", last=1) in of_restore(deleted, desired(first))
    assert of_restore(deleted, desired(dataclasses.replace(first, number=2))) == ()
    # The line may be put back to delete the former data, and never leads to a second restore.
    clean = dataclasses.replace(first, rm_former_data=True)
    assert of_restore(deleted, desired(clean)) == ()
    (early,) = of_restore(deleted, desired(dataclasses.replace(clean, number=2)))
    assert early == Code("former-data-deleted-too-early")
    assert early.remedy.startswith("to delete the data from before restore 1, set number: 1;")


def test_a_restore_that_has_begun_is_neither_moved_nor_abandoned(three: LastUpdate) -> None:
    begun = recorded(cluster_with_restore(), before=three)
    switched = state_after(begun, without="etcd-restored")
    (lost,) = of_restore(switched, cluster_with_restore(lost=(1,)))
    assert lost == Code("restore-seed-lost", number=1, name="etcd-1")
    assert str(lost).endswith(
        "restore 1 began on etcd-1, which is lost; set number: 2 to begin with another member"
    )
    (moved,) = of_restore(switched, cluster_with_restore(Restore(1, survivor="etcd-2")))
    assert moved == Code("restore-seed-changed", number=1, seed="etcd-1", survivor="etcd-2")
    assert moved.text == "etcd_restore: restore 1 began on etcd-1, not on etcd-2"
    assert lost.remedy.steps == moved.remedy.steps == (Edit("etcd_restore.number", 2),)
    (abandoned,) = of_restore(switched, cluster(3, backup=Backup()))
    assert abandoned == Code("revert-of-serving-restore")
    assert abandoned.text == (
        "etcd_restore must stay, with number: 1, while the restore has not finished, and a member"
        " serves the restored data already"
    )
    prepared = state_after(
        begun, without=lambda resource: resource.name in {"etcd-restored", "etcd-1-restore-switch"}
    )
    assert of_restore(prepared, cluster(3, backup=Backup())) == ()


def test_a_snapshot_file_is_required_until_it_is_restored(
    three: LastUpdate, tmp_path: Path
) -> None:
    file = tmp_path / "copied.db"
    desired = cluster_with_restore(Restore(1, file=str(file)))
    (missing,) = of_restore(three, desired)
    assert missing == Code("snapshot-file-missing")
    assert missing.text.endswith("latest, nor the name of a backup or an instance, nor a file")
    file.write_bytes(b"age-encryption.org/v1")
    (encrypted,) = of_restore(three, desired)
    assert encrypted == Code("snapshot-file-encrypted")
    assert str(encrypted).endswith(" is encrypted; add its passphrase or identity")
    file.write_bytes(databases.snapshot())
    assert of_restore(three, desired) == ()
    done = state_after(recorded(desired, before=three))
    file.unlink()
    assert of_restore(done, desired) == ()


WHOLE = databases.snapshot()
FILES = {
    "it is empty": b"",
    "it is neither a snapshot nor": b"<html>" * 1000,
    "it is truncated: it has 8,192 of 16,384 bytes": WHOLE[:8192],
    "it is truncated: it has 1,000 of": WHOLE[:1000],
    "does not end with a whole checksum": WHOLE[:-1],
    "its checksum does not match": WHOLE[:15000] + b"x" + WHOLE[15001:],
    "it is damaged at byte 8,192": WHOLE[:8192] + bytes(8192),
    "would refuse writes; set etcd_quota": databases.snapshot(pages=300),
}


@pytest.mark.parametrize("message", FILES)
def test_an_unusable_file_is_one_error(three, tmp_path, message):
    file = tmp_path / "copied.db"
    desired = cluster(3, restore=Restore(1, file=str(file)), quota_bytes=2 << 20)
    file.write_bytes(FILES[message])
    (error,) = of_restore(three, desired)
    assert error == Code("snapshot-file-unusable")
    assert message in str(error)
    # A member's file has no checksum, and preallocated space that does not count.
    file.write_bytes(databases.database() + bytes(2 << 20))
    assert of_restore(three, desired) == ()


def test_only_a_restore_from_a_backup_searches_the_nodes(three: LastUpdate, tmp_path: Path) -> None:
    assert locate(plan_of(three, cluster(3)), tmp_path) is None
    assert (
        locate(plan_of(three, cluster_with_restore(Restore(1, survivor="etcd-1"))), tmp_path)
        is None
    )
    assert (
        locate(plan_of(three, cluster_with_restore(Restore(1, file="/a/snapshot.db"))), tmp_path)
        is None
    )
