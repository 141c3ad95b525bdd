"""`defrag-if-due` in a cluster whose member etcd-1 is fragmented."""

import os
import time

import pytest

from etcd_component.agent.defrag import at_start
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import EtcdError, WrongPassword
from etcd_component.model import Defrag
from etcd_component.render.defrag import settings
from etcd_component.shared.io import output
from tests.unit.agent.defrag.full_member import FULL, IN_USE, LOADED, SIZE
from tests.unit.agent.fake_cluster import VERSION

TICK = "defrag-if-due"
FRAGMENTED = {SIZE: 500 << 20, IN_USE: 1 << 20}
MIDNIGHT = 10_000 * 86400


@pytest.fixture(autouse=True)
def timer(joined, etcd, monkeypatch):
    """Its window is the first minute of the day, which has just begun. No update runs."""
    joined.write(etcd.paths.defrag_settings, settings(Defrag(window="00:00-00:01"), "secret"))
    os.utime(etcd.paths.etc, (0, 0))
    monkeypatch.setattr(time, "time", lambda: MIDNIGHT + etcd.now)
    etcd.metrics[1] = FRAGMENTED


def postponement(etcd):
    """Run the timer, assert that it changes nothing, and return the reason that it records."""
    etcd.run(TICK)
    assert etcd.changes == []
    return DefragRecord.load(etcd.paths).error


def test_the_member_is_defragmented_and_its_files_are_left_alone(etcd):
    etcd.run(TICK)
    assert (etcd.changes, etcd.paths.etc.stat().st_mtime) == (["defragment"], 0)


def test_a_stopped_member_is_no_failure_of_the_timer(etcd):
    etcd.running.clear()
    assert postponement(etcd) == ""


def test_a_voter_that_an_update_restarts_is_no_failure_of_the_timer(etcd):
    os.utime(etcd.paths.etc, (MIDNIGHT, MIDNIGHT))
    etcd.down.add(3)
    assert "during an update" in postponement(etcd)


@pytest.mark.parametrize("step", [LOADED, "lease/keepalive"])
def test_a_member_is_not_paused_after_the_end_of_its_window(etcd, step):
    etcd.now = 59
    etcd.after(step, lambda: etcd.sleep(1))
    assert "the window ended" in postponement(etcd)


def test_the_turn_of_another_member_postpones_it(etcd):
    etcd.turn_holder = "etcd-3"
    assert "etcd-3 still holds the restart lock" in postponement(etcd)


def test_a_leader_lets_its_followers_go_first_twice(etcd):
    etcd.leader, etcd.metrics[3] = 1, FRAGMENTED
    assert [postponement(etcd), postponement(etcd)] == ["", ""]
    etcd.run(TICK)
    assert etcd.changes == ["transfer-leadership 2", "defragment"]


def test_a_failure_is_neither_repeated_at_once_nor_forgotten(etcd):
    etcd.fail("maintenance/defragment")
    etcd.refuses(TICK, "the defragmentation of etcd-1 failed")
    assert "the defragmentation of etcd-1 failed" in postponement(etcd)


@pytest.mark.parametrize(
    ("error", "message"),
    [(WrongPassword("wrong"), "Raise etcd_repair"), (EtcdError("busy"), "cannot log in: busy")],
)
def test_a_failed_login_is_not_blamed_on_root(etcd, error, message):
    etcd.answer("auth/authenticate", error)
    etcd.refuses(TICK, message)


@pytest.mark.parametrize(("terms", "quota"), [("", "etcd_quota"), ("arguments", "`quota`")])
def test_an_alarm_that_outlasts_the_defragmentation_is_a_failure(etcd, terms, quota):
    output.use_terms(terms)
    etcd.alarms, etcd.metrics[1] = [(1, "NOSPACE")], FULL
    for _ in range(2):
        etcd.refuses(TICK, "NOSPACE stays raised", after=["defragment"])
        assert quota in DefragRecord.load(etcd.paths).error


def test_the_history_is_not_compacted_after_the_end_of_the_window(etcd):
    etcd.metrics[1] = {**FRAGMENTED, "etcd_debugging_mvcc_compact_revision": 5}
    etcd.after("auth/authenticate", lambda: etcd.sleep(60))
    assert "the window ended" in postponement(etcd)


def test_cleaning_up_after_a_killed_run_does_not_hide_a_pending_restart(etcd):
    etcd.metrics[1] = {}
    before = etcd.paths.configuration.read_text()
    etcd.paths.configuration.write_text(at_start.with_threshold(before, VERSION))
    markers.note_start(etcd.paths, "former files\n")
    etcd.run(TICK)
    assert (etcd.paths.configuration.read_text(), etcd.changes) == (before, [])
    etcd.run("rollout")
    assert etcd.changes == ["restart"]
