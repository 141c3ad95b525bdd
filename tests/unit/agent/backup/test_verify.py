"""Where a snapshot is restored to verify it, and which ones do not pass."""

import io
import signal
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.backup import verify
from etcd_component.agent.member.process.scratch_etcd import ScratchEtcd
from etcd_component.agent.probes import crash
from etcd_component.agent.system import host
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_programs import programs

__all__ = ["programs"]

MIB = 1024 * 1024


@pytest.mark.parametrize(
    ("free", "available", "file_system", "is_in_memory"),
    [
        (800, 1600, "tmpfs", True),
        (790, 1600, "tmpfs", False),
        (800, 1570, "tmpfs", False),
        (800, 1600, "ext4", False),
    ],
)
def test_snapshot_is_verified_in_memory_if_enough_is_free(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    free: int,
    available: int,
    file_system: str,
    is_in_memory: bool,
) -> None:
    monkeypatch.setattr(verify, "RUN", tmp_path / "run")
    monkeypatch.setattr(host, "free_mib", lambda _: free)
    monkeypatch.setattr(host, "available_memory_mib", lambda: available)
    monkeypatch.setattr(host, "file_system_type", lambda _: file_system)
    work = tmp_path / "work"
    directory = tmp_path / "run" / f"verify{str(work).replace('/', '-')}"
    directory.mkdir(parents=True)
    assert verify._choose_tmpfs_directory(work, 102 * MIB) == (directory if is_in_memory else None)
    assert not directory.exists()


def test_available_memory_is_reported() -> None:
    assert host.available_memory_mib() > 0


VERIFY = "backup-verify --revision 7 --size 10"


@pytest.fixture
def upload(programs, monkeypatch):
    """Standard input, with a snapshot of ten bytes."""
    stream = io.BytesIO(b"a snapshot")
    monkeypatch.setattr("sys.stdin", SimpleNamespace(buffer=stream))
    return stream


def test_a_snapshot_that_etcd_serves_is_verified(joined, upload, capsys):
    joined.changes_nothing(VERIFY)
    assert '"by": "etcd-1"' in capsys.readouterr().out


@pytest.mark.parametrize(
    ("fault", "value", "message"),
    [
        ("revision", 6, "at revision 6, and should be at 7"),
        ("has_leader", False, "etcd does not serve it"),
        ("crashes_at_start", 1, "etcd does not start with it"),
    ],
)
def test_any_other_snapshot_is_not(joined, programs, upload, capsys, fault, value, message):
    setattr(programs, fault, value)
    joined.refuses(VERIFY, message)
    assert "verified" not in capsys.readouterr().out


def test_etcd_is_not_started_with_what_a_failed_restore_leaves(joined, programs, upload):
    joined.answer("snapshot restore", status=1)
    joined.refuses(VERIFY, "etcdutl cannot restore it")
    assert programs.starts == 0


def test_a_truncated_upload_is_not_restored(joined, upload):
    upload.truncate(9)
    joined.refuses(VERIFY, "the snapshot is incomplete")
    assert not joined.has_run("snapshot restore")


@pytest.mark.parametrize(
    ("free", "message", "received"), [(127, "a backup needs", 0), (319, "verification needs", 10)]
)
def test_a_verification_does_not_fill_the_members_disk(joined, upload, free, message, received):
    joined.free_mib = free
    joined.refuses(VERIFY, message)
    assert (upload.tell(), joined.has_run("snapshot restore")) == (received, False)


def test_a_verification_in_memory_needs_no_space_on_the_disk(joined, upload, monkeypatch, capsys):
    monkeypatch.setattr(host, "free_mib", lambda path: 9000 if path == paths.RUN else 128)
    monkeypatch.setattr(host, "available_memory_mib", lambda: 9000)
    joined.mount(paths.RUN, "tmpfs")
    joined.changes_nothing(VERIFY)
    assert "verified" in capsys.readouterr().out


@pytest.mark.parametrize("logged", ["no space left on device", "open db: permission denied"])
def test_no_snapshot_is_blamed_if_the_machine_ends_etcd(
    joined, programs, upload, monkeypatch, logged
):
    programs.crashes_at_start = 1
    monkeypatch.setattr(crash, "read", lambda _: crash.Crash(logged))
    joined.refuses(VERIFY, "^etcd has failed because of this machine")


def test_no_snapshot_is_blamed_if_etcd_is_killed_before_it_logs(tmp_path):
    killed = ScratchEtcd(SimpleNamespace(poll=lambda: -signal.SIGKILL), 0, tmp_path / "log")
    with pytest.raises(Refusal, match="etcd was killed, as when this machine runs out of memory"):
        killed.require_running()
