"""Of the directories that look like those of a killed run, only its own are deleted."""

import os
from pathlib import Path

import pytest

from etcd_component.shared.io import files
from etcd_component.shared.machine import scratch
from tests.support.running.processes import needs_proc


@pytest.mark.parametrize(
    ("mode", "content", "stays"),
    [(0o700, "new", False), (0o755, "new", True), (0o700, "notes", True)],
)
@pytest.mark.parametrize("name", ["file.original", f"file.{1 << 23}.abcdefgh"])
def test_the_next_write_deletes_the_directory_of_a_killed_one(tmp_path, name, mode, content, stays):
    (left := tmp_path / name).mkdir()
    left.chmod(mode)
    (left / content).touch()
    files.atomic_write_among_others(tmp_path / "file", "text")
    assert left.exists() == stays


@needs_proc
def test_two_writes_at_once_both_succeed(tmp_path):
    with files.replacing_among_others(file := tmp_path / "file") as new:
        files.atomic_write_among_others(file, "quick")
        os.write(new, b"slow")
    assert (file.read_text(), [*tmp_path.iterdir()]) == ("slow", [file])


def test_a_directory_that_another_write_has_just_deleted_is_no_error(tmp_path, monkeypatch):
    monkeypatch.setattr(files, "list_matching", lambda *_: [tmp_path / "file.original"])
    files.atomic_write_among_others(tmp_path / "file", "text")
    assert (tmp_path / "file").read_text() == "text"


@needs_proc
def test_a_scratch_directory_stays_as_long_as_its_process(tmp_path, monkeypatch):
    monkeypatch.setattr(scratch.paths, "RUN", tmp_path / "etcd-node")
    killed, theirs = tmp_path / f"key-{1 << 23}.abcdefgh", tmp_path / "key-original"
    with scratch.directory("key-") as in_use:
        for each in (killed, theirs, scratch.paths.RUN):
            each.mkdir()
        scratch.directory("key-").cleanup()
        assert {*tmp_path.glob("key-*")} == {Path(in_use), theirs}


def test_a_user_without_access_to_run_gets_a_private_directory_elsewhere(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "access", lambda *_: False)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with scratch.directory("key-") as made:
        assert (Path(made).parent, Path(made).stat().st_mode & 0o777) == (tmp_path, 0o700)
