"""The configuration of an instance, and the settings that a member cannot change."""

from __future__ import annotations

import errno
import grp
import os
import pwd
import socket
from pathlib import Path
from typing import Any

import pytest

from dev.authority import Authority
from etcd_component.agent.install import configure
from etcd_component.agent.member.checks import metrics_listeners
from etcd_component.agent.member.data import data_directory, data_owner
from etcd_component.agent.member.installation import config_file, drift
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.version import VersionChange
from etcd_component.shared.pki.certificates import LOGIN_UNIT
from etcd_component.shared.protocol.sections import join_sections, split_sections
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.agent.fake_machine import Machine
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.agent.installed import settings_with
from tests.unit.helpers.codes import Code, refuses
from tests.unit.helpers.etcd import databases


def test_configuration_before_joining_lists_only_the_instance_itself(machine: Machine) -> None:
    machine.configure()
    assert config_file.render(machine.paths, node_state.read(machine.paths)) == (
        machine.paths.settings.read_text()
        + "# Not joined. Without data etcd refuses to start with this.\n"
        "initial-cluster-state: existing\ninitial-cluster: etcd-1=https://10.0.0.1:2380\n"
    )


def test_configuration_is_kept_if_the_settings_are_missing(machine: Machine) -> None:
    machine.configure()
    before = machine.paths.configuration.read_text()
    machine.paths.settings.unlink()
    with pytest.raises(Refusal, match=r"settings\.yaml is missing or empty"):
        config_file.compose(machine.paths)
    assert machine.paths.configuration.read_text() == before


def test_initial_cluster_is_reduced_to_the_member_once_it_has_joined(machine: Machine) -> None:
    machine.configure()
    config_file.write_joining(machine.paths, "new", "etcd-1=a,etcd-2=b", "")
    text = machine.paths.configuration.read_text()
    assert text.endswith(
        "initial-cluster-state: new\ninitial-cluster: etcd-1=a,etcd-2=b\n"
        "initial-cluster-token: etcd\n"
    )
    assert not node_state.read(machine.paths).has_joined
    config_file.write_joining(machine.paths, "existing", "etcd-1=a", "key")
    assert "initial-cluster-token: key\n" in machine.paths.configuration.read_text()

    instance = Instance.load(machine.paths)
    config_file.write_joined(instance, node_state.read(instance.paths))
    assert node_state.read(machine.paths).has_joined
    text = machine.paths.configuration.read_text()
    assert text.endswith(
        "initial-cluster-state: existing\ninitial-cluster: etcd-1=https://10.0.0.1:2380\n"
    )
    # The file is only written if the membership changes.
    machine.write(machine.paths.configuration, "edited\n")
    config_file.write_joined(instance, node_state.read(instance.paths))
    assert machine.paths.configuration.read_text() == "edited\n"
    assert not config_file.is_composed(machine.paths, node_state.read(machine.paths))
    config_file.compose(machine.paths)
    assert config_file.is_composed(machine.paths, node_state.read(machine.paths))


# ---- the identity of a member


@pytest.mark.parametrize(
    "changes",
    [
        {"name": "etcd-2"},
        {"data_dir": "/srv"},
        {"initial_advertise_peer_urls": "https://10.0.0.2:2380"},
    ],
)
def test_joined_member_cannot_change_its_identity(
    machine: Machine, changes: dict[str, str]
) -> None:
    machine.configure("membership\n")
    with pytest.raises(Refusal, match=r"cannot change its .*; no changes were made"):
        configure._refuse_another_member(
            machine.paths, node_state.read(machine.paths), settings_with(machine, **changes), None
        )
    desired = settings_with(machine, **changes)
    machine.paths.settings.unlink()
    configure._refuse_another_member(machine.paths, node_state.read(machine.paths), desired, None)
    machine.configure("membership\n")
    machine.paths.membership.unlink()
    configure._refuse_another_member(machine.paths, node_state.read(machine.paths), desired, None)


def test_peer_port_change_is_recorded_and_excludes_a_version_change(machine: Machine) -> None:
    machine.configure("membership\n")
    port = settings_with(machine, initial_advertise_peer_urls="https://10.0.0.1:2480")
    with pytest.raises(Refusal, match="the peer port changes too"):
        configure._refuse_another_member(
            machine.paths,
            node_state.read(machine.paths),
            port,
            VersionChange("etcd-1", "3.5.35", "3.6.16"),
        )
    assert not machine.paths.former_peer_url.exists()
    configure._refuse_another_member(machine.paths, node_state.read(machine.paths), port, None)
    assert machine.paths.former_peer_url.read_text() == "https://10.0.0.1:2380\n"
    # After several changes, the cluster still knows the first port.
    machine.write(machine.paths.configuration, port)
    again = settings_with(machine, initial_advertise_peer_urls="https://10.0.0.1:2580")
    configure._refuse_another_member(machine.paths, node_state.read(machine.paths), again, None)
    assert machine.paths.former_peer_url.read_text() == "https://10.0.0.1:2380\n"


def test_systemd_reloads_only_after_a_unit_change(machine: Machine) -> None:
    machine.paths.unit_file.parent.mkdir(parents=True)
    configure._write_unit(machine.paths, "[Unit]\n")
    assert machine.systemctl_calls == [("daemon-reload",)]
    configure._write_unit(machine.paths, "[Unit]\n")
    assert machine.systemctl_calls == [("daemon-reload",)]
    configure._write_unit(machine.paths, "[Service]\n")
    assert machine.systemctl_calls == [("daemon-reload",)] * 2


def test_changed_and_deleted_files_are_drift(machine: Machine) -> None:
    machine.configure()
    installed = [machine.paths.settings, machine.paths.configuration]
    drift.record_checksums(machine.paths, "config", installed)
    assert drift.changed_files(machine.paths) == []
    machine.write(installed[0], "changed: true\n")
    assert drift.changed_files(machine.paths) == [str(installed[0])]
    installed[1].unlink()
    assert drift.changed_files(machine.paths) == [str(file) for file in installed]


def test_changing_the_owner_of_data_follows_no_links(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    files.chown_tree(machine.root / "data/member", os.getuid(), os.getgid())
    machine.have_data()
    outside = machine.root / "outside"
    machine.write(outside / "file", "")
    member = machine.root / "data/member"
    (member / "link").symlink_to(outside)
    changed: list[str] = []

    def chown(path: object, user: int, group: int, **more: object) -> None:
        assert more.get("follow_symlinks") is False
        changed.append(Path(str(path)).name)

    monkeypatch.setattr(os, "chown", chown)
    files.chown_tree(member, os.getuid() + 1, os.getgid())
    assert sorted(changed) == ["0.wal", "db", "link", "member", "snap", "wal"]


def test_changing_the_owner_of_data_ignores_files_deleted_meanwhile(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.have_data()
    machine.write(machine.root / "data/member/wal/1.tmp", "")
    real_stat, changed = os.stat, []

    def stat(path: Any, **more: Any) -> os.stat_result:
        if path == "1.tmp":
            raise FileNotFoundError
        return real_stat(path, **more)

    monkeypatch.setattr(os, "stat", stat)
    monkeypatch.setattr(os, "chown", lambda path, *_, **__: changed.append(Path(path).name))
    files.chown_tree(machine.root / "data/member", os.getuid() + 1, os.getgid())
    assert "0.wal" in changed


def test_link_instead_of_the_data_directory_is_refused(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.configure()
    instance = Instance.load(machine.paths)
    monkeypatch.setattr(pwd, "getpwnam", lambda _: pwd.getpwuid(os.getuid()))
    monkeypatch.setattr(grp, "getgrnam", lambda _: grp.getgrgid(os.getgid()))
    theirs = machine.root / "theirs"
    theirs.mkdir(mode=0o755)
    (machine.root / "data").symlink_to(theirs)
    with pytest.raises(OSError, match="data"):
        data_directory.prepare(instance)
    assert theirs.stat().st_mode & 0o777 == 0o755


# ---- the complete command

LOGINS = "client-transport-security:\n  client-cert-auth: true\n"


def declared(node, more="", **changes):
    """Standard input of `config`. Both of its files differ from the installed ones."""
    settings = f"{settings_with(node, **changes)}log-level: warn\n{more}"
    return join_sections({"etcd.yaml": settings, UNIT: f"{OUR_UNIT}[Service]\n"})


def test_certificate_logins_are_not_allowed_while_an_ordinary_ca_is_trusted(joined):
    bundle, for_logins = joined.paths.pki / "ca.crt", Authority(name=LOGIN_UNIT).pem
    joined.write(bundle, for_logins + Authority().pem)
    joined.refuses("config", "would log in without a password", declared(joined, LOGINS))
    joined.write(bundle, for_logins)
    joined.run("config", declared(joined, LOGINS))
    assert LOGINS in joined.paths.configuration.read_text()


def test_member_that_has_unsafe_logins_already_can_be_repaired(joined):
    joined.write(joined.paths.pki / "ca.crt", Authority().pem)
    joined.write(joined.paths.settings, settings_with(joined) + LOGINS)
    joined.run("config", declared(joined))
    assert "log-level: warn" in joined.paths.configuration.read_text()


def test_unit_that_appeared_after_the_preflight_is_not_replaced(joined, etcd):
    etcd.make_new()
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    joined.refuses("config", "was not created by etcd-node", declared(joined))


@pytest.mark.parametrize("name", ["etcd.yaml", UNIT])
def test_empty_file_is_not_installed(joined, name):
    incomplete = join_sections(split_sections(declared(joined)) | {name: ""})
    joined.refuses("config", f"no section `--- {name}`", incomplete)


def test_configuration_of_another_member_is_not_installed(joined):
    joined.refuses(
        "config", Code("joined-member-setting-changed", key="name"), declared(joined, name="etcd-7")
    )


def test_configuration_of_the_next_minor_version_needs_all_members(joined, etcd):
    etcd.down.add(3)
    joined.refuses("config --version 3.7.1", "etcd-3", declared(joined))


def test_member_keeps_its_configuration_until_it_changes_its_minor_version(joined):
    joined.run("config --version 3.7.1", declared(joined))
    assert "log-level" in joined.paths.settings.read_text()
    assert "log-level" not in joined.paths.configuration.read_text()


def test_quota_below_the_database_is_only_installed_for_a_restore(joined):
    databases.write_member(joined.data / "member")
    lower = declared(joined, quota_backend_bytes="4096")
    joined.refuses("config", Code("quota-below-database"), lower)
    joined.run("config --restored 1", lower)
    assert "quota-backend-bytes: 4096\n" in joined.paths.configuration.read_text()


def test_restore_is_refused_before_any_stop_if_the_data_cannot_be_moved(joined):
    joined.mount(joined.data / "member/wal")
    joined.refuses("config --restored 1", Code("mount-within-data"), declared(joined))


UNUSABLE = Code("metrics-listener-unusable")


@pytest.fixture
def taken_port():
    """The setting for metrics on a port that is in use."""
    with socket.create_server(("127.0.0.1", 0)) as other:
        yield f"listen-metrics-urls: http://localhost:{other.getsockname()[1]}\n"


def test_metrics_are_not_put_on_the_port_of_another_program(joined, taken_port, monkeypatch):
    monkeypatch.setattr(host, "holder_of_port", lambda *_: "`node_exporter` (process 7)")
    joined.refuses("config", UNUSABLE, declared(joined, taken_port))


@pytest.mark.parametrize("unit", [UNIT, "former.service"])
def test_metrics_may_use_the_port_of_the_member_itself(joined, taken_port, monkeypatch, unit):
    if unit != UNIT:
        markers.note_adoption(joined.paths, NodeAdoption("ab", unit=unit))
    monkeypatch.setattr(host, "holder_of_port", lambda _, own: "" if own == unit else "`etcd`")
    joined.run("config", declared(joined, taken_port))
    assert taken_port in joined.paths.settings.read_text()


def test_missing_address_for_metrics_is_refused_only_if_new_or_in_a_move(joined, monkeypatch):
    monkeypatch.setattr(metrics_listeners, "_bind_error", lambda *_: errno.EADDRNOTAVAIL)
    urls = "listen-metrics-urls: http://10.0.0.9:2381\n"
    joined.refuses("config", UNUSABLE, declared(joined, urls))
    joined.write(joined.paths.settings, settings_with(joined) + urls)
    joined.run("config", declared(joined))
    markers.begin_move(joined.paths, "10.0.0.9")
    joined.refuses("config", UNUSABLE, declared(joined))


def test_former_unit_is_unchanged_until_the_switch(joined):
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    markers.note_adoption(joined.paths, NodeAdoption("ab", unit=UNIT))
    joined.run("config", declared(joined))
    assert joined.paths.unit_file.read_text() == THEIR_UNIT
    assert joined.machine.systemctl_calls == []


@pytest.mark.parametrize(
    ("prepare", "changes"),
    [
        (id, ["start"]),
        (lambda etcd: etcd.lose_data(), []),
        (lambda etcd: markers.note_left(etcd.paths, []), []),
        (lambda etcd: markers.begin_move(etcd.paths, "10.0.0.9"), []),
    ],
    ids=["down", "without data", "left", "moving"],
)
def test_new_configuration_starts_only_a_member_that_can_run(joined, etcd, prepare, changes):
    etcd.running.clear()
    prepare(etcd)
    joined.run("config", declared(joined))
    assert etcd.changes == changes


def test_move_changes_the_address_but_not_the_name(machine):
    machine.configure("membership\n")
    markers.begin_move(machine.paths, "10.0.0.1")
    moved = settings_with(machine, initial_advertise_peer_urls="https://10.0.0.5:2380")
    configure._refuse_another_member(machine.paths, node_state.read(machine.paths), moved, None)
    with refuses("joined-member-setting-changed", key="name"):
        configure._refuse_another_member(
            machine.paths, node_state.read(machine.paths), settings_with(machine, name="two"), None
        )


def test_data_of_a_member_that_has_left_stays_marked_so(joined, etcd):
    etcd.run("leave")
    sections = {"etcd.yaml": joined.paths.settings.read_text(), UNIT: OUR_UNIT}
    joined.run("config", join_sections(sections))
    assert "left" in data_owner.read(joined.data)
