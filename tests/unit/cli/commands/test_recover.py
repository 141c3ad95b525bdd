"""Which locks `etcd-cluster recover` keeps."""

import contextlib
import json
import os
import socket
import subprocess
from datetime import UTC, datetime, timedelta
from unittest import mock

import psutil
import pytest

from dev.waiting import eventually
from etcd_component.cli.commands import recover
from tests.support.running.waiting import NEVER, has_ended


@pytest.fixture
def is_kept(tmp_path):
    def check(pid, age=timedelta()):
        lock, taken = tmp_path / "lock.json", datetime.now(UTC) - age
        holder = {"pid": pid, "username": "anna", "hostname": socket.gethostname()}
        lock.write_text(json.dumps(holder | {"timestamp": taken.isoformat()}))
        with contextlib.suppress(recover.ReportedError):
            recover._remove_stale_lock(lock, "prod")
        return lock.exists()

    return check


def test_lock_of_a_running_update_stays_unless_its_id_was_reused(is_kept):
    assert is_kept(os.getpid())
    assert not is_kept(os.getpid(), timedelta(days=365))


def test_lock_of_a_process_that_the_system_hides_stays(is_kept, monkeypatch):
    monkeypatch.setattr(psutil, "Process", mock.Mock(side_effect=psutil.NoSuchProcess(1)))
    assert is_kept(os.getpid(), timedelta(days=365))


def test_lock_of_an_ended_run_goes_before_and_after_its_parent_has_waited(is_kept):
    with subprocess.Popen(["true"]) as run:
        eventually("its end", lambda: has_ended(run.pid), NEVER, pause=0.01)
        assert not is_kept(run.pid)
    assert not is_kept(run.pid)
