"""Unpacking and installing release archives. Other files on the machine are never changed."""

from __future__ import annotations

import errno
import gzip
import hashlib
import os
import shutil
import tarfile
from typing import TYPE_CHECKING
from unittest import mock

import pytest

from etcd_component.agent.install import archive, binary
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime.options import BinaryOptions
from etcd_component.shared.io import files, write_errors
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_cluster import PID
from tests.unit.agent.install.archives import Entry, entry, pack

if TYPE_CHECKING:
    from pathlib import Path

PROGRAMS = ("etcd", "etcdctl", "etcdutl")


def release(folder: str = "etcd-v3.6.16-linux-amd64/") -> list[Entry]:
    return [entry(f"{folder}{name}", name.encode()) for name in PROGRAMS]


def unpacked(tmp_path: Path, *entries: Entry) -> dict[str, bytes]:
    archive.unpack(pack(tmp_path / "archive", *entries), tmp_path / "out")
    result = [path for path in (tmp_path / "out").rglob("*") if not path.is_dir()]
    assert all(path.lstat().st_mode & 0o7777 == 0o755 for path in result)
    return {str(path.relative_to(tmp_path / "out")): path.read_bytes() for path in result}


PROGRAM_FILES = {f"bin/{name}": name.encode() for name in PROGRAMS}


@pytest.mark.parametrize("folder", ["", "./", "etcd-v3.6.16-linux-amd64/", "a/b/"])
def test_programs_are_unpacked_from_any_folder_of_the_archive(tmp_path: Path, folder: str) -> None:
    assert unpacked(tmp_path, entry("README.md", b"x"), *release(folder)) == PROGRAM_FILES


def test_unpacking_ignores_links_and_paths_outside_the_target(tmp_path: Path) -> None:
    victim = tmp_path / "victim"
    victim.write_text("untouched")
    tricks = [
        entry("d/etcd", kind=tarfile.SYMTYPE, to=str(victim)),
        entry("d/etcd", kind=tarfile.LNKTYPE, to=str(victim)),
        entry("bin", kind=tarfile.SYMTYPE, to=str(tmp_path)),
        entry("etcdctl", kind=tarfile.DIRTYPE),
        entry("etcdutl", kind=tarfile.FIFOTYPE),
        entry("../victim", b"changed"),
        entry(str(victim), b"changed"),
    ]
    assert unpacked(tmp_path, *tricks, *release("../../")) == PROGRAM_FILES
    assert victim.read_text() == "untouched"
    assert sorted(path.name for path in tmp_path.iterdir()) == ["archive", "out", "victim"]


def test_first_of_several_programs_with_the_same_name_is_unpacked(tmp_path: Path) -> None:
    assert unpacked(tmp_path, *release(), entry("docs/etcd", b"other")) == PROGRAM_FILES


@pytest.mark.parametrize("missing", PROGRAMS)
def test_archive_without_one_of_the_programs_is_refused(tmp_path: Path, missing: str) -> None:
    entries = [(info, content) for info, content in release("") if info.name != missing]
    with pytest.raises(Refusal, match=f"the archive has no `{missing}`; it is not an etcd"):
        unpacked(tmp_path, *entries, entry("etcdctl.md", b""))


@pytest.mark.parametrize("damage", ["cut", "no gzip", "empty", "no tar", "changed"])
def test_damaged_archive_is_refused(tmp_path: Path, damage: str) -> None:
    path = pack(tmp_path / "archive", *[entry(name, os.urandom(90000)) for name in PROGRAMS])
    intact = path.read_bytes()
    damaged = {
        "cut": intact[:100000],
        "no gzip": b"<html>not found</html>",
        "empty": b"",
        "no tar": intact[:20] + intact[30:],
        "changed": intact[:1000] + b"x" * 90 + intact[1090:],
    }
    if damage == "changed":
        content = bytearray(gzip.decompress(intact))
        content[140:150] = b"x" * 10
        damaged["changed"] = gzip.compress(bytes(content))
    path.write_bytes(damaged[damage])
    with pytest.raises(Refusal, match="the archive cannot be unpacked; nothing was installed"):
        archive.unpack(path, tmp_path / "out")


@pytest.mark.parametrize(("has_inodes", "fix"), [(True, "Free space"), (False, "out of inodes")])
def test_no_archive_is_blamed_for_a_full_disk(tmp_path, monkeypatch, has_inodes, fix):
    path = pack(tmp_path / "a.tar.gz", entry("etcd", b"x"))
    full = OSError(errno.ENOSPC, "No space left on device")
    monkeypatch.setattr(shutil, "copyfileobj", mock.Mock(side_effect=full))
    monkeypatch.setattr(write_errors, "lacks_inodes", lambda _: not has_inodes)
    with pytest.raises(Refusal, match=f"^nothing was installed: No space.*{fix}"):
        archive.unpack(path, tmp_path / "out")


def test_unpacking_is_refused_without_enough_disk_space(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    free = type("Usage", (), {"free": 3 << 20})
    monkeypatch.setattr(shutil, "disk_usage", lambda path: free)
    large = entry("etcd", b"x" * (4 << 20))
    with pytest.raises(Refusal, match=r"etcd needs 4 MiB more .*, and 3 MiB are free there"):
        unpacked(tmp_path, large)


# ---- installing a release


def new_release(tmp_path: Path) -> Path:
    for name in PROGRAMS:
        path = tmp_path / "new/bin" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("new")
    return tmp_path / "new"


def contents(release: Path) -> dict[str, str]:
    return {
        str(path.relative_to(release)): path.read_text()
        for path in release.rglob("*")
        if path.is_file()
    }


NEW = {f"bin/{name}": "new" for name in PROGRAMS}


@pytest.mark.parametrize("before", ["nothing", "ours", "half of ours", "a link"])
def test_installed_release_is_replaced(tmp_path: Path, before: str) -> None:
    release_path = tmp_path / "3.6.16"
    if before == "a link":
        (tmp_path / "elsewhere").mkdir()
        (tmp_path / "elsewhere/theirs").write_text("theirs")
        release_path.symlink_to("elsewhere")
    elif before != "nothing":
        (release_path / "bin").mkdir(parents=True)
        for name in PROGRAMS[: 1 if before == "half of ours" else 3]:
            (release_path / "bin" / name).write_text("old")
    archive.install_release(new_release(tmp_path), release_path)
    assert contents(release_path) == NEW
    assert not release_path.is_symlink()
    if before == "a link":
        assert contents(tmp_path / "elsewhere") == {"theirs": "theirs"}


@pytest.mark.parametrize("theirs", ["bin/helper", "README", "lib/etcd"])
def test_other_files_in_a_release_are_kept_and_reported(
    tmp_path: Path, theirs: str, capsys: pytest.CaptureFixture[str]
) -> None:
    release_path = tmp_path / "3.6.16"
    ours = {} if theirs == "README" else {"bin/etcd": "old"}
    for path, text in {**ours, theirs: "theirs"}.items():
        (release_path / path).parent.mkdir(parents=True, exist_ok=True)
        (release_path / path).write_text(text)
    archive.install_release(new_release(tmp_path), release_path)
    assert contents(release_path) == {**NEW, theirs: "theirs"}
    assert f"other files in {release_path} were kept: {theirs}" in capsys.readouterr().out


def test_other_links_in_a_release_are_kept(tmp_path: Path) -> None:
    release_path = tmp_path / "3.6.16"
    release_path.mkdir()
    (release_path / "link").symlink_to(tmp_path)
    archive.install_release(new_release(tmp_path), release_path)
    assert (release_path / "link").is_symlink()
    assert sorted(path.name for path in (release_path / "bin").iterdir()) == sorted(PROGRAMS)


@pytest.mark.parametrize("what", ["a file", "bin is a file", "bin is a link"])
def test_path_that_is_not_a_release_is_refused(tmp_path: Path, what: str) -> None:
    release_path = tmp_path / "3.6.16"
    if what == "a file":
        release_path.write_text("theirs")
    else:
        release_path.mkdir()
        (tmp_path / "theirs").mkdir()
        if what == "bin is a link":
            (release_path / "bin").symlink_to("../theirs")
        else:
            (release_path / "bin").write_text("theirs")
    with pytest.raises(Refusal, match="was not created by etcd-node; move it away"):
        archive.install_release(new_release(tmp_path), release_path)


def test_link_to_preinstalled_programs_is_replaced_atomically(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A member that restarts at that moment needs the programs."""
    monkeypatch.setattr(binary, "VERSIONS", tmp_path)
    monkeypatch.setattr(software, "system_program", lambda name: f"/usr/bin/{name}")
    monkeypatch.setattr(software, "reported_version", lambda program: "3.6.16")
    binary._link_system_programs("preinstalled", "3.6.16")
    replace = files.replace_link

    def replace_existing(path: Path, target: str) -> None:
        assert path.is_symlink()
        replace(path, target)

    monkeypatch.setattr(files, "replace_link", replace_existing)
    binary._link_system_programs("preinstalled", "3.6.16")
    assert str((tmp_path / "3.6.16").readlink()) == "preinstalled"


# ---- uploads


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SUDO_UID", str(os.getuid()))
    (tmp_path / "into").mkdir()
    return tmp_path


def test_uploaded_archive_is_copied_with_its_checksum(home: Path) -> None:
    (home / "upload").write_bytes(b"content")
    into = home / "into/archive"
    assert archive._take_upload("upload", into) == hashlib.sha256(b"content").hexdigest()
    assert into.read_bytes() == b"content"


@pytest.mark.parametrize("problem", ["missing", "empty"])
def test_missing_or_empty_upload_is_refused_with_a_fix(home: Path, problem: str) -> None:
    if problem == "empty":
        (home / "upload").touch()
    with pytest.raises(Refusal, match=r"upload is no longer on this machine; .* raise etcd_repair"):
        archive._take_upload("upload", home / "into/archive")


@pytest.mark.parametrize("kind", ["link", "dangling", "pipe", "directory", "file of another user"])
def test_upload_must_be_a_regular_file_of_the_login_user(
    home: Path, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    upload = home / "upload"
    if kind == "link":
        (home / "victim").write_text("secret of root")
        upload.symlink_to(home / "victim")
    elif kind == "dangling":
        upload.symlink_to(home / "victim")
    elif kind == "pipe":
        os.mkfifo(upload)
    elif kind == "directory":
        upload.mkdir()
    else:
        upload.write_text("theirs")
        monkeypatch.setattr(archive, "_owners", lambda: {os.getuid() + 1})
    with pytest.raises(Refusal, match="is not a regular file owned by root or the login"):
        archive._take_upload("upload", home / "into/archive")
    assert not (home / "into/archive").exists()


@pytest.mark.parametrize(
    ("method", "name", "stays"),
    [("upload", "upload", False), ("upload", "./upload", True), ("archive", "upload", True)],
)
def test_only_archives_uploaded_by_pulumi_are_removed(
    home: Path, method: str, name: str, stays: bool
) -> None:
    (home / "upload").touch()
    archive._forget_upload(BinaryOptions(method=method, archive=name))
    assert (home / "upload").exists() is stays
    archive._forget_upload(BinaryOptions(method="upload"))


def test_nothing_beside_the_home_is_removed_without_an_upload(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "home").mkdir()
    monkeypatch.chdir(tmp_path / "home")
    like_a_temporary_file = tmp_path / f".home.{PID}.new"
    like_a_temporary_file.touch()
    archive._forget_upload(BinaryOptions(method="upload"))
    assert like_a_temporary_file.exists()


# ---- versions


def script(path: Path, text: str, mode: int = 0o755) -> Path:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(mode)
    return path


def test_version_is_read_from_the_program_output(tmp_path: Path) -> None:
    program = script(tmp_path / "etcd", "echo 'etcd Version: 3.6.16'; echo 'Git SHA: x'")
    assert software.reported_version(program) == "3.6.16"
    assert software.reported_version(script(tmp_path / "other", "echo hello")) == ""
    assert software.reported_version(script(tmp_path / "none", "", 0o644)) == ""
    assert software.reported_version(tmp_path / "missing") == ""
    assert software.reported_version(tmp_path) == ""
    foreign = tmp_path / "foreign"
    foreign.write_bytes(b"\x7fELF of another machine")
    foreign.chmod(0o755)
    assert software.reported_version(foreign) == ""


def test_etcdctl_wrapper_is_not_a_preinstalled_program(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    directories = [tmp_path / "first", tmp_path / "second"]
    monkeypatch.setattr(software, "_PLACES", " ".join(map(str, directories)))
    assert software.system_program("etcdctl") == ""
    for directory in directories:
        directory.mkdir()
    script(directories[0] / "etcdctl", "# Written by etcd-node: ...")
    (directories[0] / "etcd").mkdir()
    assert software.system_program("etcdctl") == ""
    own = script(directories[1] / "etcdctl", "")
    assert software.system_program("etcdctl") == str(own)
    assert software.system_program("etcd") == ""


def test_upload_that_cannot_be_opened_is_refused(home):
    (home / "upload").write_text("on NFS")
    with (
        mock.patch("os.open", side_effect=PermissionError),
        pytest.raises(Refusal, match="nothing was installed"),
    ):
        archive._take_upload("upload", home / "into/archive")


def test_programs_get_their_selinux_label_before_they_count_as_installed(tmp_path, monkeypatch):
    new, release, calls = new_release(tmp_path), tmp_path / "3.6.16", []
    monkeypatch.setattr(archive.process, "run", lambda *a: calls.append((*a, release.exists())))
    archive.install_release(new, release)
    assert calls[0] == ("restorecon", "-R", str(new), False)
