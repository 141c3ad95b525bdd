"""The stamp before each start of etcd: it records the start and prevents a second bootstrap."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import os
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd import wal
from etcd_component.agent.member.process import start
from etcd_component.agent.probes import crash
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import NodeOptions
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.service import ALONE
from tests.support.running.processes import HAS_PROC
from tests.unit.agent.fake_machine import IMPORT_AGENT, Machine, machine
from tests.unit.agent.installed import HAS_JOINED, stamp

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]

BOOTSTRAP = "initial-cluster-state: new\ninitial-cluster: etcd-1=https://10.0.0.1:2380\n"


@pytest.fixture(autouse=True)
def own_data(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(wal, "is_data_of_another_member", lambda paths, data: False)


def test_fingerprint_covers_settings_unit_and_certificates(machine: Machine) -> None:
    machine.configure()
    machine.write(machine.paths.unit_file, "[Unit]\n")
    machine.write(machine.paths.pki / "ca.crt", "CA\n")
    content = machine.paths.settings.read_text() + "[Unit]\nCA\n"
    assert start.fingerprint(machine.paths) == hashlib.sha256(content.encode()).hexdigest()[:12]
    before = start.fingerprint(machine.paths)
    machine.write(machine.paths.pki / "token.pub", "key\n")
    assert start.fingerprint(machine.paths) != before


def test_start_records_fingerprint_and_version(machine: Machine) -> None:
    machine.configure(HAS_JOINED)
    machine.have_data()
    machine.paths.current.parent.mkdir(parents=True)
    machine.paths.current.symlink_to("../versions/3.6.16")
    assert node_state.read(machine.paths).started_version == ""
    stamp(machine)
    output = machine.paths.started.read_text()
    assert output == f"{start.fingerprint(machine.paths)} ../versions/3.6.16\n"
    assert node_state.read(machine.paths).started_version == "3.6.16"
    machine.write(
        machine.paths.configuration, "edited: true\n" + machine.paths.configuration.read_text()
    )
    stamp(machine)
    assert machine.paths.started.read_text() == output + "with another etcd.yaml\n"


def test_record_of_previous_start_is_removed_when_start_fails(machine: Machine) -> None:
    machine.write(machine.paths.started, "of the last start\n")
    with pytest.raises(Refusal, match="has no instance"):
        stamp(machine)
    assert not machine.paths.started.exists()


def test_etcd_is_not_started_with_data_of_another_member(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(HAS_JOINED)
    machine.have_data()
    monkeypatch.setattr(wal, "is_data_of_another_member", lambda paths, data: True)
    stamp(machine)
    assert machine.systemctl_calls == [("stop", "--no-block", ALONE, "etcd.service")]
    assert "belongs to another member of this cluster" in capsys.readouterr().out


def test_etcd_is_not_started_without_its_database(
    machine: Machine, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(HAS_JOINED)
    machine.have_data()
    (machine.root / "data/member/snap/db").unlink()
    stamp(machine)
    assert machine.systemctl_calls == [("stop", "--no-block", ALONE, "etcd.service")]
    message = capsys.readouterr().out.strip()
    assert "member/snap is missing, so etcd is not started" in message
    assert crash.Crash(crash.last_words([message])).kind == crash.DATA


def test_start_reports_a_missing_data_directory(
    machine: Machine, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(HAS_JOINED)
    stamp(machine)
    assert "no longer contains the member" in capsys.readouterr().out
    assert machine.systemctl_calls == []


@pytest.mark.parametrize("case", ["permitted", "data", "existing"])
def test_permitted_start_does_not_change_configuration(
    machine: Machine, case: str, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(BOOTSTRAP if case != "existing" else BOOTSTRAP.replace("new", "existing"))
    before = machine.paths.configuration.read_text()
    if case == "permitted":
        markers.permit_bootstrap(machine.paths)
        assert machine.paths.bootstrapping.stat().st_mode & 0o777 == 0o600
    elif case == "data":
        machine.have_data()
    stamp(machine)
    assert machine.paths.configuration.read_text() == before
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize("permission", ["none", "over", "of a process that is gone", "of all", "x"])
def test_bootstrap_without_valid_permission_is_prevented(
    machine: Machine, permission: str, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(BOOTSTRAP)
    if permission != "none":
        markers.permit_bootstrap(machine.paths)
    if permission == "over":
        os.utime(machine.paths.bootstrapping, (0, 0))
    elif permission == "of a process that is gone":
        machine.paths.bootstrapping.write_text("4194305\n")
    elif permission == "of all":
        machine.paths.bootstrapping.write_text("0\n")
    elif permission == "x":
        machine.paths.bootstrapping.write_text("x\n")
    stamp(machine)
    assert "may let it bootstrap cluster etcd. etcd is not started" in capsys.readouterr().out
    text = machine.paths.configuration.read_text()
    assert (
        "initial-cluster-state: existing\ninitial-cluster: etcd-1=https://10.0.0.1:2380\n" in text
    )
    assert "new" not in text
    assert not machine.paths.membership.exists()
    assert machine.systemctl_calls == []


def test_unit_is_stopped_if_configuration_cannot_be_replaced(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(BOOTSTRAP)

    def fail(paths: object) -> None:
        raise Refusal("it cannot be written")

    monkeypatch.setattr(start, "compose", fail)
    stamp(machine)
    assert machine.systemctl_calls == [("stop", "--no-block", ALONE, "etcd.service")]
    assert "it cannot be written" in capsys.readouterr().err


@pytest.mark.parametrize("file_name", ["started", "membership"])
def test_bootstrap_is_prevented_even_if_a_file_cannot_be_removed(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, file_name: str
) -> None:
    machine.configure(BOOTSTRAP)
    stuck, remove = getattr(machine.paths, file_name), files.remove

    def read_only(*removed: Path) -> None:
        if stuck in removed:
            raise OSError(30, "Read-only file system")
        remove(*removed)

    monkeypatch.setattr(files, "remove", read_only)
    with contextlib.suppress(OSError):
        stamp(machine)
    is_withdrawn = "initial-cluster-state: new" not in machine.paths.configuration.read_text()
    assert is_withdrawn or machine.systemctl_calls == [
        ("stop", "--no-block", ALONE, "etcd.service")
    ]


# ---- the running etcd


def test_unit_is_stopped_if_disk_is_read_only(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(BOOTSTRAP)
    remove = files.remove

    def read_only(*paths: Path) -> None:
        if machine.paths.membership in paths:
            raise OSError(30, "Read-only file system", str(paths[0]))
        remove(*paths)

    monkeypatch.setattr(files, "remove", read_only)
    stamp(machine)
    assert machine.systemctl_calls == [("stop", "--no-block", ALONE, "etcd.service")]
    assert "Read-only file system" in capsys.readouterr().err


@pytest.fixture
def running(machine: Machine) -> Machine:
    """An up-to-date member; the process of the tests acts as its etcd."""
    if not HAS_PROC:
        pytest.skip("the running program is found in /proc")
    machine.configure(HAS_JOINED)
    machine.have_data()
    stamp(machine)
    program = machine.paths.current / "bin/etcd"
    program.parent.mkdir(parents=True)
    program.symlink_to(os.path.realpath("/proc/self/exe"))
    machine.unit = dataclasses.replace(machine.unit, active="active", main_pid=os.getpid())
    return machine


def test_member_that_matches_its_files_is_up_to_date(running: Machine) -> None:
    assert start.is_up_to_date(running.paths, node_state.read(running.paths))


def test_copy_of_running_program_counts_as_up_to_date(running: Machine) -> None:
    program = running.paths.current / "bin/etcd"
    content = program.read_bytes()
    program.unlink()
    program.write_bytes(content)
    assert start.is_up_to_date(running.paths, node_state.read(running.paths))


@pytest.mark.parametrize(
    "change", ["down", "settings", "edited", "program", "no program", "no pid"]
)
def test_member_is_outdated_after_any_change(running: Machine, change: str) -> None:
    program = running.paths.current / "bin/etcd"
    if change == "down":
        running.unit = dataclasses.replace(running.unit, active="activating")
    elif change == "settings":
        running.write(running.paths.settings, "other: true\n")
    elif change == "edited":
        running.write(running.paths.configuration, "other: true\n")
        running.write(running.paths.started, running.paths.started.read_text() + "with another\n")
    elif change == "program":
        program.unlink()
        program.write_text("another")
    elif change == "no program":
        program.unlink()
    else:
        running.unit = dataclasses.replace(running.unit, main_pid=0)
    assert not start.is_up_to_date(running.paths, node_state.read(running.paths))


# ---- starting


def test_start_requires_a_member_that_joined_and_has_not_left(machine: Machine) -> None:
    machine.configure()
    with pytest.raises(Refusal, match="has not joined cluster"):
        start.require_joined(Instance.load(machine.paths), node_state.read(machine.paths))
    machine.configure(HAS_JOINED)
    start.require_joined(Instance.load(machine.paths), node_state.read(machine.paths))
    machine.write(machine.paths.left, "")
    with pytest.raises(Refusal, match="has left its cluster"):
        start.require_joined(Instance.load(machine.paths), node_state.read(machine.paths))


@pytest.mark.parametrize(
    ("last_repair", "generation", "expected"),
    [("", 0, False), ("", 1, True), ("1\n", 1, False), ("1\n", 2, True), ("x\n", 1, True)],
)
def test_repair_is_requested_by_a_higher_generation(
    machine: Machine, last_repair: str, generation: int, expected: bool
) -> None:
    machine.write(machine.paths.repaired, last_repair)
    assert (
        start.repair_is_requested(node_state.read(machine.paths), NodeOptions(repair=generation))
        is expected
    )


@pytest.mark.parametrize("active", ["active", "activating", "failed"])
def test_member_that_is_down_is_restarted_with_its_new_files(
    machine: Machine, active: str, capsys: pytest.CaptureFixture[str]
) -> None:
    machine.configure(HAS_JOINED)
    machine.unit = dataclasses.replace(machine.unit, active=active)
    start.restart_if_down(Instance.load(machine.paths), node_state.read(machine.paths))
    expected = {"active": [], "activating": ["restart", "start"], "failed": ["start"]}[active]
    assert [call[0] for call in machine.systemctl_calls] == expected
    assert ("restarted with its new files" in capsys.readouterr().out) == bool(expected)


def test_new_files_do_not_start_a_member_stopped_by_restore(machine: Machine) -> None:
    machine.configure(HAS_JOINED)
    machine.unit = dataclasses.replace(machine.unit, active="inactive")
    machine.write(machine.paths.restore_stopped, "")
    start.restart_if_down(Instance.load(machine.paths), node_state.read(machine.paths))
    assert machine.systemctl_calls == []


def test_restart_fails_if_systemd_reports_no_state_or_an_error(machine: Machine) -> None:
    machine.configure(HAS_JOINED)
    instance = Instance.load(machine.paths)
    machine.unit = dataclasses.replace(machine.unit, active="")
    with pytest.raises(Refusal, match=r"does not report whether etcd\.service runs"):
        start.restart_if_down(instance, node_state.read(instance.paths))
    assert machine.systemctl_calls == []
    machine.unit = dataclasses.replace(machine.unit, active="failed")
    machine.failing_command = "start"
    with pytest.raises(Refusal, match=r"start --no-block etcd\.service` failed"):
        start.restart_if_down(instance, node_state.read(instance.paths))


def test_stamp_imports_no_slow_modules() -> None:
    """The stamp runs before each start of etcd."""
    script = (
        f"{IMPORT_AGENT}import etcd_component.agent.commands;"
        "import etcd_component.agent.member.process.start;"
        "print(*({'ssl', 'http', 'urllib.request', 'tarfile'} & set(sys.modules)))"
    )
    argv = [sys.executable, "-c", script]
    result = subprocess.run(argv, capture_output=True, text=True, check=True)
    assert result.stdout.strip() == ""


def test_member_that_a_restore_has_enabled_again_may_start(etcd):
    markers.note_stopped_for_restore(etcd.paths)
    etcd.run("stamp")
    assert "stop" not in etcd.changes
