"""What the probes of disk and process see, and that one of them never costs the others."""

import errno
import json
import os
import threading
from dataclasses import fields, replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.probes import data_disk, etcd_process, flushes, last_exit, runner, survey
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.agent.report import facts
from etcd_component.agent.runtime import formats, frame
from etcd_component.agent.system import detached, host, systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.diagnosis.machine_readings import (
    DataDisk,
    EtcdProcess,
    Flushes,
    TrialWrite,
)
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io import files, write_errors
from etcd_component.shared.io.output import Refusal, refuse
from tests.unit.agent.command_lines import ROLLOUT, events, start
from tests.unit.helpers.agent_calls import facts_in

__all__ = ["events", "start"]


@pytest.fixture
def hang():
    """A function that blocks until the test is over."""
    over = threading.Event()
    yield lambda *_: over.wait()
    over.set()


@pytest.fixture
def target(machine, monkeypatch):
    machine.configure()
    machine.unit = replace(machine.unit, active="active", sub="running", main_pid=7)
    monkeypatch.setattr(host, "PROC", machine.root / "proc")
    return ProbeTarget.find(machine.paths)


def test_each_reading_has_its_probe(no_probes):
    assert {*no_probes, "unknown"} == {field.name for field in fields(Readings)}


def test_a_probe_that_hangs_or_fails_is_unknown_and_the_others_count(hang):
    probes = {"hangs": hang, "fails": lambda: 1 / 0, "works": lambda: 1}
    results, unknown = runner.gather(probes, 60, {"hangs": 0})
    assert results == {"works": 1}
    assert [(each.probe, each.timed_out) for each in unknown] == [("hangs", True), ("fails", False)]


def test_the_facts_keep_what_does_not_need_the_part_that_failed(target, machine, monkeypatch, hang):
    machine.unit = replace(machine.unit, active="")
    machine.have_data()
    survey.PROBES.update(clock=hang, flushes=hang)
    monkeypatch.setattr(facts, "_BRIEF_SECONDS", 0)
    seen = facts_in(json.dumps(facts.collect(target.paths, "", is_brief=True)))
    assert (seen.unit, seen.data) == ("", "whole")
    unknown = {each.probe for each in seen.readings.unknown}
    assert unknown & {"clock", "unit", "flushes", "data"} == {"clock", "unit"}


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_detached_function_returns_raises_or_is_missed():
    assert detached.call(os.getppid) == os.getpid()
    with pytest.raises(Refusal, match="no way"):
        detached.call(lambda: refuse("no way"))
    with pytest.raises(Refusal, match="was killed"):
        detached.call(lambda: os._exit(1))


@pytest.mark.parametrize(
    "error", [SymptomRefusal("no login", "Guess"), ApiError("x"), frame.TimeLimit()]
)
def test_a_failed_step_names_the_cause_first(target, start, monkeypatch, error):
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: Mock(side_effect=error))
    monkeypatch.setattr(systemd, "journal", lambda *_: "")
    survey.PROBES["flushes"] = lambda _: Flushes(10, 2)
    assert "disk is slow" not in start(ROLLOUT)[1]
    survey.PROBES["flushes"] = lambda _: Flushes(2, 3)
    output = start(ROLLOUT)[1]
    assert output.startswith("etcd-node: etcd-1: its data disk is slow")
    assert "Guess" not in output


def test_the_status_of_a_node_names_the_cause_and_what_is_unknown(joined, monkeypatch, capsys):
    survey.PROBES["flushes"] = lambda _: Flushes(2, 3)
    with pytest.raises(SystemExit, match="1"):
        joined.run("status")
    assert "cause       etcd-1: its data disk is slow" in capsys.readouterr().out
    survey.PROBES.clear()
    monkeypatch.setattr(facts.hidden_data, "find", Mock(side_effect=OSError("gone")))
    with pytest.raises(SystemExit, match="1"):
        joined.run("status")
    assert "3 of 3 voters" in capsys.readouterr().out.partition("unknown: OSError: gone")[2]


def test_the_frame_reads_no_data_on_a_disk_that_hangs(start, monkeypatch):
    monkeypatch.setattr(data_disk, "_probe_listing", lambda _: DataDisk("/d", silence=5))
    monkeypatch.setattr(formats, "require_known_data", None)
    assert start("etcd-node facts --data /d") == (0, "")
    assert "its data disk hangs" in start("etcd-node preflight --data /d")[1]


def test_the_facts_need_a_state_and_a_known_format(target, monkeypatch):
    monkeypatch.setattr(data_disk, "_probe_listing", lambda _: DataDisk("/d", silence=5))
    monkeypatch.setattr(facts.node_state, "read", Mock(side_effect=OSError))
    with pytest.raises(Refusal, match="its data disk hangs"):
        facts.collect(target.paths, "")
    monkeypatch.setattr(formats, "require_known_data", lambda _: refuse("too new"))
    with pytest.raises(Refusal, match="too new"):
        facts.collect(target.paths, "")


def test_only_a_preflight_writes_and_only_to_a_mounted_disk(joined, monkeypatch):
    write = Mock(return_value=2)
    monkeypatch.setattr(data_disk, "time_synchronous_write", write)
    member = ProbeTarget.find(joined.paths)
    preflight = replace(member, is_preflight=True)
    assert data_disk.trial_write(preflight) == TrialWrite(str(member.data), 2)
    assert data_disk.trial_write(member) == TrialWrite()
    joined.lose_disk(member.data)
    assert data_disk.trial_write(preflight) == TrialWrite()
    write.assert_called_once()


def test_other_probes_are_locked_out_while_a_shared_result_is_computed(monkeypatch):
    lock = threading.Lock()
    monkeypatch.setattr(runner, "threading", SimpleNamespace(Lock=lambda: lock))
    is_locked = Mock(side_effect=lock.locked)
    shared = runner.once(is_locked)
    assert shared()
    assert not lock.locked()
    assert shared()
    is_locked.assert_called_once()


# ---- flushes


@pytest.fixture
def log(target, monkeypatch):
    """An idle etcd, whose next entries take the seconds in `coming` to flush; None is lost."""
    log = SimpleNamespace(count=1e6, total=0, coming=[], now=0)

    def sleep(seconds):
        log.now += seconds

    def append(*_):
        if log.coming and (took := log.coming.pop(0)):
            sleep(took)
            log.count, log.total = log.count + 1, log.total + took

    name = "etcd_disk_wal_fsync_duration_seconds"
    monkeypatch.setattr(flushes, "time", SimpleNamespace(monotonic=lambda: log.now, sleep=sleep))
    monkeypatch.setattr(flushes, "advance_log", append)
    monkeypatch.setattr(
        flushes.EtcdClient,
        "metrics",
        lambda *_: f"{name}_count {log.count}\n{name}_sum {log.total}\n",
    )
    return log


@pytest.mark.parametrize("history", [1e3, 2e6])
@pytest.mark.parametrize(
    ("coming", "expected"),
    [([1.5] * 9, Flushes(2, 3)), ([1.5, 1 / 64], Flushes(1, 1 / 64)), ([], Flushes())],
)
def test_only_lasting_slowness_counts_whatever_the_history(target, log, history, coming, expected):
    log.total, log.coming = history, [*coming]
    assert flushes.observe(target) == expected


def test_a_request_that_was_lost_does_not_hide_a_slow_disk(target, log):
    log.coming = [None, 1.5, 1.5]
    assert flushes.observe(target) == Flushes(2, 3)


def test_metrics_that_come_late_do_not_turn_the_history_into_a_reading(target, log, monkeypatch):
    metrics, answers = flushes.EtcdClient.metrics, iter([""])
    monkeypatch.setattr(flushes.EtcdClient, "metrics", lambda *_: next(answers, metrics()))
    log.coming = [1.5, 1.5]
    assert flushes.observe(target) == Flushes(2, 3)


@pytest.mark.parametrize("seen", [[(1.7, 2.1)], [(0, 0.1), (4.1, 5.5)]], ids=["just over", "late"])
def test_a_flush_that_was_seen_is_waited_for(target, log, monkeypatch, seen):
    def current(_):
        if log.now > seen[-1][1]:
            log.count, log.total = 1e6 + 1, 1.5
        return [each for each in seen if each[0] <= log.now <= each[1]]

    monkeypatch.setattr(flushes._Calls, "_current", current)
    found = flushes.observe(target)
    assert max(found.seconds, found.blocked) > 1


@pytest.mark.parametrize(("file", "is_blocked"), [("wal/0.wal", True), ("snap/db", False)])
def test_a_flush_that_never_ends_is_seen_in_the_process(target, machine, log, file, is_blocked):
    machine.write(host.PROC / "7/task/8/syscall", "75 0xa 0x0\n")
    (host.PROC / "7/fd").mkdir()
    (host.PROC / "7/fd/10").symlink_to(f"/data/member/{file}")
    assert (flushes.observe(target).blocked > 4) == is_blocked


# ---- the disk


def test_a_disk_that_hangs_fails_or_is_read_only_is_seen(target, machine, monkeypatch, hang):
    for process in ("1", "self"):
        mode = "rw" if process == "1" else "ro"
        machine.write(host.PROC / process / "mountinfo", f"1 1 8:1 / / {mode} - ext4 a rw")
    assert data_disk.observe(target) == DataDisk(str(target.data))
    machine.write(host.PROC / "1/mountinfo", "1 1 8:1 / / rw - ext4 a ro")
    assert data_disk.observe(target).read_only == "/"
    monkeypatch.setattr(os, "statvfs", Mock(side_effect=OSError(errno.EIO, "broken")))
    assert data_disk.observe(target).error.endswith("data: broken")
    monkeypatch.setattr(os, "statvfs", hang)
    monkeypatch.setattr(data_disk, "_PATIENCE", 0.001)
    assert data_disk.observe(target).silence
    machine.write(host.PROC / "self/mountinfo", "1 1 8:1 / / rw - autofs a rw")
    assert not data_disk.observe(target).silence


@pytest.mark.parametrize("command", ["preflight", "rollout"])
def test_a_step_is_refused_before_it_touches_a_disk_that_hangs(joined, monkeypatch, command):
    monkeypatch.setattr(data_disk, "_probe_listing", lambda _: DataDisk("/data/etcd", silence=5))
    joined.refuses(command, "its data disk hangs")


@pytest.mark.parametrize(("total", "free", "lacks"), [(99, 7, True), (99, 8, False), (0, 0, False)])
def test_a_lack_of_inodes_is_told_from_a_lack_of_space(tmp_path, monkeypatch, total, free, lacks):
    monkeypatch.setattr(os, "statvfs", lambda _: SimpleNamespace(f_files=total, f_favail=free))
    monkeypatch.setattr(os, "fchown", Mock(side_effect=OSError(errno.ENOSPC, "No space")))
    monkeypatch.setattr(host, "free_mib", lambda _: 0)
    with pytest.raises(Refusal, match="out of inodes" if lacks else "Free space"):
        files.atomic_write(tmp_path / "file", "")
    with pytest.raises(Refusal, match="out of inodes" if lacks else "Free that much"):
        host.require_space("it", tmp_path, 1)
    assert "read-write" in write_errors.advice(tmp_path, errno.EROFS)


# ---- the process


def test_the_state_and_the_limits_of_the_process_are_read(target, machine, monkeypatch):
    monkeypatch.setattr(etcd_process, "GROUPS", machine.root / "groups")
    for file, text in {
        "proc/7/status": "Name:\tetcd\nState:\tT (stopped)\n",
        "proc/7/limits": "Max open files            1024    4096    files\n",
        "proc/7/fd/0": "",
        "proc/7/cgroup": "0::/etcd.service\n",
        "groups/etcd.service/cgroup.events": "populated 1\nfrozen 1\n",
        "groups/etcd.service/memory.stat": "anon 90\nfile 500\nkernel 5\nkernel_stack 1\n",
        "groups/etcd.service/memory.high": "max\n",
        "groups/etcd.service/memory.max": "600\n",
    }.items():
        machine.write(machine.root / file, text)
    assert etcd_process.observe(target) == EtcdProcess(
        "etcd.service", "active", True, True, 1, 1024, 95, 600
    )
    assert etcd_process.observe(replace(target, is_member=False)) == EtcdProcess()


KILLED = "etcd.service: Main process exited, code=killed, status=9/KILL"
AGAIN = [
    "etcd.service: Scheduled restart job, restart counter is at 1.",
    "Stopped etcd",
    "Starting etcd",
]


@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ([KILLED, *AGAIN], "was ended by the signal KILL"),
        ([KILLED, "etcd.service: Failed with result 'oom-kill'.", *AGAIN], "OOM killer"),
        (["Stopping etcd", KILLED, "Stopped etcd"], "was stopped through systemd"),
        (["Stopping etcd", "Starting etcd", KILLED], "signal KILL"),
        (["x: Main process exited, code=exited, status=2/INVALIDARGUMENT"], "status 2"),
        (["x: Main process exited, code=exited, status=203/EXEC"], "status 203/EXEC"),
        (["etcd.service: Deactivated successfully."], "status 0 or on a signal such as TERM"),
    ],
)
def test_the_last_exit_is_read_from_the_journal(messages, expected):
    assert str(last_exit.read([(5, each) for each in messages], 8)).endswith(f"{expected}, 3 s ago")


@pytest.mark.parametrize(
    ("active", "sub", "age", "counts"),
    [
        ("activating", "auto-restart", 60, True),
        ("activating", "start", 9, True),
        ("activating", "start", 10, False),
        ("active", "running", 3, False),
        ("inactive", "dead", 3, False),
    ],
)
def test_an_error_counts_only_while_etcd_fails(
    target, machine, monkeypatch, active, sub, age, counts
):
    machine.unit = replace(machine.unit, active=active, sub=sub, restarts=1)
    monkeypatch.setattr(last_exit, "time", SimpleNamespace(monotonic=lambda: age))
    monkeypatch.setattr(systemd, "events", lambda _: [(0, KILLED)])
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: "panic: too many open files")
    assert bool(last_exit.observe(target).last_words) == counts
