"""The files of an adopted member: its record, the drop-ins, and the copies of former files."""

import json
import os
from pathlib import Path

import pytest

from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.member.adopted import former_files, former_unit
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.member.process import failed_join
from etcd_component.agent.member.units import unit_pin
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.command_lines import refusal
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import refuses

__all__ = ["machine"]

GOLDEN = Path(__file__).parents[3] / "golden"


@pytest.mark.parametrize(
    ("stage", "is_pending", "awaits_switch"),
    [
        ("claimed", True, True),
        ("switching", True, True),
        ("returning", True, True),
        ("switched", True, False),
        ("finished", False, False),
    ],
)
def test_stages(machine, stage, is_pending, awaits_switch):
    machine.configure(JOINED)
    machine.write(machine.paths.claim, "owner=us\nname=etcd-1\n")
    markers.note_adoption(machine.paths, NodeAdoption("ab").with_stage(stage))
    assert node_state.read(machine.paths).awaits_switch == awaits_switch
    assert ("adoption has not finished" in refusal("leave")) == is_pending


@pytest.mark.parametrize("text", ["", "[]", json.dumps({"format": 2, "cluster_id": "ab"})])
def test_an_unreadable_record_does_not_count_as_finished(machine, text):
    machine.write(machine.paths.adoption, text)
    with pytest.raises(Refusal, match="is damaged, or a later release wrote it"):
        _ = node_state.read(machine.paths).adoption


def test_the_data_of_an_adopted_member_is_never_discarded_as_a_failed_attempt(machine):
    machine.configure()
    instance = Instance.load(machine.paths)
    assert failed_join.objection(instance, node_state.read(instance.paths)) == ""
    markers.note_adoption(machine.paths, NodeAdoption("ab"))
    assert failed_join.objection(instance, node_state.read(instance.paths)) != ""


def test_the_former_unit_is_not_started_without_data(machine):
    machine.configure(JOINED)
    with refuses("former-unit-without-data"):
        former_unit.put_back(Instance.load(machine.paths), NodeAdoption("ab", unit="etcd.service"))
    assert machine.systemctl_calls == []


def test_the_drop_in_sets_only_what_our_unit_has():
    lines = unit_pin.render(Paths("etcd"), "etcd.service").splitlines()[1:]
    unit = (GOLDEN / "etcd.service").read_text().splitlines()
    assert [line for line in lines if line not in unit] == ["ExecStartPre=", "ExecStart="]


@pytest.mark.parametrize("minor", ["3.5", "3.6", "3.7"])
def test_peers_need_the_clusters_name_only_from_the_rollout_on(machine, minor):
    paths, settings = machine.paths, (GOLDEN / f"etcd-{minor}.yaml").read_text()
    machine.write(paths.settings, settings)
    machine.write(paths.any_peer_name, "")
    config_file.compose(paths)
    assert config_file.is_composed(paths, node_state.read(paths))
    assert not config_file.is_final(paths, node_state.read(paths))
    without = settings.replace("  allowed-hostname:\n  - etcd\n", "")
    assert without != settings
    assert paths.configuration.read_text().startswith(without)

    config_file.require_peer_names(paths, node_state.read(paths))
    assert config_file.is_final(paths, node_state.read(paths))
    assert paths.configuration.read_text().startswith(settings)


def test_former_files_are_restored_unless_the_former_tool_has_written_newer_ones(machine):
    machine.configure()
    unit, key, link, conf = (machine.root / "theirs" / name for name in ("u", "k", "l", "c"))
    for path in (unit, key, conf):
        machine.write(path, "former")
    key.chmod(0o640)
    link.symlink_to("k")
    record = NodeAdoption("ab", former_files=[str(path) for path in (unit, key, link, conf)])
    former_files.keep(machine.paths, record)
    assert machine.paths.former.stat().st_mode & 0o077 == 0

    unit.write_text("# Written by etcd-node.\n")
    former_files.keep(machine.paths, record)
    key.unlink()
    link.unlink()
    conf.write_text("newer")
    former_files.restore(machine.paths, record)
    assert [path.read_text() for path in (unit, key, link, conf)] == [*["former"] * 3, "newer"]
    assert (key.stat().st_mode & 0o777, link.is_symlink()) == (0o640, True)


@pytest.mark.root
def test_a_link_that_was_placed_until_etc_was_closed_is_refused(system):
    etc = system.paths.etc
    etc.parent.mkdir(parents=True)
    etc.parent.chmod(0o777)
    etc.symlink_to(system.home)
    with pytest.raises(Refusal, match="is a link or does not belong to root"):
        former_files.close_etc(system.paths)
    assert etc.parent.stat().st_mode & 0o777 == 0o755


def test_a_machine_without_etc_has_nothing_to_close(system):
    former_files.close_etc(system.paths)
    assert not system.paths.etc.parent.exists()


def test_systemd_is_reloaded_only_for_a_drop_in_that_existed(machine):
    unit_pin.write(machine.paths, "etcd.service")
    for _ in range(2):
        unit_pin.uninstall(machine.paths)
    assert machine.systemctl_calls == [("daemon-reload",)]


def test_the_data_of_a_member_that_has_left_is_no_failed_attempt(machine):
    machine.configure()
    markers.note_left(machine.paths, [])
    assert "has joined" in failed_join.objection(
        Instance.load(machine.paths), node_state.read(machine.paths)
    )


def test_data_gets_no_owner_without_a_claim(etcd):
    etcd.paths.claim.unlink()
    data_owner.write(etcd.instance)
    assert not (etcd.data / OWNER_FILE).exists()


def test_a_directory_that_another_user_has_made_in_etc_is_refused(machine):
    machine.paths.etc.mkdir(parents=True)
    os.chown(machine.paths.etc, os.getuid() or 4242, -1)
    with refuses("directory-not-of-root"):
        former_files.require_own_directory(machine.paths)


def test_the_former_unit_is_not_started_with_the_data_of_a_member_that_has_left(etcd):
    markers.note_left(etcd.paths, [])
    with refuses("former-unit-without-data"):
        former_unit.put_back(etcd.instance, NodeAdoption("ab", unit=UNIT, user="etcd"))
    assert etcd.changes == []


def test_a_unit_with_the_same_name_and_user_comes_back_in_one_restart(etcd):
    former_unit.put_back(etcd.instance, NodeAdoption("ab", unit=UNIT, user="etcd"))
    assert etcd.changes == ["restart"]


def test_the_former_etcd_of_another_user_is_not_stopped_once_it_runs_again(etcd):
    etcd.machine.command = ["/usr/bin/etcd"]
    owners = {str(etcd.data): [os.getuid(), os.getgid(), 0o700]}
    former_unit.put_back(etcd.instance, NodeAdoption("ab", unit=UNIT, user="kube", owners=owners))
    assert etcd.changes == []
