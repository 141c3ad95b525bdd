"""The installed program runs with any usable Python of its machine."""

import io
import subprocess
import sys
import zipfile

import pytest

from etcd_component.agent.runtime import install_program, launcher
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.python import INSTALL_PYTHON

ECHO = "import sys; print(sys.executable, sys.argv[1:], sys.stdin.read()); sys.exit(3)"


def executable(path, content):
    path.write_bytes(content)
    path.chmod(0o755)
    return path


def pretending(path, statement):
    """Make a Python that runs a statement before the code of its `-c`."""
    executable(path, f'#!/bin/sh\nexec {sys.executable} -c "import sys;{statement};$2"\n'.encode())


LOSSES = {
    "deleted": lambda _: None,
    "dangling": lambda path: path.symlink_to("nowhere"),
    "too old": lambda path: pretending(path, "sys.version_info=(3,8,20)"),
    "without OpenSSL": lambda path: pretending(path, "sys.modules['_ssl']=None"),
}


@pytest.fixture
def program(tmp_path, monkeypatch):
    """Install a program with `python3.12`, on a machine that has no Python now."""
    monkeypatch.setattr(paths, "SEARCH_PATH", f"{tmp_path}/empty:{tmp_path}")
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        archive.writestr("__main__.py", ECHO)
    content = install_program.build_content(packed.getvalue(), f"{tmp_path}/python3.12")
    return executable(tmp_path / "etcd-node", content)


def run(*argv):
    done = subprocess.run(argv, input="in", env={}, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout, done.stderr


@pytest.mark.parametrize("other", ["python3", "python3.9"])
@pytest.mark.parametrize("loss", LOSSES)
def test_program_outlives_its_python(program, tmp_path, loss, other):
    LOSSES[loss](tmp_path / "python3.12")
    (tmp_path / other).symlink_to(sys.executable)
    assert run(program, "a b", "", "*") == (3, f"{tmp_path}/{other} ['a b', '', '*'] in\n", "")


@pytest.mark.parametrize("shell", [["/bin/sh"], ["/bin/bash", "--posix"]])
def test_python_of_the_byte_code_is_preferred(program, tmp_path, shell):
    for name in ("python3", "python3.12"):
        (tmp_path / name).symlink_to(sys.executable)
    assert run(*shell, "-", program) == (3, f"{tmp_path}/python3.12 [] in\n", "")


def test_program_without_any_python_says_what_to_install(program):
    problem = "etcd-node: this machine has no working Python 3.9 or newer"
    assert run(program) == (127, "", f"{problem}; {INSTALL_PYTHON}\n")


@pytest.mark.parametrize("loss", LOSSES)
def test_lost_python_of_an_earlier_release_is_named(program, tmp_path, loss):
    LOSSES[loss](python := tmp_path / "python3.12")
    assert launcher.find_broken_python(program) == ""
    program.write_text(f"#!{python} -ISXutf8\nPK")
    assert launcher.find_broken_python(program) == str(python)
    program.write_text(f"#!{sys.executable} -ISXutf8\nPK")
    assert launcher.find_broken_python(program) == ""
