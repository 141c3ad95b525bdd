"""Locks between runs of the agent."""

from __future__ import annotations

import fcntl
import os
import subprocess
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.system import locking
from etcd_component.shared.io.output import Refusal
from tests.unit.helpers.codes import refuses

if TYPE_CHECKING:
    from pathlib import Path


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


@pytest.fixture
def lock_file(tmp_path, monkeypatch):
    """The file of the lock `etcd`, as another run has opened it."""
    monkeypatch.setattr(locking, "_lock_directory", lambda directory: directory / "locks")
    monkeypatch.setattr(locking, "_held", {})
    monkeypatch.setattr(locking.time, "sleep", lambda _: pytest.fail("it waits for the lock"))
    (tmp_path / "locks").mkdir()
    with (tmp_path / "locks/etcd.lock").open("w") as file:
        yield file
    for descriptor in locking.descriptors():
        os.close(descriptor)


def test_run_gives_up_on_a_lock_that_another_holds(tmp_path, lock_file):
    fcntl.flock(lock_file, fcntl.LOCK_EX)
    with pytest.raises(Refusal, match="another etcd-node has been running here"):
        locking.hold(tmp_path, "etcd", "etcd-node", -1)
    assert locking.descriptors() == ()


def test_run_does_not_wait_for_its_own_lock(tmp_path, lock_file):
    locking.hold(tmp_path, "etcd", "etcd-node", 1)
    locking.hold(tmp_path, "etcd", "etcd-node", 1)
    with pytest.raises(BlockingIOError):
        fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)


@pytest.mark.parametrize("is_held", [True, False])
def test_file_of_a_lock_stays_while_another_run_holds_it(tmp_path, lock_file, is_held):
    if is_held:
        fcntl.flock(lock_file, fcntl.LOCK_EX)
    locking.forget_if_free(tmp_path, "etcd")
    assert (tmp_path / "locks/etcd.lock").exists() == is_held


def test_no_lock_is_taken_where_other_users_could_take_it(tmp_path, monkeypatch):
    monkeypatch.setattr(locking, "_held", {})
    (tmp_path / "locks").mkdir()
    (tmp_path / "locks").chmod(0o755)
    with pytest.raises(Refusal, match="not a directory of root with mode 700"):
        locking.hold(tmp_path, "etcd", "etcd-node", 1)
    assert not any((tmp_path / "locks").iterdir())


@pytest.mark.parametrize("is_file", [True, False])
def test_no_lock_is_taken_in_a_file_or_a_directory_of_a_user(tmp_path, monkeypatch, is_file):
    monkeypatch.setattr(locking, "_held", {})
    if is_file:
        (tmp_path / "locks").touch(0o700)
    else:
        (tmp_path / "locks").mkdir(0o700)
        os.chown(tmp_path / "locks", os.getuid() or 4242, -1)
    with refuses("lock-directory-unsafe"):
        locking.hold(tmp_path, "etcd", "etcd-node", 1)
