"""Uninstall removes the files of the agent and keeps all others."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.member.installation import own_files
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import Paths

if TYPE_CHECKING:
    from pathlib import Path

OURS = (
    "etcd.yaml settings.yaml membership.yaml peers left rejoin rejoin-begun repair former-peer-url"
    " etcd.yaml.before identity found-parent declared as-put.tls as-put.config"
    " .etcd.yaml.8388608.new .pki.8388608.new"
)


@pytest.fixture
def instance_paths(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Paths:
    monkeypatch.setattr(paths, "CONFIGURATIONS", tmp_path / "etc")
    monkeypatch.setattr(own_files, "CONFIGURATIONS", tmp_path / "etc")
    result = Paths("etcd")
    result.etc.mkdir(parents=True)
    (result.etc / "claim").write_text("name=etcd-1\n")
    for name in OURS.split():
        (result.etc / name).touch()
    (result.etc / "pki-ab_1cd23").mkdir()
    (result.etc / "pki-ab_1cd23/server.key").touch()
    (result.etc / "pki").symlink_to("pki-ab_1cd23")
    return result


def test_uninstall_removes_all_own_files_and_the_claim_last(instance_paths: Paths) -> None:
    own_files.remove_configuration(instance_paths)
    assert [path.name for path in instance_paths.etc.iterdir()] == ["claim"]
    own_files.remove_claim(instance_paths)
    assert not instance_paths.etc.parent.exists()


def test_uninstall_keeps_and_reports_other_files(instance_paths: Paths) -> None:
    for name in ("notes.txt", "etcd.yaml.bak", "pki.old/ca.crt", "../etcd.conf"):
        (instance_paths.etc / name).parent.mkdir(exist_ok=True)
        (instance_paths.etc / name).touch()
    own_files.remove_configuration(instance_paths)
    own_files.remove_claim(instance_paths)
    message = own_files.describe_kept_files([instance_paths.etc.parent])
    assert message.startswith(" Other files were kept: ")
    assert sorted(message.partition("kept: ")[2].rstrip(".").split(", ")) == [
        f"{instance_paths.etc.parent}/{name}"
        for name in ("etcd.conf", "etcd/etcd.yaml.bak", "etcd/notes.txt", "etcd/pki.old/ca.crt")
    ]


def test_uninstall_removes_etcd_versions_and_keeps_other_programs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    versions = tmp_path / "versions"
    monkeypatch.setattr(own_files, "VERSIONS", versions)
    monkeypatch.setattr(own_files, "SOFTWARE", tmp_path)
    for name in (
        "3.6.16/bin/etcd",
        "3.6.16/bin/etcdctl",
        "3.5.1/bin/etcd",
        ".new-ab_1cd23/all/etcd",
    ):
        (versions / name).parent.mkdir(parents=True, exist_ok=True)
        (versions / name).touch()
    (versions / ".new-ab_1cd23").chmod(0o700)
    (versions / "preinstalled/bin").mkdir(parents=True)
    (versions / "preinstalled/bin/etcd").symlink_to("/usr/bin/etcd")
    (versions / "3.4.1").symlink_to("preinstalled")
    (versions / "3.5.1/bin/mine").touch()
    own_files.remove_programs()
    assert [str(path.relative_to(tmp_path)) for path in versions.rglob("*") if path.is_file()] == [
        "versions/3.5.1/bin/mine"
    ]
    assert [path.name for path in versions.iterdir()] == ["3.5.1"]
    (versions / "3.5.1/bin/mine").unlink()
    own_files.remove_programs()
    assert not tmp_path.exists()


def test_uninstall_removes_software_directory_without_versions(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(own_files, "VERSIONS", tmp_path / "etcd/versions")
    monkeypatch.setattr(own_files, "SOFTWARE", tmp_path / "etcd")
    (tmp_path / "etcd").mkdir()
    own_files.remove_programs()
    assert not (tmp_path / "etcd").exists()


def test_long_list_of_kept_files_is_shortened(tmp_path: Path) -> None:
    for number in range(7):
        (tmp_path / str(number)).touch()
    assert own_files.describe_kept_files([tmp_path]).endswith("4 and 2 more.")
    assert own_files.describe_kept_files([tmp_path / "missing"]) == ""


def test_uninstall_goes_on_if_the_configuration_is_gone(system):
    own_files.remove_configuration(system.paths)
    assert not system.paths.etc.exists()
