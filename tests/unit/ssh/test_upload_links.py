"""Runs in several checkouts share the launcher's directory, and each uploads the right file."""

import errno
import hashlib
import os
import subprocess

import pulumi
import pytest

from etcd_component.model.login import Login
from etcd_component.resources.engine import local_files
from etcd_component.ssh import launcher
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.errors import WorkstationError
from tests.unit.helpers.program.real_run import as_in_a_real_run

CONTENT = b"the agent"
NAME = hashlib.sha256(CONTENT).hexdigest()


@pytest.fixture
def own(tmp_path, monkeypatch):
    (directory := tmp_path / f"etcd-ssh-{os.geteuid()}").mkdir()
    monkeypatch.setattr(launcher, "own_directory", lambda: directory)
    return directory


@pytest.fixture
def sources(own, tmp_path):
    """The same file in two checkouts, whose runs have both offered it."""
    files = [tmp_path / "first checkout", tmp_path / "second checkout"]
    for file in files:
        file.write_bytes(CONTENT)
        local_files.link(str(file), NAME)
    return files


def upload(directory):
    """Return what the launcher gives to an `ssh` that prints the input of its command."""
    (ssh := directory / "ssh").write_text('#!/bin/sh\ncase "$*" in *receive) cat;; esac\n')
    ssh.chmod(0o755)
    argv = [*launcher.interpreter(Login("node", 22, "root"), upload=NAME), "receive"]
    argv[2] = argv[2].replace("=/tmp/etcd-ssh-", f"={directory}/etcd-ssh-")
    variables = {"PATH": f"{directory}:{os.environ['PATH']}", "HOME": str(directory)}
    return subprocess.run(argv, env=variables, capture_output=True, check=False).stdout


@pytest.mark.parametrize("other", [1, 0])
@pytest.mark.parametrize("event", ["deleted", "upgraded"])
def test_an_upload_does_not_depend_on_another_checkout(sources, tmp_path, other, event):
    if event == "deleted":
        sources[other].unlink()
    else:
        sources[other].write_bytes(b"another agent")
    assert upload(tmp_path) == CONTENT


def test_the_launcher_of_an_earlier_release_still_finds_the_file(sources, own):
    assert (own / NAME).read_bytes() == CONTENT


def test_old_links_into_deleted_checkouts_are_removed(sources, own):
    sources[1].unlink()
    for link in own.iterdir():
        os.utime(link, (0, 0), follow_symlinks=False)
    sharing._remove_leftovers()
    assert [link.readlink() for link in own.iterdir()] == [sources[0]]


def test_something_else_in_the_place_of_a_link_gets_advice_that_works(own, tmp_path, monkeypatch):
    monkeypatch.setattr(local_files, "sha256", lambda _: NAME)
    as_in_a_real_run(monkeypatch, local_files)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    (source := tmp_path / "agent").write_bytes(CONTENT)
    (own / NAME).mkdir()
    with pytest.raises(pulumi.RunError, match=f"cannot write {own / NAME} .*Fix: remove it"):
        local_files.offer_file(str(source))
    (own / NAME).rmdir()
    local_files.offer_file(str(source))
    assert upload(tmp_path) == CONTENT


def test_something_else_in_the_place_of_a_lock_file_gets_advice_that_works(own):
    login = Login("db1", 22, "root")
    sharing.drop(login)
    (lock,) = own.glob("*.lock")
    lock.unlink()
    lock.mkdir()
    with pytest.raises(WorkstationError, match=f"cannot write {lock} .*Fix: remove it"):
        sharing.identity(login)
    lock.rmdir()
    assert sharing.identity(login) is None


@pytest.mark.parametrize("file", ["elsewhere", "own/missing", None])
def test_only_an_entry_of_the_launchers_directory_is_to_be_removed(own, tmp_path, file):
    (tmp_path / "elsewhere").touch()
    path = file and tmp_path / file.replace("own", own.name)
    with pytest.raises(PermissionError), launcher.using_own_directory():
        raise PermissionError(errno.EACCES, "Permission denied", path)
