"""Which locks `etcd-cluster recover` keeps."""

import contextlib
import errno
import json
import os
import socket
import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest import mock

import pytest

from dev.waiting import eventually
from etcd_component.cli.commands import recover
from etcd_component.ssh.workstation import process_identity
from etcd_component.ssh.workstation.process_identity import Liveness, System
from etcd_component.state.local import locks
from etcd_component.state.local.files import StackFiles
from tests.support.running.waiting import NEVER, has_ended

HERE = System(machine="laptop", hardware="", boot="first", namespace="pid:[1]")
needs_proc = pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="needs /proc")


class Stack:
    def __init__(self, root):
        self.files = StackFiles(root, "etcd", "prod")
        self.system, self.is_local = HERE, True

    def lock(self, pid, name="one", age=timedelta()):
        holder = {"pid": pid, "username": "anna", "hostname": socket.gethostname()}
        holder["timestamp"] = (datetime.now(UTC) - age).isoformat()
        self.files.lock_directory.mkdir(parents=True, exist_ok=True)
        (self.files.lock_directory / f"{name}.json").write_text(json.dumps(holder))

    def update(self, pid, **options):
        self.lock(pid, **options)
        locks.record_holder(self.files, pid)

    def keeps_lock(self):
        (file,) = self.files.locks()
        with contextlib.suppress(recover.ReportedError):
            recover._remove_stale_lock(self.files, file, "prod")
        return file.exists()


@pytest.fixture
def stack(tmp_path, monkeypatch):
    made = Stack(tmp_path)
    monkeypatch.setattr(process_identity, "this_system", lambda: made.system)
    monkeypatch.setattr(locks, "_is_on_local_disk", lambda _: made.is_local)
    return made


@pytest.fixture
def ended():
    with subprocess.Popen(["true"]) as run:
        return run.pid


@pytest.mark.parametrize("days", [-365, 0, 365])
def test_a_step_of_the_clock_changes_nothing(stack, ended, days):
    stack.update(ended, age=timedelta(days=days))
    assert not stack.keeps_lock()
    stack.update(os.getpid(), name="two", age=timedelta(days=days))
    assert stack.keeps_lock()


def test_a_lock_without_a_record_stays(stack, ended):
    stack.lock(ended)
    assert stack.keeps_lock()


def test_the_record_of_an_earlier_lock_proves_nothing(stack, ended):
    stack.update(ended)
    stack.files.locks()[0].unlink()
    stack.lock(ended, "two")
    assert stack.keeps_lock()


def test_a_lock_stays_while_one_of_two_engines_with_its_pid_may_run(stack, ended):
    stack.system = replace(HERE, namespace="pid:[2]")
    stack.update(ended)
    stack.system = HERE
    locks.record_holder(stack.files, ended)
    assert stack.keeps_lock()


@pytest.mark.parametrize(
    ("then", "now", "local", "stays"),
    [
        ({}, {"namespace": "pid:[2]"}, (True, True), True),
        ({}, {"boot": "second", "namespace": "pid:[2]"}, (True, True), False),
        ({}, {"boot": "second", "machine": "twin"}, (True, True), True),
        ({}, {"boot": "second"}, (False, True), True),
        ({}, {"boot": "second"}, (True, False), True),
        ({"hardware": "a"}, {"boot": "second", "hardware": "a"}, (False, False), False),
        ({"hardware": "a"}, {"boot": "second", "hardware": "b"}, (False, False), True),
        ({}, {"boot": ""}, (True, True), True),
        ({"boot": ""}, {}, (True, True), True),
        ({"boot": ""}, {"boot": ""}, (True, True), True),
    ],
)
def test_what_proves_an_end_on_another_system(stack, ended, then, now, local, stays):
    stack.system, stack.is_local = replace(HERE, **then), local[0]
    stack.update(ended)
    stack.system, stack.is_local = replace(HERE, **now), local[1]
    assert stack.keeps_lock() is stays


@pytest.mark.parametrize(("seconds", "stays"), [(-1, True), (0, False), (55, False), (65, True)])
def test_a_started_engine_accounts_only_for_a_lock_of_its_first_minute(
    stack, ended, seconds, stays
):
    locks.EngineWatch(stack.files).record_start(ended)
    stack.lock(ended, age=timedelta(seconds=-seconds))
    assert stack.keeps_lock() is stays


@needs_proc
@pytest.mark.parametrize(("is_mounted", "liveness"), [(False, "ENDED"), (True, "UNKNOWN")])
def test_the_own_boot_id_of_a_container_proves_no_reboot(monkeypatch, is_mounted, liveness):
    read, boots = process_identity._read, iter(("first", "second"))
    monkeypatch.setattr(process_identity, "_has_own_boot_id", lambda: is_mounted)
    monkeypatch.setattr(
        process_identity, "_read", lambda e: next(boots) if "boot_id" in str(e) else read(e)
    )
    twin = process_identity.identify(os.getpid())
    assert process_identity.check(twin, shares_local_disk=True).name == liveness


def test_an_engine_that_was_refused_the_lock_leaves_no_record(stack):
    watch = locks.EngineWatch(stack.files)
    with subprocess.Popen(["false"]) as engine, watch.watching(engine):
        stack.lock(engine.pid)
        engine.wait()
    assert stack.keeps_lock()


def test_a_full_disk_fails_no_update_and_proves_nothing(stack, ended):
    stack.lock(ended)
    with mock.patch.object(Path, "write_text", side_effect=OSError(errno.ENOSPC, "full")):
        locks.record_holder(stack.files, ended)
    assert stack.keeps_lock()


@pytest.mark.parametrize("content", ["", "[]", '{"engine": 1}'])
def test_a_damaged_record_proves_nothing(stack, ended, content):
    stack.update(ended)
    (record,) = stack.files.lock_directory.glob("*.attrs")
    record.write_text(content)
    assert stack.keeps_lock()


def test_lock_of_a_process_that_the_system_hides_stays(stack, monkeypatch):
    stack.update(os.getpid())
    monkeypatch.setattr(os, "kill", mock.Mock(side_effect=PermissionError))
    monkeypatch.setattr(process_identity, "_read", lambda _: "")
    assert stack.keeps_lock()


@needs_proc
@pytest.mark.usefixtures("stack")
def test_a_reused_pid_is_told_by_its_start():
    own = process_identity.identify(os.getpid())
    assert process_identity.check(own) is Liveness.RUNNING
    assert process_identity.check(replace(own, start_ticks="1")) is Liveness.ENDED


@needs_proc
def test_lock_of_an_ended_run_goes_before_its_parent_has_waited(stack):
    with subprocess.Popen(["true"]) as run:
        stack.update(run.pid)
        eventually("its end", lambda: has_ended(run.pid), NEVER, pause=0.01)
        assert not stack.keeps_lock()
