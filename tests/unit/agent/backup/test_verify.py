"""Where a snapshot is restored to verify it. The verification itself is tested on nodes."""

from pathlib import Path

import pytest

from etcd_component.agent.backup import verify
from etcd_component.agent.system import host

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
    assert verify._in_memory(work, 102 * MIB) == (directory if is_in_memory else None)
    assert not directory.exists()


def test_available_memory_is_reported() -> None:
    assert host.available_memory_mib() > 0
