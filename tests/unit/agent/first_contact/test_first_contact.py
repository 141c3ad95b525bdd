"""The first commands on a machine, run in a temporary home directory."""

from __future__ import annotations

import hashlib
import os
import runpy
import subprocess
import sys
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.first_contact import login, program, uploads

if TYPE_CHECKING:
    from pathlib import Path

PROGRAM = "etcd-node-test"
"""No program is installed under this name."""
FILE = ".etcd-node/etcd-node-etcd-1-admin-10.10.10.10"


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    home = tmp_path / "home"
    home.mkdir(mode=0o755)
    monkeypatch.chdir(home)
    monkeypatch.setenv("SUDO_UID", str(os.getuid()))
    set_sshd_settings(monkeypatch, "subsystem sftp internal-sftp")
    return home


def set_sshd_settings(monkeypatch: pytest.MonkeyPatch, text: str, status: int = 0) -> None:
    def run(argv: list[str], **_: Any) -> subprocess.CompletedProcess[str]:
        assert argv == ["sshd", "-T"]
        return subprocess.CompletedProcess(argv, status, f"port 22\n{text}\nusedns no\n", "")

    monkeypatch.setattr(subprocess, "run", run)


def refused(step: str, *arguments: str) -> str:
    """The exit message of a step that must fail."""
    main, options = (login.main, ()) if step == "login" else (program.main, (step, *arguments))
    with pytest.raises(SystemExit) as stopped:
        main(PROGRAM, *options)
    return str(stopped.value)


@pytest.mark.parametrize(
    ("settings", "status", "missing"),
    [
        ("subsystem sftp internal-sftp -f AUTH", 0, False),
        ("subsystem sftp /bin/sh -e", 0, False),
        ("subsystem sftp /nowhere/sftp-server", 0, True),
        # OpenSSH 10.5.
        ("Subsystem sftp /bin/sh", 0, False),
        ("Subsystem sftp internal-sftp", 0, False),
        ("Subsystem sftp /nowhere/sftp-server", 0, True),
        ("Subsystem sftp sudo -n /usr/lib/openssh/sftp-server", 0, False),
        ('Subsystem sftp "/opt/open ssh/sftp-server"', 0, False),
        ("subsystem other internal-sftp", 0, True),
        ("", 0, True),
        # sshd does not show its settings, so SFTP is tried.
        ("", 255, False),
    ],
)
def test_missing_sftp_is_reported(
    home: Path, monkeypatch: pytest.MonkeyPatch, settings: str, status: int, missing: bool
) -> None:
    set_sshd_settings(monkeypatch, settings, status)
    if missing:
        assert (
            "replace the line" if "/nowhere" in settings else "first line"
        ) in uploads._sftp_fault()
    else:
        assert not uploads._sftp_fault()


def test_unknown_sftp_settings_are_accepted(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def run(*_: Any, **__: Any) -> None:
        raise FileNotFoundError

    monkeypatch.setattr(subprocess, "run", run)
    assert not uploads._sftp_fault()


def test_upload_directory_is_private_to_the_login(
    home: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (home / ".etcd-node").mkdir(mode=0o777)
    for _ in range(2):
        login.main(PROGRAM)
        assert (home / ".etcd-node").stat().st_mode & 0o777 == 0o700
        assert capsys.readouterr().out.endswith(f" is here [{PROGRAM} login done]\n")


def test_unsafe_upload_directory_is_refused(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home / "theirs").mkdir()
    (home / ".etcd-node").symlink_to("theirs")
    assert "cannot be created" in refused("login")
    (home / ".etcd-node").unlink()
    (home / ".etcd-node").touch()
    assert "cannot be created" in refused("login")
    (home / ".etcd-node").unlink()
    home.chmod(0o777)
    assert f"every user can write to {home}" in refused("login")


def test_only_an_agent_with_the_expected_checksum_runs(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    executed: list[list[str]] = []
    monkeypatch.setattr(sys, "argv", ["-c", PROGRAM])
    monkeypatch.setattr(runpy, "run_path", lambda path, **_: executed.append([path, *sys.argv[1:]]))
    (home / ".etcd-node").mkdir()
    sha256 = hashlib.sha256(b"program").hexdigest()
    arguments = (FILE, sha256, "--cluster", "etcd")
    assert f"{home / FILE} cannot be read" in refused("claim", *arguments)
    (home / FILE).write_bytes(b"program!")
    assert f"{home / FILE} has a wrong checksum" in refused("claim", *arguments)
    assert executed == []
    (home / FILE).write_bytes(b"program")
    program.main(PROGRAM, "claim", *arguments)
    assert executed == [[str(home / FILE), "claim", "--cluster", "etcd"]]
    (home / FILE).rename(home / "elsewhere")
    (home / FILE).symlink_to(home / "elsewhere")
    assert f"{home / FILE} cannot be read" in refused("claim", *arguments)


def test_uninstall_of_a_claimed_machine_needs_an_agent(
    home: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    claim = home / "claim"
    program.main(PROGRAM, "uninstall", FILE, str(claim))
    output = capsys.readouterr().out
    assert output == f"there is nothing on this machine [{PROGRAM} uninstall done]\n"
    claim.touch()
    assert f"this machine is claimed ({claim})" in refused("uninstall", FILE, str(claim))


@pytest.mark.parametrize("suffix", ["", "-repair-1", "-2", "-2-repair-10"])
def test_successful_uninstall_deletes_the_uploads_of_the_instance(
    home: Path, monkeypatch: pytest.MonkeyPatch, suffix: str
) -> None:
    file = FILE + suffix
    statuses = [3, 0]

    def run(argv: list[str], **_: Any) -> subprocess.CompletedProcess[str]:
        assert argv[-3:] == [str(home / file), "uninstall", "--remove-data"]
        return subprocess.CompletedProcess(argv, statuses.pop(0))

    monkeypatch.setattr(subprocess, "run", run)
    directory = home / ".etcd-node"
    directory.mkdir()
    # There are also uploads with other values of etcd_rejoin and etcd_repair.
    suffixes = {"", "-repair-1", "-2", "-2-repair-9", "-restore-1", "-2-repair-9-restore-3", suffix}
    uploads = [home / f"{FILE}{end}" for end in suffixes]
    other = directory / "etcd-node-other-1-admin-10.10.10.10"
    another = directory / "etcd-node-etcd-1-admin-10.10.10.100"
    for path in (*uploads, other, another):
        path.touch()
    arguments = (file, "/nowhere", "--remove-data")
    assert refused("uninstall", *arguments) == "3"
    assert all(path.exists() for path in uploads)
    program.main(PROGRAM, "uninstall", *arguments)
    assert {*directory.iterdir()} == {other, another}


def test_fix_depends_on_the_program(home: Path) -> None:
    arguments = (FILE, "0" * 64, "--owner", "me")
    assert "raise etcd_repair on the host" in refused("claim", *arguments)
    with pytest.raises(SystemExit) as stopped:
        program.main("etcd-monitor", "claim", *arguments)
    assert "etcd_repair" not in str(stopped.value)
    assert "delete etcd_monitor" in str(stopped.value)


def test_a_shared_home_is_not_closed_for_other_programs(home):
    home.chmod(0o1777)
    assert "give the login its own home" in refused("login")


def test_upload_directory_of_another_user_is_not_taken(home, monkeypatch):
    directory = home / ".etcd-node"
    directory.mkdir()
    owner = os.getuid() or 4242
    os.chown(directory, owner, -1)
    monkeypatch.setenv("SUDO_UID", str(owner + 1))
    assert "belongs neither to root nor to the login" in refused("login")
    assert directory.stat().st_uid == owner


def test_a_home_that_is_closed_to_root_is_named_and_lets_an_uninstall_pass(home, monkeypatch):
    def closed(*_, **__):
        raise PermissionError(13, "Permission denied")

    with monkeypatch.context() as patch:
        for name in ("open", "mkdir", "listdir"):
            patch.setattr(os, name, closed)
        patch.setattr(type(home), "is_file", closed)
        assert "is closed to root" in refused("login")
        assert "is closed to root" in refused("claim", FILE, "0" * 64)
        program.main(PROGRAM, "uninstall", FILE, "/nowhere")


@pytest.mark.parametrize(
    ("name", "is_older", "is_ours"),
    [
        ("etcd-node-etcd-1-root-10.0.0.1", False, True),
        ("etcd-node-etcd-1-root-10.0.0.9-2", True, True),
        ("etcd-node-etcd-1-root-10.0.0.9-2", False, False),
        (".upload-x7Kq2b", True, True),
        (".upload-x7Kq2b", False, False),
        ("etcd-node-etcd-1-root-10.0.0.1-20261228", True, False),
        ("etcd-node-etcd-1-root-10.0.0.1.bak", True, False),
        ("etcd-node-other-1-root-10.0.0.1", True, False),
    ],
)
def test_uploads_from_before_a_restore_or_a_move_are_ours(tmp_path, name, is_older, is_ours):
    sent, other = tmp_path / "etcd-node-etcd-1-root-10.0.0.1-restore-2", tmp_path / name
    for path, time in ((sent, 2), (other, 1 if is_older else 3)):
        path.touch()
        os.utime(path, (time, time))
    assert program._is_upload(other, sent) == is_ours
