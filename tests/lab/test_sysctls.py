"""Kernel settings that nodes need are raised, and restored with the removal of the last lab."""

from __future__ import annotations

from pathlib import Path

import pytest

from dev.lab import LabError, naming, sysctls

pytestmark = pytest.mark.slow

INSTANCES = "fs/inotify/max_user_instances"
FORWARDING = "net/ipv4/ip_forward"


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A machine with default kernel settings and without labs."""
    for name, value in ((INSTANCES, "128\n"), (FORWARDING, "0\n")):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(value)
    monkeypatch.setattr(sysctls, "_PROC", tmp_path)
    monkeypatch.setattr(naming, "HOME", tmp_path / "labs")
    return tmp_path


def values(machine: Path) -> list[int]:
    return [int((machine / name).read_text()) for name in (INSTANCES, FORWARDING)]


def lab(machine: Path, name: str) -> Path:
    home = machine / "labs" / name
    home.mkdir(parents=True)
    return home


def test_removing_the_last_lab_restores_the_settings(machine: Path) -> None:
    first = lab(machine, "one")
    sysctls.ensure()
    raised = values(machine)
    assert raised == [8192, 1]
    second = lab(machine, "other")
    sysctls.ensure()
    first.rmdir()
    sysctls.restore()
    assert values(machine) == raised
    second.rmdir()
    sysctls.restore()
    assert values(machine) == [128, 0]
    assert not (machine / "labs").exists()


def test_a_setting_that_is_high_enough_is_not_changed(machine: Path) -> None:
    (machine / INSTANCES).write_text("9000\n")
    home = lab(machine, "one")
    sysctls.ensure()
    home.rmdir()
    sysctls.restore()
    assert values(machine) == [9000, 0]


def test_a_read_only_setting_is_reported_with_the_sysctl_command(
    machine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lab(machine, "one")
    write = Path.write_text

    def refuse(path: Path, text: str) -> int:
        if path.name == "max_user_instances":
            raise OSError(30, "Read-only file system")
        return write(path, text)

    monkeypatch.setattr(Path, "write_text", refuse)
    with pytest.raises(LabError, match=r"sysctl -w fs\.inotify\.max_user_instances=8192"):
        sysctls.ensure()
