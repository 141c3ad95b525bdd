"""A project's environment after the workstation's Python has changed. Only pip is replaced."""

import subprocess
import venv
from pathlib import Path

import pytest

from etcd_component.cli import installation, virtualenv
from etcd_component.cli.commands.init import environment
from tests.unit.cli.stacks import run


def without_downloads(*words):
    if "install" in words:
        packages = max(Path("venv").glob("lib/*/site-packages"))
        for name in ("pip", "pulumi", "etcd_component"):
            (packages / f"{name}.py").touch()
    else:
        subprocess.run([*words, "--without-pip"], check=True)


def upgraded():
    next(Path("venv/lib").iterdir()).rename("venv/lib/python3.0")


def removed():
    Path("venv/bin/python").unlink()
    Path("venv/bin/python").symlink_to("gone")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(environment, "_run", without_downloads)
    monkeypatch.setattr(installation, "installer", lambda: "pip")


@pytest.mark.parametrize(("change", "command"), [(upgraded, "preview"), (removed, "up")])
def test_the_advised_init_repairs_it(change, command, capsys):
    assert run("init", "--stack", "dev")[0] == 0
    environment.install()
    change()
    assert run(command, "dev")[0] == 1
    _, *advised = capsys.readouterr().err.split("`")[1].split()
    assert run(*advised)[0] == 0
    assert virtualenv.has_packages(Path("venv"), "pulumi")


def test_a_project_of_ones_own_gets_the_commands_and_a_missing_folder_is_left_to_pulumi(capsys):
    Path("Pulumi.yaml").write_text("runtime: {name: python, options: {virtualenv: env}}")
    virtualenv.require_working("prod")
    venv.create("env", symlinks=True)
    assert run("preview", "prod")[0] == 1
    assert "env/bin/pip install -r" in capsys.readouterr().err


def test_the_manual_steps_do_not_depend_on_the_python_on_path(capsys):
    assert run("init")[0] == 0
    (line,) = (each for each in capsys.readouterr().out.splitlines() if "-m venv" in each)
    first = f"{line.partition('&&')[0]} --without-pip"
    subprocess.run(["/bin/sh", "-c", first], env={"PATH": "/missing"}, check=True)
    assert virtualenv.has_packages(Path("venv"))


@pytest.mark.parametrize("name", [".", "shared env"])
def test_the_advised_commands_keep_the_other_files_in_the_environment(name, capsys):
    Path("Pulumi.yaml").write_text(f"runtime: {{name: python, options: {{virtualenv: {name}}}}}")
    venv.create(name, symlinks=True)
    Path(name, "bin/python").unlink()
    Path(name, "bin/python").symlink_to("gone")
    Path(name, "notes").touch()
    assert run("preview", "prod")[0] == 1
    before_pip = capsys.readouterr().err.split("`")[1].rpartition("&&")[0]
    subprocess.run(["/bin/sh", "-c", f"{before_pip} --without-pip"], check=True)
    assert virtualenv.has_packages(Path(name))
    assert Path(name, "notes").exists()


def test_init_is_not_advised_for_an_environment_that_it_would_not_repair(capsys):
    assert run("init")[0] == 0
    file = Path("Pulumi.yaml")
    file.write_text(file.read_text().replace("virtualenv: venv", "virtualenv: venv312"))
    venv.create("venv312", symlinks=True)
    assert run("preview", "prod")[0] == 1
    assert "venv312/bin/pip install -r" in capsys.readouterr().err
