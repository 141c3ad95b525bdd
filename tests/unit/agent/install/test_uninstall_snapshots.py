"""What an uninstall leaves in the directory of snapshots, and what it says about that."""

import pytest

from etcd_component.agent import commands
from etcd_component.agent.install import uninstall
from etcd_component.agent.report import exporter
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.options import UninstallOptions
from etcd_component.agent.system import locking
from etcd_component.agent.system.waits import Waits


@pytest.fixture
def remove(machine, monkeypatch, capsys):
    """Uninstalls a stopped member whose last backup was killed, and returns the message."""
    monkeypatch.setattr(exporter, "UNITS", machine.root / "units")
    monkeypatch.setattr(uninstall, "_remove_what_is_shared", lambda _: None)
    for name in ("forget", "forget_if_free"):
        monkeypatch.setattr(locking, name, lambda *_: None)
    machine.configure("membership\n")
    machine.write(machine.paths.backup_work / "snapshot.db", "all keys, not encrypted")

    def run(*, remove_data):
        options = UninstallOptions(remove_data=remove_data, yes=True)
        command = commands.COMMANDS["uninstall"]
        uninstall.run(frame.Run(commands.NODE, "uninstall", command, options, Waits()))
        return capsys.readouterr().out

    return run


@pytest.mark.parametrize("remove_data", [True, False])
def test_the_copy_of_a_killed_backup_is_deleted(machine, remove, remove_data):
    message = remove(remove_data=remove_data)
    assert not machine.paths.snapshots.parent.exists()
    assert str(machine.paths.snapshots) not in message


def test_snapshots_stay_with_the_data(machine, remove):
    snapshot = machine.paths.snapshots / "before-adoption.db"
    machine.write(snapshot, "data")
    assert f"Its snapshots remain in {snapshot.parent}." in remove(remove_data=False)
    assert list(snapshot.parent.iterdir()) == [snapshot]
