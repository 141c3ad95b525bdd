"""The stub runs the launcher of its own release, and only from the user's own directory."""

import os
import subprocess

import pytest

from etcd_component.ssh import launcher, launcher_stub


@pytest.fixture
def own(tmp_path, monkeypatch):
    (directory := tmp_path / f"etcd-ssh-{os.geteuid()}").mkdir()
    monkeypatch.setattr(launcher, "own_directory", lambda: directory)
    return directory


@pytest.fixture
def install(own, monkeypatch):
    def as_release(script):
        monkeypatch.setattr(launcher, "script", lambda: script)
        stub = launcher_stub.for_step(runs_in_destroy=False)
        launcher_stub.install_launcher(stub)
        return stub.replace("=/tmp/", f"={own.parent}/")

    return as_release


def run(stub):
    argv = ["/bin/sh", "-c", stub, launcher.NAME, "host=a", "a line"]
    done = subprocess.run(argv, input="input", capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.strip()


def test_the_launcher_gets_the_arguments_the_parent_and_the_input(install):
    stub = install('echo "$0,$2,$PPID,$(cat)"; exit 3')
    assert run(stub) == (3, f"etcd-ssh,a line,{os.getpid()},input")


def test_an_earlier_stub_gets_the_current_launcher_only_if_its_own_is_gone(install, own):
    old = install("echo old")
    (file,) = own.iterdir()
    new = install("echo new")
    launcher_stub.install_launcher(old)
    assert (run(old), run(new)) == ((0, "old"), (0, "new"))
    file.unlink()
    assert run(old) == (255, "")
    launcher_stub.install_launcher(old)
    assert run(old) == (0, "new")
    assert run(install("echo old")) == (0, "old")


def test_the_whole_launcher_needs_no_file(own):
    launcher_stub.install_launcher(launcher_stub.for_step(runs_in_destroy=True))
    assert [*own.iterdir()] == []


def test_a_linked_directory_is_refused(install, own):
    stub = install("echo ran")
    own.symlink_to(own.rename(own.with_name("elsewhere")))
    assert run(stub) == (255, "")


@pytest.mark.root
@pytest.mark.parametrize("pattern", ["etcd-ssh-*", "*/launcher-*"])
def test_what_another_user_owns_is_refused(install, own, pattern):
    stub = install("echo ran")
    os.chown(next(own.parent.glob(pattern)), 65534, -1)
    assert run(stub) == (255, "")
