"""Which disk is missing, and what refuses then. Links are real; the table of mounts is not."""

import json
from types import SimpleNamespace

import pytest

from etcd_component.agent.backup import schedule
from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.agent.commands import NODE
from etcd_component.agent.install import configure, final_snapshot
from etcd_component.agent.member.adopted import former_unit
from etcd_component.agent.member.data import data_directory, data_owner, hidden_data
from etcd_component.agent.member.process import start
from etcd_component.agent.monitor import claim as monitor_claim
from etcd_component.agent.monitor import data_disk
from etcd_component.agent.monitor import preflight as monitor_preflight
from etcd_component.agent.monitor import uninstall as monitor_uninstall
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.preflight import disk, ownership
from etcd_component.agent.preflight.subject import Subject
from etcd_component.agent.probes import crash
from etcd_component.agent.report import facts
from etcd_component.agent.restore import catalog, scope_names
from etcd_component.agent.runtime import disks, frame, markers, node_state
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.agent.system import host, mounts, process
from etcd_component.agent.system.host import Mount
from etcd_component.agent.system.waits import Waits
from etcd_component.agent.upgrade import snapshot
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.facts import HiddenData
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.agent_calls import facts_in
from tests.unit.helpers.codes import refuses

__all__ = ["machine"]


def mount(point, kind="ext4", device="8:2", root="/"):
    return Mount(str(point), kind, frozenset(), device, str(root))


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    """`data` leads through two dangling links to `a disk/etcd`."""
    mounted = [mount("/", device="8:1")]
    monkeypatch.setattr(host, "mounts", lambda *_: mounted)
    monkeypatch.setattr(mounts, "FSTAB", tmp_path / "fstab")
    monkeypatch.setattr(mounts, "UNIT_DIRECTORIES", [tmp_path])
    (tmp_path / "link").symlink_to("a disk")
    (tmp_path / "data").symlink_to(tmp_path / "link/etcd")
    return mounted


def declare(point, source="/dev/vdb", options="nofail"):
    with mounts.FSTAB.open("a") as fstab:
        fstab.write(f"{source}\t{mounts.FSTAB.parent}/{point} ext4 {options}\nbroken\n\n")


@pytest.fixture
def instance(machine):
    machine.configure()
    data = machine.root / "data"
    claim = Claim("ours", "etcd-1", "", 1, 2, str(data), str(data.resolve()))
    machine.write(machine.paths.claim, str(claim))
    return Instance.load(machine.paths)


def run_of(word, program=NODE, **options):
    command = program.commands[word]._replace(needs_root=False)
    return frame.Run(program, word, command, command.options(**options), Waits())


@pytest.fixture
def execute(monkeypatch):
    """Whether the frame reaches the function of an authorized command."""
    reached = []
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: reached.append)
    monkeypatch.setattr(frame, "_load", lambda _: None)
    monkeypatch.setattr(frame, "_set_limit", lambda _: None)
    monkeypatch.setattr(frame, "signal", SimpleNamespace(signal=lambda *_: 0, alarm=int, SIGTERM=0))
    monkeypatch.setattr(frame.locking, "hold", lambda *_: None)
    monkeypatch.setattr(frame.gc, "freeze", lambda: None)

    def reaches(*arguments, **options):
        frame._execute(run_of(*arguments, **options))
        return bool(reached.pop())

    return reaches


def refused():
    return pytest.raises((Refusal, StoreError), match="but it is not mounted")


@pytest.mark.parametrize(
    ("listed", "point"),
    [
        (r"a\040disk", "a disk"),
        (r"./a\040disk//", "a disk"),
        ("link", "a disk"),
        ("data", "a disk/etcd"),
        ("data/member/wal", "a disk/etcd/member/wal"),
        ("data/member/snap", "a disk/etcd/member/snap"),
    ],
)
def test_a_disk_is_missing_until_it_is_mounted(tmp_path, table, listed, point):
    declare(listed)
    assert mounts.find_missing_for_data(tmp_path / "data").point == str(tmp_path / point)
    table.append(mount(tmp_path / point))
    assert mounts.find_missing_for_data(tmp_path / "data") is None


def test_comments_other_disks_and_circular_links_do_not_count(tmp_path):
    declare("link", source="#/dev/vdb")
    declare("a")
    (tmp_path / "loop").symlink_to("loop")
    assert mounts.find_missing(tmp_path / "data", tmp_path / "loop") is None


def test_a_bind_mount_needs_the_disk_of_its_source_and_must_show_it(tmp_path, table):
    for name in ("a disk", "big/part"):
        (tmp_path / name).mkdir(parents=True)
    declare("link", tmp_path / "big/part", "bind")
    declare("big")
    table.append(mount(tmp_path / "a disk"))
    assert mounts.find_missing(tmp_path / "data").point == str(tmp_path / "big")
    table.append(mount(tmp_path / "big"))
    assert "run `umount " in str(mounts.find_missing(tmp_path / "data"))


def test_a_mount_of_the_sandbox_is_not_the_disk(tmp_path, table, monkeypatch):
    declare("backups")
    views = {"1": table, "self": [*table, mount(tmp_path / "backups")]}
    monkeypatch.setattr(host, "mounts", lambda process="self": views[process])
    assert mounts.find_missing(tmp_path / "backups")


def test_an_automount_is_tried(tmp_path, table, monkeypatch):
    declare("link")
    table.append(mount(tmp_path / "a disk", "autofs"))
    assert mounts.find_missing(tmp_path / "data").is_automount
    monkeypatch.setattr(process, "run", lambda *_, **__: table.append(mount(tmp_path / "a disk")))
    assert mounts.find_missing(tmp_path / "data") is None


def test_the_advice_does_not_hide_data(tmp_path, machine):
    declare("link")
    assert "not mounted; run `mkdir -p " in str(mounts.find_missing_for_data(tmp_path / "data"))
    machine.write(tmp_path / "a disk/etcd/member/wal/0.wal", "")
    assert f"move {tmp_path}/data/member out" in str(
        mounts.find_missing_for_data(tmp_path / "data")
    )


@pytest.mark.parametrize(
    "word",
    [
        *("binary", "config", "join", "rollout", "move-start", "hand-back", "defrag", "backup"),
        *(f"restore-{step}" for step in ("prepare", "stop", "switch", "reset", "clean")),
    ],
)
def test_a_command_needs_the_data_disk(instance, execute, word):
    assert execute(word)
    declare("link")
    with refused():
        execute(word)


def test_a_member_without_its_disk_can_be_removed_but_not_destroyed(instance, execute):
    declare("link")
    assert all(map(execute, ("leave", "remove-member", "disarm", "guard", "uninstall", "facts")))
    with refused():
        execute("guard", remove=True)
    with refused():
        execute("uninstall", remove_data=True)
    markers.note_left(instance.paths, [])
    assert execute("guard", remove=True)
    assert execute("removal-check")
    assert execute("uninstall", remove_data=True)


def test_snapshots_need_their_own_disks(instance, execute):
    declare("snapshots")
    declare("backups")
    assert execute("join")
    assert execute("uninstall", remove_data=True, no_final_snapshot=True)
    assert execute("defrag")
    with refused():
        execute("restore-prepare")
    with refused():
        snapshot.save(None, instance.paths, "etcd-1", "upgrade", "before.db", 1)
    with refused():
        final_snapshot.require_space(instance.paths, instance.paths.claim)


def test_no_path_beside_the_frame_uses_the_disk_below(instance, execute, monkeypatch):
    declare("link")
    data, store = str(instance.data), DirectoryStore(instance.data)
    for attempt in (
        store.files,
        lambda: store.clean_up(bool),
        lambda: store.put("a", instance.paths.claim),
        lambda: store.get("a", instance.paths.etc / "a"),
        lambda: store.remove("a"),
        lambda: former_unit.require_data(instance, node_state.read(instance.paths)),
        lambda: catalog.run(run_of("restore-source", data=data, source="member.left-1")),
        lambda: execute("files", MONITOR, data=data),
        lambda: monitor_preflight.run(run_of("preflight", MONITOR, data=data)),
    ):
        with refused():
            attempt()
    monkeypatch.setattr(schedule, "_directory_problem", lambda _: "")
    monkeypatch.setattr(data_owner.privileges, "run_as", lambda *_: pytest.fail("it is written"))
    data_owner.write(instance)
    list(schedule._prepare_directories(SimpleNamespace(directories={"a": instance.real})))
    assert not instance.real.exists()


def test_a_missing_disk_is_not_taken_for_data_without_scopes(instance, monkeypatch, capsys):
    declare("link")
    monkeypatch.setattr(frame.Run, "stdin", "{}")
    with refused():
        scope_names.run(run_of("restore-scopes", data=str(instance.data)))
    assert capsys.readouterr().out == ""


def test_the_start_waits_for_the_disk(instance, table, tmp_path, monkeypatch, capsys):
    declare("link")
    monkeypatch.setattr(start.time, "sleep", lambda _: table.append(mount(tmp_path / "a disk")))
    start.stamp(run_of("stamp"))
    assert mounts.find_missing(instance.data) is None
    assert "etcd is not started yet" in capsys.readouterr().out


def test_the_facts_and_the_preflight_name_the_disk(machine):
    declare("link")
    data = machine.root / "data"
    missing = mounts.find_missing(data)
    assert facts_in(json.dumps(facts.collect(machine.paths, str(data)))).missing_disk == missing
    (finding,) = disk.required_mounts(
        Subject.from_options(PreflightOptions(name="etcd-1", data=str(data)))
    )
    assert finding.problem == missing.problem
    machine.configure()
    assert crash.observe(Instance.load(machine.paths), machine.unit).kind == crash.MACHINE


def test_data_with_a_mounted_wal_is_not_moved_aside(instance, table):
    (instance.real / "member/wal").mkdir(parents=True)
    table.append(mount(instance.real / "member/wal"))
    with pytest.raises(Refusal, match="because a disk is mounted at"):
        data_directory.set_aside(instance.data, instance.paths, "left")


def test_a_restore_with_a_mounted_wal_is_refused_before_any_member_stops(
    instance, table, machine, monkeypatch
):
    machine.write(instance.paths.unit_file, "# Written by etcd-node\n")
    monkeypatch.setattr(configure, "make_user", lambda: None)
    table.append(mount(instance.real / "member/wal"))
    run = run_of("config", restored=1)
    run._read.append("--- etcd.yaml\nname: etcd-1\n--- etcd.service\n[Unit]\n")
    with refuses("mount-within-data"):
        configure.run(run)


def test_a_bind_mount_into_the_data_is_seen_through(instance, table, tmp_path, monkeypatch):
    other = Subject.from_options(
        PreflightOptions(cluster="b", name="b-1", data=str(tmp_path / "bound"))
    )
    assert not list(ownership.other_claims(other))
    table.append(mount(tmp_path / "bound", device="8:1", root=instance.real / "sub"))
    (finding,) = ownership.other_claims(other)
    assert "holds the data of etcd-1" in finding.problem
    monkeypatch.setattr(schedule.backup_directory, "UNUSABLE", {})
    assert "the data directory of etcd-1" in schedule._directory_problem(other.data)
    place = run_of("preflight", MONITOR, data=str(other.data)).options
    (finding,) = monitor_preflight._data_findings(place, other.real, ours=False)
    assert "overlaps with the data of etcd-1" in finding.problem


def test_a_server_behind_a_link_is_remote(table, tmp_path):
    assert not disks.is_remote(tmp_path / "data")
    table.append(mount(tmp_path / "a disk", "nfs4"))
    assert disks.is_remote(tmp_path / "data")


@pytest.mark.parametrize(("kind", "is_checked"), [("newfs", True), ("fuse.sshfs", False)])
def test_an_unknown_type_is_remote_but_its_space_is_checked(table, tmp_path, kind, is_checked):
    table.append(mount(tmp_path / "a disk", kind))
    assert disks.is_remote(tmp_path / "data")
    assert disks.has_server(tmp_path / "data") != is_checked


def test_facts_report_data_under_a_mount(instance, monkeypatch):
    hidden = HiddenData("/data/etcd/member", "/data", 1, is_same_member=True)
    monkeypatch.setattr(hidden_data, "find", lambda _: [hidden])
    assert facts_in(json.dumps(facts.collect(instance.paths, ""))).hidden_data == (hidden,)


def test_monitor_says_that_data_on_a_missing_disk_remains(tmp_path, monkeypatch):
    declare(r"a\040disk")
    monkeypatch.setattr(monitor_uninstall, "read_value", lambda _: str(tmp_path / "data"))
    assert "a disk is not mounted" in monitor_uninstall._remove_data(remove=False)


def test_claim_has_the_monitor_require_the_disk_behind_a_link(machine, tmp_path, monkeypatch):
    for name in ("CONFIGURATION", "OWNER", "FORMAT"):
        monkeypatch.setattr(monitor_claim, name, tmp_path / name)
    monkeypatch.setattr(monitor_preflight, "run", lambda _: None)
    monkeypatch.setattr(monitor_claim.install_program, "install", lambda _: None)
    monkeypatch.setattr(data_disk, "drop_in", lambda: tmp_path / "drop-in")
    options = SimpleNamespace(owner="ours", data=str(tmp_path / "data"))
    monitor_claim.run(SimpleNamespace(options=options, result=SimpleNamespace()))
    assert f'"{tmp_path}/a disk/etcd"' in data_disk.drop_in().read_text()
