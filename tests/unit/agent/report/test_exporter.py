"""Installing, changing and removing the units of the exporter."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.member.units import services
from etcd_component.agent.report import exporter
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import host, systemd
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.machine.paths import Paths
from tests.support.running.waiting import NEVER

if TYPE_CHECKING:
    from pathlib import Path

SERVICE, TIMER, SOCKET, ANSWER = EXPORTER.unit_names(Paths("etcd"))
OURS = "# Written by etcd-node\n"
SETTINGS = "name: etcd-1\ndata-dir: /data\n"


@dataclass
class Machine:
    units: Path
    run: Path
    active: set[str] = field(default_factory=set)
    failing: set[tuple[str, ...]] = field(default_factory=set)
    systemctl_calls: list[tuple[str, ...]] = field(default_factory=list)
    waits: Waits = field(default_factory=Waits)

    def systemctl(self, *arguments: str) -> bool:
        self.systemctl_calls.append(arguments)
        if arguments[0] == "restart":
            self.active |= set(arguments[1:])
        return arguments not in self.failing

    def install(self, *, remove: bool = False, **sections: str) -> None:
        names = {"service": SERVICE, "timer": TIMER, "socket": SOCKET, "answer": ANSWER}
        text = "".join(f"--- {names[name]}\n{OURS}{body}\n" for name, body in sections.items())
        options = SimpleNamespace(remove=remove, name="etcd-1")
        run: Any = SimpleNamespace(
            word="exporter", options=options, stdin=text, paths=Paths("etcd"), waits=self.waits
        )
        services.run(run)

    @property
    def installed(self) -> set[str]:
        return {path.name for path in self.units.iterdir()}


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Machine:
    """A fake machine with an instance, in a temporary directory."""
    fake = Machine(tmp_path / "units", tmp_path / "run")
    for directory in (fake.units, fake.run, tmp_path / "etc" / "etcd"):
        directory.mkdir(parents=True)
    (tmp_path / "etc" / "etcd" / "etcd.yaml").write_text(SETTINGS)
    monkeypatch.setattr(paths, "CONFIGURATIONS", tmp_path / "etc")
    monkeypatch.setattr(paths, "RUN", fake.run)
    monkeypatch.setattr(exporter, "UNITS", fake.units)
    monkeypatch.setattr(paths, "UNITS", fake.units)
    monkeypatch.setattr(systemd, "systemctl", fake.systemctl)
    missing = systemd.UnitState("inactive", "dead", 0, False, 0, False, (), "", False)
    monkeypatch.setattr(systemd, "show", lambda _: missing)
    monkeypatch.setattr(systemd, "is_active", lambda unit: unit in fake.active)
    monkeypatch.setattr(host, "holder_of_port", lambda *_: None)
    monkeypatch.setattr(host, "listening_ports", set)
    monkeypatch.setattr(
        files, "atomic_write", lambda path, content, *_: path.write_text(str(content))
    )
    return fake


def listening(port: int) -> str:
    return f"[Socket]\nListenStream=10.0.0.1:{port}"


def test_only_the_sent_units_are_installed_and_started(
    machine: Machine, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.install(
        service="[Service]", timer="[Timer]", socket=listening(2381), answer="[Service]"
    )
    assert machine.installed == {SERVICE, TIMER, SOCKET, ANSWER}
    assert ("restart", TIMER, SOCKET) in machine.systemctl_calls
    assert "served at 10.0.0.1:2381" in capsys.readouterr().out
    machine.systemctl_calls.clear()
    machine.install(service="[Service]", timer="[Timer]")
    assert machine.installed == {SERVICE, TIMER}
    assert ("disable", "-q", "--now", "--no-reload", SOCKET) in machine.systemctl_calls
    assert ("stop", f"{ANSWER[: -len('.service')]}*.service") in machine.systemctl_calls
    assert machine.systemctl_calls[-1] == ("restart", TIMER)


def test_refused_exporter_changes_nothing(
    machine: Machine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(Refusal, match=f"no section `--- {SERVICE}`"):
        machine.install(timer="[Timer]")
    with pytest.raises(Refusal, match="the directory /nowhere for node_exporter"):
        machine.install(service="ExecStart=/x metrics --textfile /nowhere")
    for holder, shown in (("`perl` (process 1)", "`perl`"), ("", "the kernel")):
        monkeypatch.setattr(host, "holder_of_port", lambda *_, holder=holder: holder)
        with pytest.raises(Refusal, match=f"the port 2381 .* is in use by {shown}"):
            machine.install(service="[Service]", socket=listening(2381))
    assert (machine.installed, machine.systemctl_calls) == (set(), [])


def test_a_unit_of_somebody_else_is_neither_replaced_nor_removed(machine: Machine) -> None:
    (machine.units / SERVICE).write_text("[Service]")
    with pytest.raises(Refusal, match="was not created by etcd-node"):
        machine.install(service="[Service]", timer="[Timer]")
    machine.install(remove=True)
    assert (machine.installed, machine.systemctl_calls) == ({SERVICE}, [])


def test_port_in_use_by_the_exporter_itself_is_accepted(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))
    monkeypatch.setattr(host, "holder_of_port", lambda *_: "`systemd` (process 1)")
    machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))
    with pytest.raises(Refusal, match="the port 2382"):
        machine.install(service="[Service]", timer="[Timer]", socket=listening(2382))
    machine.active.clear()
    with pytest.raises(Refusal, match="the port 2381"):
        machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))


def test_the_socket_starts_only_after_its_port_is_free(machine, monkeypatch):
    answers = [{22, 2381}, {22, 2381}, {22}]

    def listening_ports():
        assert machine.systemctl_calls[-1] == ("stop", SOCKET)
        return answers.pop(0)

    monkeypatch.setattr(host, "listening_ports", listening_ports)
    machine.waits = Waits(free_port=NEVER)
    machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))
    assert (answers, machine.systemctl_calls[-1]) == ([], ("restart", TIMER, SOCKET))


def test_a_listener_at_another_address_does_not_keep_the_socket_stopped(machine, monkeypatch):
    monkeypatch.setattr(host, "listening_ports", lambda: {2381})
    machine.waits = Waits(free_port=0)
    machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))
    assert machine.systemctl_calls[-1] == ("restart", TIMER, SOCKET)


def test_a_socket_that_cannot_be_stopped_is_reported(machine):
    machine.failing = {("stop", SOCKET)}
    with pytest.raises(Refusal, match=f"`systemctl stop {SOCKET}` failed"):
        machine.install(service="[Service]", timer="[Timer]", socket=listening(2381))


def test_units_that_cannot_start_are_reported(machine: Machine) -> None:
    machine.failing = {("start", SERVICE)}
    with pytest.raises(Refusal, match="the metrics cannot be written"):
        machine.install(service="[Service]", timer="[Timer]")
    machine.failing = {("restart", TIMER)}
    with pytest.raises(Refusal, match=f"{TIMER} cannot be started"):
        machine.install(service="[Service]", timer="[Timer]")


def test_removing_the_exporter_deletes_its_units_and_metrics(
    machine: Machine, tmp_path: Path
) -> None:
    textfiles = tmp_path / "textfiles"
    (textfiles / "etcd-etcd.prom.ab_1cd23").mkdir(0o700, parents=True)
    (textfiles / "etcd-etcd.prom.8388608.ab_1cd23").mkdir(0o700)
    (textfiles / "etcd-etcd.prom.disabled").touch(0o700)
    (textfiles / "other.prom").write_text("")
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "kept").write_text("")
    (textfiles / "etcd-etcd.prom.link").symlink_to(outside)
    machine.install(service=f"ExecStart=/x metrics --textfile {textfiles}", timer="[Timer]")
    (textfiles / "etcd-etcd.prom").write_text("")
    for name in ("etcd.prom", ".etcd.prom.8388608.new", "other.prom"):
        (machine.run / name).write_text("")
    machine.install(remove=True)
    assert machine.installed == set()
    assert {path.suffix for path in textfiles.glob("etcd-*")} == {".disabled", ".link"}
    assert (textfiles / "other.prom").exists()
    assert [path.name for path in machine.run.iterdir()] == ["other.prom"]
    assert (outside / "kept").exists()
    machine.systemctl_calls.clear()
    exporter.uninstall(Paths("etcd"))
    assert machine.systemctl_calls == []


def test_units_have_a_checksum_while_they_are_active(machine: Machine) -> None:
    assert exporter.fingerprint_units(Paths("etcd")) == ""
    machine.install(
        service="[Service]", timer="[Timer]", socket=listening(2381), answer="[Service]"
    )
    content = f"{OURS}[Service]\n{OURS}[Timer]\n{OURS}{listening(2381)}\n{OURS}[Service]\n"
    assert exporter.fingerprint_units(Paths("etcd")) == hashlib.sha256(content.encode()).hexdigest()
    machine.active.remove(SOCKET)
    assert exporter.fingerprint_units(Paths("etcd")) == "stopped"
    for name in (TIMER, SOCKET):
        (machine.units / name).unlink()
    assert exporter.fingerprint_units(Paths("etcd")) == "stopped"


def test_an_adoption_that_is_given_up_leaves_the_former_stack_its_exporter(machine):
    machine.install(service="[Service]", timer="[Timer]")
    markers.begin_takeover(Paths("etcd"))
    machine.install(remove=True)
    assert machine.installed == {SERVICE, TIMER}


def test_without_a_textfile_directory_no_textfile_is_deleted(machine, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "etcd-etcd.prom").touch()
    machine.install(remove=True)
    assert (tmp_path / "etcd-etcd.prom").exists()


def test_timer_that_would_not_start_at_boot_is_reported(machine):
    machine.failing = {("enable", "-q", TIMER)}
    with pytest.raises(Refusal, match=f"{TIMER} cannot be started"):
        machine.install(service="[Service]", timer="[Timer]")
