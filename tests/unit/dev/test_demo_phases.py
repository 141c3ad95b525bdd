"""The phases of `make up`: its checks, its builds, and what it shows of an update."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from dev.demo import prepare
from dev.lab import LabError, check
from etcd_component.cli import progress
from etcd_component.remote_agent import transcript
from tests.support.running.waiting import NEVER

ROOT = Path(__file__).parents[3]


def put_script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


@pytest.fixture
def start(tmp_path):
    """Run a target in a checkout whose builds only leave a trace, with a Python that is changed."""
    for name in ("scripts", "stacks"):
        shutil.copytree(ROOT / name, tmp_path / name)
    for name in ("scripts/env", "scripts/python"):
        put_script(tmp_path / name, f"touch {tmp_path}/built; exit 1")
    for name in ("dev", "etcd_component"):
        (tmp_path / name).symlink_to(ROOT / name)
    for minor in (".11", ".12", ".13", ".14", ".15"):
        put_script(tmp_path / f"bin/python3{minor}", "exit 1")

    def run(command, change, stack="three"):
        (tmp_path / "bin/sitecustomize.py").write_text(f"import os, shutil, sys\n{change}\n")
        # The Python of a fresh machine, without the packages of .venv.
        put_script(tmp_path / "bin/python3", f'exec {os.path.realpath(sys.executable)} -s "$@"')
        variables = {
            "PATH": f"{tmp_path}/bin:{os.environ['PATH']}",
            "PYTHONPATH": str(tmp_path / "bin"),
            "PULUMI_ETCD_LAB": str(tmp_path / "lab"),
            "PULUMI_ETCD_CACHE": str(tmp_path / "cache"),
        }
        line = [tmp_path / "scripts/stack", command, stack]
        return subprocess.run(line, env=variables, capture_output=True, text=True, check=False)

    return run


USER = "os.geteuid = lambda: 1000"


@pytest.mark.parametrize(
    ("command", "change", "reason"),
    [
        *((each, USER, "You are not root") for each in ("up", "lab-up", "preview")),
        ("up", f"{USER}; sys.platform = 'darwin'", "This is not Linux"),
        ("up", "os.geteuid = int; shutil.which = lambda *_, **__: None", "Programs are missing"),
        ("up", "sys.version_info = (3, 9)", "Python 3.11 or newer is needed"),
    ],
)
def test_a_machine_is_refused_before_any_build_and_told_of_the_container(
    start, tmp_path, command, change, reason
):
    done = start(command, change)
    assert done.returncode == 1
    assert reason in done.stderr
    assert done.stderr.endswith("privileged container, with Docker or Podman: make container\n")
    assert not (tmp_path / "built").exists()
    assert not (tmp_path / "cache").exists()


def test_a_stack_for_other_machines_needs_no_root(start, tmp_path):
    (tmp_path / "stacks/Pulumi.prod.yaml").touch()
    assert check.NOT_ROOT not in start("up", USER, "prod").stderr
    assert (tmp_path / "built").exists()


@pytest.fixture
def builds(tmp_path, monkeypatch):
    """The releases that were compiled, by builds that do nothing else."""
    compiled = []
    monkeypatch.setattr(prepare, "_ROOT", tmp_path)
    put_script(tmp_path / "scripts/python", f"touch {tmp_path}/python")
    monkeypatch.setattr(prepare.base, "ensure", lambda _: (tmp_path / "debian").touch())
    monkeypatch.setattr(prepare.releases, "fetch", lambda _: (tmp_path / "modules").touch())
    monkeypatch.setattr(prepare.releases, "ensure", lambda version, _: compiled.append(version))
    return compiled


def test_the_downloads_precede_the_engine_whose_progress_is_shown(builds, tmp_path, monkeypatch):
    def tell(_, text):
        if text == "pulumi: 7 of 9":
            assert builds == []
            (tmp_path / "shown").touch()

    monkeypatch.setattr(progress.Progress, "update", tell)
    put_script(
        tmp_path / "dev/engine/get",
        f"cd {tmp_path}; ls python debian modules || exit; echo '  pulumi: 7 of 9' >&2;"
        " for _ in $(seq 600); do ls shown 2>&1 && exit; sleep 0.1; done; exit 1",
    )
    prepare.build(["3.7.3"])
    assert builds == ["3.7.3"]


def fail_with(message):
    def fail(*_):
        raise LabError(message)

    return fail


def test_each_failed_build_is_reported_once(builds, tmp_path, monkeypatch):
    put_script(tmp_path / "dev/engine/get", f"touch {tmp_path}/compiled")
    put_script(tmp_path / "scripts/python", "echo no uv >&2; exit 1")
    monkeypatch.setattr(prepare.releases, "fetch", fail_with("no Go"))
    with pytest.raises(LabError, match=r"\Ano uv\nno Go\Z"):
        prepare.build(["3.6.16", "3.7.3"])
    assert builds == []
    assert not (tmp_path / "compiled").exists()


@pytest.mark.parametrize(
    "failing", ["releases.architecture", "network.require_free_subnet", "mirrors.require_usable"]
)
def test_the_first_phase_finds_what_a_later_one_would(tmp_path, monkeypatch, capsys, failing):
    monkeypatch.setenv("PULUMI_ETCD_CACHE", str(tmp_path))
    monkeypatch.setattr("dev.lab.laboratory._stored_subnet", lambda _: None)
    for name in ("check.require", "network.require_free_subnet", "mirrors.require_usable"):
        monkeypatch.setattr(f"dev.lab.{name}", lambda _: None)
    assert prepare.main("check", "demo") == 0
    monkeypatch.setattr(f"dev.lab.{failing}", fail_with("the reason"))
    assert prepare.main("check", "demo") == 1
    assert "the reason" in capsys.readouterr().err


def test_a_missing_keyring_is_installed_with_the_programs(tmp_path, monkeypatch):
    monkeypatch.setattr(check.mirrors, "KEYRING", tmp_path / "keyring.gpg")
    assert "debian-archive-keyring" in check.missing_packages()
    (tmp_path / "keyring.gpg").touch()
    assert "debian-archive-keyring" not in check.missing_packages()


def briefly(log, script):
    command = [sys.executable, "-m", "dev.demo.briefly", "cluster", log, "sh", "-c", script]
    pipes = dict.fromkeys(("stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen(command, cwd=ROOT, text=True, start_new_session=True, **pipes)


def test_an_update_shows_warnings_errors_and_its_end_and_logs_its_steps(tmp_path):
    steps = [
        transcript.prefix_subject("etcd-1-binary", line) for line in ("installed", "etcd-1 runs")
    ]
    steps.append(transcript.prefix_subject("monitor-10.10.10.20-serve", "all targets are scraped"))
    steps.append(transcript.prefix_subject("etcd-access", "root created"))
    shown = "warning: etcd-2: a slow disk\n\netcd-1 restarted.\n"
    output = "\n".join([*steps, shown])
    script = f"printf %s '{output}'; printf '[30 s] Updating\\nerror: no\\n' >&2; exit 7"
    with briefly(tmp_path / "log", script) as process:
        assert process.communicate(timeout=NEVER) == (shown, "error: no\n")
    assert process.returncode == 7
    assert {*output.splitlines(), "error: no"} <= {*(tmp_path / "log").read_text().splitlines()}


@pytest.mark.parametrize(
    ("send", "number"), [(os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM)]
)
def test_an_interrupted_update_ends_in_order(tmp_path, send, number):
    script = "trap 'echo stopped; exit 3' INT TERM; echo ready; while sleep 0.1; do :; done"
    with briefly(tmp_path / "log", script) as process:
        assert process.stdout.readline() == "ready\n"
        send(process.pid, number)
        assert process.communicate(timeout=NEVER) == ("stopped\n", "")
    assert process.returncode == 3


def test_the_phases_before_the_environment_need_no_package():
    subprocess.run([sys.executable, "-ES", "-c", "import dev.demo.prepare"], cwd=ROOT, check=True)
