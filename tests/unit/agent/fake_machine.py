"""A fake machine: its files are in a temporary directory, and systemctl is replaced."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

import pytest

from etcd_component.agent.install import final_snapshot
from etcd_component.agent.system import dependents, systemd
from etcd_component.agent.system.systemd import UnitState
from etcd_component.shared.io import files, output
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import Paths

IMPORT_AGENT = f"""
import sys, types
package = types.ModuleType("etcd_component")
package.__path__ = [{str(Path(paths.__file__).parents[2])!r}]
sys.modules["etcd_component"] = package
"""
"""First lines of a Python script that imports only the agent, as a node does."""


@dataclass
class Machine:
    """A machine with the files and the unit state that a test sets."""

    root: Path
    unit: UnitState = field(
        default_factory=lambda: UnitState("inactive", "dead", 0, False, 0, False, (), "", False)
    )
    systemctl_calls: list[tuple[str, ...]] = field(default_factory=list)
    """The arguments of each systemctl call."""
    command: list[str] = field(default_factory=list)
    """The command line of the unit's process, where that is not ours."""
    failing_command: str = ""
    """The systemctl command that fails, such as `start`."""
    dependencies: dict[str, str] = field(default_factory=dict)
    """What `systemctl show` prints about the dependencies of each unit."""

    def add_patroni(self, listing: str, on: str = "etcd.service") -> None:
        """Run a unit that systemd lists in this property of etcd's, such as `RequiredBy`."""
        self.dependencies[on] = f"Names={on}\n{listing}=patroni.service"
        self.dependencies["patroni.service"] = "Names=patroni.service\nActiveState=active"

    def systemctl(self, *arguments: str) -> bool:
        self.systemctl_calls.append(arguments)
        return arguments[0] != self.failing_command

    @property
    def paths(self) -> Paths:
        return Paths("etcd")

    def write(self, path: Path, text: str) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def configure(self, membership: str = "") -> None:
        """Write the configuration of an instance, with this membership if it has joined."""
        url = "https://10.0.0.1"
        self.write(
            self.paths.settings,
            f"name: etcd-1\ndata-dir: {self.root}/data\n"
            f"initial-advertise-peer-urls: {url}:2380\nadvertise-client-urls: {url}:2379\n",
        )
        if membership:
            self.write(self.paths.membership, membership)
        self.write(self.paths.configuration, self.paths.settings.read_text() + membership)

    def have_data(self) -> None:
        """Create the data of a member."""
        self.write(self.root / "data/member/wal/0.wal", "")
        self.write(self.root / "data/member/snap/db", "")


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Machine:
    """An empty machine, on which the user that runs the tests acts as root."""
    fake = Machine(tmp_path)
    software = tmp_path / "opt/etcd"
    for name, path in {
        "CONFIGURATIONS": tmp_path / "etc/etcd",
        "SOFTWARE": software,
        "VERSIONS": software / "versions",
        "UNITS": tmp_path / "units",
        "RUN": tmp_path / "run",
        "SNAPSHOTS": tmp_path / "snapshots",
    }.items():
        monkeypatch.setattr(paths, name, path)
    monkeypatch.setattr(final_snapshot, "FINAL_SNAPSHOTS", tmp_path / "backups/final")
    monkeypatch.setattr(files, "resolve_ids", lambda user, group: (-1, -1))
    monkeypatch.setattr(systemd, "show", lambda unit: fake.unit)
    monkeypatch.setattr(systemd, "systemctl", fake.systemctl)
    monkeypatch.setattr(dependents, "ask_systemd", lambda unit: fake.dependencies.get(unit, ""))
    monkeypatch.setattr(systemd, "command_of", lambda _: fake.command)
    monkeypatch.setattr(
        output, "_State", type("_State", (output._State,), {"last": "", "doing": "", "lines": 0})
    )
    return fake
