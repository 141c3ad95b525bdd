"""Only the data of a member that a mount covers counts as hidden."""

import ctypes
import os
from types import SimpleNamespace

import pytest

from etcd_component.agent.member.data import hidden_data
from tests.support.running.processes import needs_proc
from tests.unit.agent.wal_files import metadata

pytestmark = needs_proc


@pytest.fixture
def look(joined, monkeypatch):
    """Looks below the mounted data directory; `bare` is its parent without the mounts."""
    joined.mount(joined.data)

    def with_view(bare):
        kernel = SimpleNamespace(syscall=lambda *_: os.open(bare, os.O_RDONLY) if bare else -1)
        monkeypatch.setattr(ctypes, "CDLL", lambda _: kernel)
        return [found.is_same_member for found in hidden_data.find(joined.data)]

    return with_view


def test_a_directory_below_the_mount_counts_once_it_has_a_log(look, tmp_path):
    wal = tmp_path / "bare/data/member/wal"
    wal.mkdir(parents=True)
    assert look(tmp_path / "bare") == []
    (wal / "0.wal").write_bytes(metadata())
    assert look(tmp_path / "bare") == [False]


def test_a_directory_that_is_mounted_on_itself_hides_nothing(look, tmp_path):
    assert look(tmp_path) == []


def test_an_old_kernel_shows_nothing(look):
    assert look(None) == []
