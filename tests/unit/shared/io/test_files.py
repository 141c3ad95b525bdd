"""Changes of files that fail, or that another user interferes with."""

import errno
import os
from unittest.mock import Mock

import pytest

from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal


def fail_fsync(monkeypatch, number):
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(number, os.strerror(number))))


def test_failed_write_is_refused_and_keeps_the_previous_content(machine, monkeypatch):
    machine.write(file := machine.root / "claim", "previous")
    fail_fsync(monkeypatch, errno.ENOSPC)
    with pytest.raises(Refusal, match=r"cannot be written \(No space left"):
        files.atomic_write(file, "new")
    assert {path.name: path.read_text() for path in machine.root.iterdir()} == {"claim": "previous"}


def test_failed_flush_is_an_error_unless_the_file_system_has_none(tmp_path, monkeypatch):
    fail_fsync(monkeypatch, errno.EINVAL)
    files.synchronize(tmp_path)
    fail_fsync(monkeypatch, errno.EIO)
    with pytest.raises(OSError, match="Input/output error"):
        files.synchronize(tmp_path)


def test_nothing_is_written_to_a_private_directory_that_was_replaced(tmp_path, monkeypatch):
    (replaced := tmp_path / "replaced").mkdir()
    replaced.chmod(0o777)
    monkeypatch.setattr(files.tempfile, "mkdtemp", lambda **_: str(replaced))
    with pytest.raises(PermissionError, match="was replaced by another user"):
        files.atomic_write_among_others(tmp_path / "metrics", "text")
    assert not (tmp_path / "metrics").exists()


def test_file_in_place_of_a_directory_keeps_its_owner(tmp_path):
    (file := tmp_path / "data").touch()
    files.chown_tree(file, os.geteuid() + 1, -1)
    assert file.stat().st_uid == os.geteuid()


def test_file_that_only_looks_like_a_temporary_one_stays(tmp_path):
    (theirs := tmp_path / ".etcd.prom.draft.new").touch()
    files.remove(tmp_path / "etcd.prom")
    assert theirs.exists()


def test_a_directory_on_a_broken_disk_is_left_without_an_error(tmp_path, monkeypatch):
    with monkeypatch.context() as broken:
        broken.setattr(os, "stat", Mock(side_effect=OSError(errno.EIO, "I/O error")))
        files.discard(tmp_path)
    assert tmp_path.is_dir()
