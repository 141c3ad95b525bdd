"""Which locks `etcd-cluster recover` keeps."""

import json
import os
import socket
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest

from etcd_component.cli.commands import recover


def test_lock_of_a_running_update_stays_if_the_check_is_held_up(tmp_path, monkeypatch):
    lock = tmp_path / "lock.json"
    holder = {"pid": os.getpid(), "username": "anna", "hostname": socket.gethostname()}
    lock.write_text(json.dumps(holder | {"timestamp": datetime.now(UTC).isoformat()}))
    read_text, clock = Path.read_text, time.time

    def read_and_stall(path):
        if path == Path("/proc/uptime"):
            monkeypatch.setattr(time, "time", lambda: clock() + 86400)
        return read_text(path)

    monkeypatch.setattr(Path, "read_text", read_and_stall)
    with pytest.raises(recover.ReportedError, match="Wait until that run has finished"):
        recover._remove_stale_lock(lock, "prod")
    assert lock.exists()
