"""What a machine says about uploads to the login's home."""

import os
from types import SimpleNamespace

import pytest

from etcd_component.agent.first_contact import uploads

ROOMY = {"f_flag": 0, "f_files": 9, "f_favail": 9, "f_blocks": 9, "f_bavail": 9, "f_frsize": 1}


@pytest.fixture
def login(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return SimpleNamespace(pw_name="dba", pw_uid=1000, pw_dir=str(tmp_path), pw_shell="/bin/bash")


@pytest.mark.parametrize(
    ("disk", "fault"),
    [
        ({}, ""),
        ({"f_flag": os.ST_RDONLY}, "is on a read-only file system"),
        ({"f_favail": 0}, "has no free inodes"),
        ({"f_bavail": 8}, "is full"),
        # Some file systems count neither.
        ({"f_files": 0, "f_favail": 0, "f_blocks": 0, "f_bavail": 0}, ""),
    ],
)
def test_the_disk_of_the_home(login, monkeypatch, disk, fault):
    monkeypatch.setattr(os, "statvfs", lambda _: SimpleNamespace(**ROOMY | disk))
    assert uploads._home_fault(login, 9, 0)[0].rpartition(", ")[2] == fault


def test_a_home_that_is_closed_to_root(login, monkeypatch):
    monkeypatch.setattr(os, "access", lambda *_: False)
    assert "is closed to root" in uploads._home_fault(login, 1, 0)[0]


def test_only_an_archive_needs_a_home_that_the_login_can_write_to(login, monkeypatch):
    monkeypatch.setattr(uploads, "_can_write", lambda *_: False)
    assert uploads._home_fault(login, 1, 0) == ("", "")
    assert "is missing or not writable" in uploads._home_fault(login, 1, 1)[0]


@pytest.mark.parametrize(
    ("shell", "name"),
    [
        ("bash", ".bashrc"),
        ("zsh", ".zshenv"),
        ("tcsh", ".cshrc"),
        ("fish", ".config/fish/config.fish"),
    ],
)
def test_the_start_file_that_prints_is_named(login, tmp_path, shell, name):
    login.pw_shell, file = f"/usr/bin/{shell}", tmp_path / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text("# Ahoy there\necho 'Ahoy there'\nuptime\n")
    assert uploads._source(login, "Ahoy there") == f"line 2 of {file}"
    assert uploads._source(login, "up 3 days").startswith(f"{file} or ")
