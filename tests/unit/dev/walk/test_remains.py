"""The walk requires what a removal must keep, and moves only kept data away."""

from unittest.mock import Mock

import pytest

from dev.driver.run import Outcome
from dev.walk import remains
from dev.walk.invariants import Violation
from dev.walk.model import Cluster
from dev.walk.walker import Walker
from etcd_component.agent.decide.claiming import foreign_data_finding
from etcd_component.shared.machine.finding import format_list

CLUSTER = Cluster({}, {"etcd_cluster": "etcd"}).adding(0, 3)
DATA = {
    "/data/etcd/member/snap/db",
    "/data/etcd/member.before-restore-1-20260101-000000/snap/db",
    "/var/lib/etcd-node/etcd/before-3.6.16-from-3.5.35.db",
}
BACKUP, FINAL = "/var/backups/etcd/etcd-r2.db", "/var/backups/etcd/final/etcd-1-r2.db"
RECORD = "/var/lib/etcd-node/etcd/backups.json"
KEPT = {*DATA, BACKUP, FINAL}


def site_with(*occupied):
    return Mock(occupied=set(occupied), addresses={0: "192.0.2.10", 3: "192.0.2.13"})


def refused(name, *, has_member=True):
    record = {"name": "etcd-9", "cluster": "etcd", "owner": "former", "left": "2026-01-01"}
    finding = foreign_data_finding(record, has_member=has_member, real="/data/etcd", owner="new")
    return (
        f"etcd-node: preflight failed for {name}; no changes were made:{format_list([finding])}\n"
    )


@pytest.mark.parametrize("file", sorted(KEPT))
def test_kept_data_needs_its_copies_snapshots_and_backups(file):
    wrong = remains.wrong_files(KEPT | {RECORD}, KEPT - {file}, data_kept=True)
    assert wrong == [f"{file} is gone"]


@pytest.mark.parametrize("file", [*sorted(DATA), RECORD])
def test_only_backups_outlast_deleted_data(file):
    wrong = remains.wrong_files(KEPT, {file, BACKUP, FINAL}, data_kept=False)
    assert wrong == [f"{file} is left"]


def test_only_a_newer_backup_excuses_a_missing_one():
    assert remains.wrong_files({BACKUP}, {BACKUP.replace("r2", "r3")}, data_kept=False) == []
    assert remains.wrong_files({BACKUP}, {FINAL}, data_kept=False) == [f"{BACKUP} is gone"]


def test_the_directory_of_snapshots_is_a_trace_unless_the_data_is_kept(monkeypatch):
    found = ["/opt/etcd", "/var/lib/etcd-node"]
    monkeypatch.setattr(remains, "traces", lambda *_: found)
    with pytest.raises(Violation, match="/var/lib/etcd-node"):
        remains.leaves_no_trace(site_with(), 0, data_kept=False)
    found.append("/data/etcd")
    with pytest.raises(Violation, match="user"):
        remains.leaves_no_trace(site_with(), 0, data_kept=True)
    found.append("etcd:x:999:")
    remains.leaves_no_trace(site_with(), 0, data_kept=True)


def test_no_member_may_be_installed_over_kept_data():
    site = site_with()
    site.shell.return_value = "\n".join(KEPT)
    with remains.removing(site, CLUSTER.using(etcd_rm_data=False), [2]):
        pass
    remains.are_not_reused(site, CLUSTER.without(2))
    with pytest.raises(Violation, match=r"no member over kept data.*etcd-3"):
        remains.are_not_reused(site, CLUSTER.without(2).adding(3))


def test_an_update_is_repeated_after_each_machine_is_cleared_as_advised():
    site = site_with(0, 3)
    failures = [refused("etcd-2"), refused("etcd-1", has_member=False)]
    site.up.side_effect = [*(Outcome(1, text) for text in failures), Outcome(0, "")]
    assert Walker(site, CLUSTER, print)._converge(CLUSTER, None) == CLUSTER
    moved = [(call.args[0], call.args[1].split()[1]) for call in site.shell.call_args_list]
    assert moved == [(3, "/data/etcd"), (0, "/data/etcd/*")]
    assert not site.occupied


def test_advice_to_move_the_data_of_a_member_is_a_violation():
    site = site_with(3)
    with pytest.raises(Violation, match="etcd-1 should have no files to move away"):
        remains.move_away(site, CLUSTER, refused("etcd-1"))
    site.shell.assert_not_called()
