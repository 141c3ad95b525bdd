"""A server compiles the guest once, and runs no code that another user could have written."""

import os
import sys

import pytest

from etcd_component.guest import bytecode


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.setattr(bytecode, "DIRECTORY", tmp_path / "run")
    bytecode.DIRECTORY.mkdir(0o700)
    assert names("first") == ["first"]
    return bytecode.DIRECTORY


def names(source, digest="a"):
    return [each.co_names[0] for each in bytecode.cached({"module": source}, digest).values()]


def test_only_another_release_or_python_compiles_again(directory, monkeypatch):
    assert names("second") == ["first"]
    assert names("second", "b") == ["second"]
    monkeypatch.setattr(sys, "version", "4.0")
    assert names("third", "b") == ["third"]
    assert len([*directory.iterdir()]) == 1


def test_a_truncated_cache_is_replaced(directory):
    (file,) = directory.iterdir()
    file.write_bytes(file.read_bytes()[:-9])
    assert names("second") == names("third") == ["second"]


def test_a_failed_write_leaves_nothing_behind(directory):
    (file,) = directory.iterdir()
    file.unlink()
    file.mkdir()
    assert names("second") == ["second"]
    assert [*directory.iterdir()] == [file]


def test_an_open_directory_is_not_used(directory):
    directory.chmod(0o770)
    assert names("second") == []


def test_the_directory_of_another_user_is_not_used(monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    assert names("second") == []


def test_no_directory_is_created_and_no_link_is_followed(directory):
    moved = directory.rename(directory.with_name("moved"))
    assert names("second") == []
    directory.symlink_to(moved)
    assert names("second") == []
