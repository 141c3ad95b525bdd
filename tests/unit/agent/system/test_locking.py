"""Locks between runs of the agent."""

from __future__ import annotations

import fcntl
import subprocess
from typing import TYPE_CHECKING

from etcd_component.agent.system import locking

if TYPE_CHECKING:
    from pathlib import Path

    import pytest


def test_released_lock_is_free_although_child_process_inherited_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(locking, "_lock_directory", lambda directory: directory)
    locking.hold(tmp_path, "programs", "etcd-node", 1)
    with subprocess.Popen(["sleep", "20"], pass_fds=locking.descriptors()) as child:
        locking.release("programs")
        with (tmp_path / "programs.lock").open("w") as lock_file:
            try:
                fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            finally:
                child.kill()
    assert locking.descriptors() == ()
