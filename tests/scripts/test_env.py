"""`eval "$(make -s env)"` sets up a shell for `pulumi` commands."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.scripts.conftest import Project

ROOT = Path(__file__).parents[2]


@pytest.fixture(autouse=True)
def _set_up() -> None:
    if shutil.which("pulumi") is None:
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')


@pytest.fixture
def lab(tmp_path: Path) -> Path:
    """The files of a running lab that `make env` reads: a site file and a client."""
    lab = tmp_path / "lab"
    (lab / "client").mkdir(parents=True)
    (lab / "client/etcdctl").touch(mode=0o755)
    (lab / "site.yaml").touch()
    return lab


def env(stack: str, **environment: str) -> str:
    done = subprocess.run(
        [ROOT / "scripts/env", stack],
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=True,
    )
    return done.stdout


def shell(lines: str, command: str, **environment: str) -> str:
    done = subprocess.run(
        ["sh", "-euc", f"{lines}\n{command}"],
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=True,
    )
    return done.stdout.strip()


def test_env_prints_only_shell_commands(lab: Path) -> None:
    lines = env("three", PULUMI_ETCD_LAB=str(lab))
    assert all(line.startswith(("export ", "unset ")) for line in lines.splitlines())
    assert shell(lines, "echo done") == "done"


def test_pulumi_etcdctl_and_the_python_of_the_project_are_on_path(lab: Path) -> None:
    lines = env("three", PULUMI_ETCD_LAB=str(lab))
    assert shell(lines, "command -v python") == f"{ROOT}/.venv/bin/python"
    assert shell(lines, "command -v pulumi") == shutil.which("pulumi")
    assert shell(lines, "command -v etcdctl").endswith("/etcdctl")


PROXY = "http://127.0.0.1:9"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({"http_proxy": PROXY}, "localhost,127.0.0.1"),
        ({"https_proxy": PROXY, "no_proxy": "a.example"}, "a.example,localhost,127.0.0.1"),
        ({"http_proxy": PROXY, "no_proxy": "127.0.0.1"}, "127.0.0.1"),
        ({}, ""),
    ],
)
def test_local_connections_bypass_a_proxy(before: dict[str, str], after: str) -> None:
    cleared = {"http_proxy": "", "https_proxy": "", "grpc_proxy": "", "no_proxy": ""}
    lines = env("none", **{**cleared, **before})
    assert shell(lines, 'echo "$no_proxy"', **{**cleared, **before}) == after


def test_a_preview_works_with_a_proxy(project: Project) -> None:
    proxy = {"http_proxy": PROXY, "no_proxy": ""}
    environment = {**project.backend.environment, **proxy}
    done = subprocess.run(
        ["sh", "-euc", f"{env('none', **proxy)}\npulumi preview --non-interactive --stack three"],
        cwd=project.directory,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    assert "1 to create" in done.stdout


def test_a_lab_stack_uses_the_backend_and_site_file_of_the_lab(lab: Path) -> None:
    lines = env("three", PULUMI_ETCD_LAB=str(lab))
    assert shell(lines, "echo $PULUMI_BACKEND_URL") == f"file://{lab}/pulumi"
    assert shell(lines, "echo $ETCD_SITE") == f"{lab}/site.yaml"
    assert (lab / "pulumi").stat().st_mode & 0o777 == 0o700


def test_another_stack_gets_no_settings_of_the_lab(lab: Path) -> None:
    assert str(lab) not in env("prod", PULUMI_ETCD_LAB=str(lab))


def test_the_backend_of_the_lab_is_unset_for_another_stack(lab: Path) -> None:
    inside = {"PULUMI_ETCD_LAB": str(lab), "PULUMI_BACKEND_URL": f"file://{lab}/pulumi"}
    lines = env("prod", **inside)
    assert shell(lines, "echo ${PULUMI_BACKEND_URL-none}", **inside) == "none"


@pytest.mark.parametrize(
    ("stack", "before", "after"),
    [
        ("prod", "", "prod"),
        ("prod", "three", "prod"),
        ("prod", "acme/etcd/prod", "acme/etcd/prod"),
        ("three", "prod", "three"),
        ("none", "prod", "prod"),
    ],
)
def test_the_stack_of_make_env_becomes_the_default_of_pulumi(
    lab: Path, stack: str, before: str, after: str
) -> None:
    around = {"PULUMI_ETCD_LAB": str(lab), "PULUMI_STACK": before}
    assert shell(env(stack, **around), "echo $PULUMI_STACK", **around) == after


def test_without_a_running_lab_its_stack_is_not_the_default(lab: Path) -> None:
    (lab / "site.yaml").unlink()
    around = {"PULUMI_ETCD_LAB": str(lab), "PULUMI_STACK": "prod"}
    assert shell(env("three", **around), "echo $PULUMI_STACK", **around) == "prod"
    inside = {**around, "PULUMI_STACK": "three", "PULUMI_BACKEND_URL": f"file://{lab}/pulumi"}
    assert shell(env("three", **inside), "echo ${PULUMI_STACK-none}", **inside) == "none"


def test_pulumi_up_prints_no_outputs(project: Project) -> None:
    lines = env("none")
    environment = project.backend.environment
    command = f"cd '{project.directory}' && pulumi up --yes --skip-preview --stack three"
    output = shell(lines, command, **environment)
    assert "1 created" in output
    assert "answer" not in output
    command = f"cd '{project.directory}' && pulumi stack output answer --stack three"
    assert shell(lines, command, **environment) == "42"


def test_an_ssh_agent_that_no_longer_runs_is_unset(tmp_path: Path) -> None:
    gone = {"SSH_AUTH_SOCK": str(tmp_path / "gone")}
    assert shell(env("prod", **gone), "echo ${SSH_AUTH_SOCK-none}", **gone) == "none"


@pytest.fixture
def official(tmp_path: Path) -> Path:
    """The directory of an official Pulumi, as its installer leaves it."""
    directory = tmp_path / "official"
    directory.mkdir()
    for name in ("pulumi", "pulumi-language-python"):
        (directory / name).write_text("#!/bin/sh\necho v3.300.0\n")
        (directory / name).chmod(0o755)
    return directory


def test_an_official_pulumi_may_download_its_plugins(official: Path) -> None:
    lines = env("prod", PATH=f"{official}:{os.environ['PATH']}")
    set_ = [line for line in lines.splitlines() if line.startswith("export ")]
    assert not any("PULUMI_HOME" in line or "PLUGIN" in line for line in set_)
    assert shell(lines, "command -v pulumi") == str(official / "pulumi")


SWITCHES = ("PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION", "PULUMI_IGNORE_AMBIENT_PLUGINS")


def built_shell(home: Path, *directories: Path) -> dict[str, str]:
    """The environment of a shell with a built engine, and these directories at the end of PATH."""
    path = ":".join([os.environ["PATH"], *map(str, directories)])
    return {"PATH": path, "PULUMI_HOME": str(home), **dict.fromkeys(SWITCHES, "true")}


def test_settings_of_a_built_engine_are_unset_for_an_official_pulumi(
    official: Path, tmp_path: Path
) -> None:
    before = built_shell(tmp_path / "another checkout/.pulumi-home", official)
    lines = env("prod", **before)
    for name in ("PULUMI_HOME", *SWITCHES):
        assert shell(lines, f"echo ${{{name}-none}}", **before) == "none"
    for name in ("pulumi", "pulumi-language-python"):
        assert shell(lines, f"command -v {name}", **before) == str(official / name)


def test_an_official_pulumi_in_two_directories_replaces_a_built_engine(
    official: Path, tmp_path: Path
) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    (official / "pulumi-language-python").rename(elsewhere / "pulumi-language-python")
    before = built_shell(tmp_path / ".pulumi-home", official, elsewhere)
    path = shell(env("prod", **before), "command -v pulumi-language-python", **before)
    assert path == str(elsewhere / "pulumi-language-python")


def test_a_custom_pulumi_home_is_kept(official: Path, tmp_path: Path) -> None:
    before = built_shell(tmp_path / "home", official)
    lines = env("prod", **before)
    for name in ("PULUMI_HOME", *SWITCHES):
        assert shell(lines, f"echo ${name}", **before) == before[name]


@pytest.mark.parametrize("stack", ["three", "prod"])
def test_removing_a_stack_keeps_its_file(project: Project, stack: str, lab: Path) -> None:
    project.pulumi("config", "set", "etcd:answer", "42", "--stack", "three")
    file = project.directory / "Pulumi.three.yaml"
    command = f"cd '{project.directory}' && pulumi stack rm three --yes"
    lines = env(stack, PULUMI_ETCD_LAB=str(lab))
    lines = f"unset PULUMI_OPTION_PRESERVE_CONFIG\n{lines}"
    shell(f"{lines}\nexport PULUMI_BACKEND_URL='file://{project.backend.directory}'", command)
    assert "etcd:answer" in file.read_text()


def test_make_env_adds_the_engine_to_path_only_once() -> None:
    once = shell(env("prod"), "echo $PATH")
    twice = shell(env("prod", PATH=once), "echo $PATH", PATH=once)
    assert once.count("/engine-v") == twice.count("/engine-v") <= 1
