"""Command `binary` installs only the requested etcd, and leaves a running member alone."""

import shutil

import pytest

from etcd_component.agent.install import adoption
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import download
from etcd_component.agent.upgrade import snapshot
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from tests.unit.agent.claims import claim
from tests.unit.agent.fake_cluster import UNIT, VERSION
from tests.unit.agent.install.archives import entry, pack
from tests.unit.helpers.codes import Code

NEW = "3.6.18"


def upload(node, version=NEW, contains=None):
    """Upload a release. Returns the command line that installs it."""
    output = f"etcd Version: {contains or version}\n".encode()
    file = pack(node.home / "upload", *(entry(name, output) for name in software.PROGRAMS))
    return f"{install('upload', version)} --archive upload --sha256-amd64 {files.sha256_of(file)}"


def install(method, version=NEW):
    return f"binary --method {method} --version {version}"


def test_release_is_installed_without_a_warning(joined, capsys):
    joined.run(upload(joined))
    assert software.reported_version(paths.VERSIONS / NEW / "bin/etcd") == NEW
    assert "warning" not in capsys.readouterr().out


def test_archive_without_a_known_checksum_is_not_installed(joined):
    joined.architecture = "arm64"
    joined.refuses(upload(joined), "no checksum of etcd .* for arm64")


def test_archive_with_another_checksum_is_not_installed(joined):
    line = upload(joined)
    with (joined.home / "upload").open("ab") as file:
        file.write(b"\0")
    joined.refuses(line, "the archive's SHA-256 is")
    assert not joined.has_run("--version")


def test_archive_of_another_version_is_not_installed(joined):
    joined.refuses(upload(joined, contains="3.5.35"), "the archive contains etcd 3.5.35")


def test_archive_does_not_take_the_space_that_a_member_needs(joined):
    joined.free_mib = 150
    joined.refuses(upload(joined), "where 150 are free; nothing was installed")


def test_download_with_another_checksum_names_the_fixes(joined, monkeypatch):
    monkeypatch.setattr(download, "fetch", lambda *_: "11")
    line = f"{install('archive')} --sha256-amd64 00 --url http://127.0.0.1/etcd.tar.gz"
    joined.refuses(line, "is 11, expected 00.* official archive .*etcd_archive_sha256")


def test_failed_download_names_the_other_ways(joined):
    line = f"{install('archive')} --sha256-amd64 00 --url nowhere"
    joined.refuses(line, "could not fetch .* to a mirror")


@pytest.mark.parametrize("is_running", [True, False])
def test_version_in_use_is_not_installed_again(joined, etcd, is_running):
    etcd.running = {UNIT} if is_running else set()
    joined.changes_nothing(install("upload", VERSION))


def test_unknown_method_is_refused(joined):
    joined.refuses(install("snap"), "`snap` is not an install method")


def test_preinstalled_etcd_of_another_version_is_not_used(joined):
    joined.install_etcd("usr/bin", "3.5.35")
    with pytest.raises(Refusal, match=r"this machine has etcd 3\.5\.35"):
        joined.run(install("preinstalled"))
    assert not (paths.VERSIONS / NEW).exists()


def test_preinstalled_etcd_does_not_replace_files_of_others(joined):
    joined.install_etcd("usr/bin", NEW)
    joined.write(paths.VERSIONS / NEW / "notes", "theirs")
    with pytest.raises(Refusal, match=r"did not create \(notes\)"):
        joined.run(install("preinstalled"))
    assert (paths.VERSIONS / NEW / "notes").read_text() == "theirs"


# ---- the member


@pytest.mark.parametrize(
    ("prepare", "version", "changes"),
    [
        (id, NEW, ["start"]),
        (lambda etcd: etcd.running.add(UNIT), VERSION, []),
        (lambda etcd: etcd.lose_data(), VERSION, []),
        (lambda etcd: markers.note_left(etcd.paths, []), VERSION, []),
    ],
    ids=["down", "running", "without data", "left"],
)
def test_only_a_member_that_is_down_switches_at_once(joined, etcd, prepare, version, changes):
    etcd.running.clear()
    prepare(etcd)
    joined.run(upload(joined))
    assert (software.linked_version(joined.paths), etcd.changes) == (version, changes)


def test_member_that_another_run_has_stopped_is_not_started(joined, etcd):
    joined.run(upload(joined))
    etcd.running.clear()
    joined.busy_locks.add("etcd")
    joined.refuses(install("upload"), "another etcd-node")


def test_next_minor_version_is_not_installed_while_a_member_is_down(joined, etcd):
    etcd.down.add(3)
    joined.refuses(upload(joined, "3.7.1"), "etcd-3")


def test_upgrade_stops_if_the_leader_cannot_keep_a_snapshot(joined, etcd):
    etcd.leader = 1
    joined.install_etcd(paths.VERSIONS / "3.7.1/bin", "3.7.1")
    joined.free_mib = 1
    joined.refuses(install("upload", "3.7.1"), "the snapshot before the upgrade needs")


# ---- an adoption


@pytest.fixture
def adopting(joined, etcd):
    """A member that its former unit runs."""
    joined.install_etcd("usr/bin", VERSION)
    shutil.rmtree(paths.SOFTWARE)
    markers.forget_membership(joined.paths)
    record = NodeAdoption("ab", unit=UNIT, program=f"{joined.root}/usr/bin/etcd", version=VERSION)
    markers.note_adoption(joined.paths, record)
    return joined


def test_member_is_not_adopted_with_another_minor_version(adopting):
    adopting.refuses(upload(adopting, "3.7.1"), f"is adopted with etcd {VERSION} or a later")


@pytest.mark.parametrize("method", ["package", "preinstalled"])
def test_adopted_member_gets_no_programs_that_a_package_can_replace(adopting, method):
    (adopting.root / "usr/bin/etcdutl").unlink()
    adopting.refuses(install(method, VERSION), "cannot be copied; set etcd_install to archive")
    assert not adopting.has_run("apt-get")


def test_copied_programs_outlast_an_upgrade_of_the_former_package(adopting):
    adopting.run(install("package", VERSION))
    adopting.install_etcd("usr/bin", NEW)
    adopting.changes_nothing(install("package", VERSION))
    assert software.reported_version(paths.VERSIONS / VERSION / "bin/etcd") == VERSION


def test_program_that_was_replaced_after_its_check_is_not_installed(adopting):
    program = adopting.root / "usr/bin/etcd"
    adopting.answer(str(program), program.read_text())
    adopting.install(program, f"etcd Version: {NEW}\n")
    adopting.refuses(install("package", VERSION), Code("programs-not-copyable"))


def test_later_release_is_installed_without_running_the_former_programs(adopting):
    adopting.run(upload(adopting))
    assert software.reported_version(paths.VERSIONS / NEW / "bin/etcd") == NEW
    assert not adopting.has_run(f"{adopting.root}/usr/bin/etcd")


def test_programs_of_a_member_from_another_stack_are_not_taken_for_a_former_units(joined):
    markers.note_adoption(joined.paths, NodeAdoption("ab", origin="ours", version=VERSION))
    assert not adoption.copy_programs(node_state.read(joined.paths), VERSION)


def test_member_without_a_link_to_its_version_is_not_started(joined, etcd):
    etcd.running.clear()
    joined.paths.current.unlink()
    joined.run(upload(joined))
    assert etcd.changes == []


def test_member_that_fails_during_the_download_keeps_its_minor_version(joined, etcd, monkeypatch):
    joined.install_etcd(paths.VERSIONS / "3.7.1/bin", "3.7.1")
    monkeypatch.setattr(snapshot, "take_if_leader", lambda *_: etcd.running.clear())
    joined.run(upload(joined, "3.7.1"))
    assert (software.linked_version(joined.paths), etcd.changes) == (VERSION, [])


def test_instance_that_has_not_joined_cancels_no_downgrade(joined, etcd):
    markers.forget_membership(joined.paths)
    etcd.answer("/downgrade/enabled", "true")
    etcd.password = "not known yet"
    joined.run(upload(joined))
    assert etcd.changes == []


def test_follower_takes_no_snapshot_before_an_upgrade(joined):
    joined.run(upload(joined, "3.7.1"))
    assert not any(joined.paths.snapshots.glob("*.db"))


def test_release_is_installed_before_the_instance_is_configured(system):
    system.run(claim(system))
    system.run(upload(system))
    assert software.reported_version(paths.VERSIONS / NEW / "bin/etcd") == NEW


def test_missing_preinstalled_etcd_is_named(joined):
    joined.refuses(
        install("preinstalled"), Code("preinstalled-version-differs", installed="no etcd")
    )
