"""No command runs on a machine with files in an unknown format."""

import json
from pathlib import Path

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime import claim_file, formats, frame
from etcd_component.agent.runtime.options import DataOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import monitor_paths as monitor
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]

RELEASED = Path(__file__).parents[3] / "released"


@pytest.fixture(autouse=True)
def contained(machine, monkeypatch):
    for name in ("PROGRAM", "CONFIGURATION", "OWNER", "FORMAT"):
        monkeypatch.setattr(monitor, name, machine.root / getattr(monitor, name).relative_to("/"))
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: pytest.fail("the command would run"))


def unpack(machine, name):
    for path, text in json.loads((RELEASED / name).read_text()).items():
        machine.write(machine.root / path.lstrip("/"), text)


def assert_all_refuse(program, found, **options):
    for word, command in program.commands.items():
        if command.needs_root:
            with pytest.raises(Refusal, match=f"has format {found}"):
                frame._execute(frame.Run(program, word, command, DataOptions(**options), Waits()))


@pytest.mark.parametrize("cluster", ["etcd", "another"])
def test_node_of_0_1_is_refused_even_after_0_2_has_claimed_it(machine, cluster):
    unpack(machine, "0.1/node.json")
    assert_all_refuse(NODE, "0.1", cluster=cluster)
    unpack(machine, "0.2/node.json")
    assert_all_refuse(NODE, "0.1", cluster=cluster)


def test_node_of_0_2_and_of_today_is_accepted_and_a_newer_one_is_not(machine):
    unpack(machine, "0.2/node.json")
    formats.require_known_on_node(DataOptions(data=f"{machine.root}/data/etcd"))
    today = str(claim_file.read(machine.paths))
    machine.write(machine.paths.claim, today)
    formats.require_known_on_node(DataOptions())
    machine.write(machine.paths.claim, today.replace(f"format={formats.CURRENT}", "format=9.9"))
    assert_all_refuse(NODE, "9.9")


def test_newer_data_on_a_reinstalled_machine_is_refused(machine):
    machine.write(machine.root / "data/.etcd-node", "name=etcd-1\nformat=9.9\n")
    assert_all_refuse(NODE, "9.9", data=f"{machine.root}/data")


def test_monitor_of_0_1_or_a_newer_one_is_refused(machine):
    unpack(machine, "0.1/monitor.json")
    assert_all_refuse(MONITOR, "0.1")
    machine.write(monitor.PROGRAM, "#!/usr/bin/python3 -ISXutf8\n")
    formats.require_known_on_monitor(DataOptions())
    machine.write(monitor.FORMAT, "format=9.9\n")
    assert_all_refuse(MONITOR, "9.9")


def test_files_of_the_first_release_get_the_advice_to_migrate(machine):
    machine.write(machine.paths.etc / "owner", "0123456789abcdef\n")
    with pytest.raises(Refusal, match="run `etcd-cluster migrate`"):
        formats.require_known_on_node(DataOptions())
