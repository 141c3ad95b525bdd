"""Recovery of the state after a killed run."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.scripts.conftest import ROOT, Backend, Project, put_program


def ended_process() -> int:
    """The ID of a process that has ended."""
    process = subprocess.Popen([sys.executable, "-c", ""])
    process.wait()
    return process.pid


def test_the_lock_of_a_killed_run_is_removed_and_reported(backend: Backend) -> None:
    lock = backend.put_lock("three", ended_process())
    done = backend.recover("three")
    assert done.returncode == 0
    assert "was killed" in done.stderr
    assert "ada" in done.stderr
    assert not lock.exists()


def test_the_lock_of_a_running_process_is_kept_and_reported(backend: Backend) -> None:
    lock = backend.put_lock("three", os.getpid())
    done = backend.recover("three")
    assert done.returncode == 1
    assert f"process {os.getpid()}" in done.stderr
    assert "ada" in done.stderr
    assert lock.exists()


def test_a_lock_of_another_machine_is_kept_and_reported(backend: Backend) -> None:
    lock = backend.put_lock("three", ended_process(), hostname="elsewhere")
    done = backend.recover("three")
    assert done.returncode == 1
    assert "on elsewhere" in done.stderr
    assert "pulumi cancel --stack three" in done.stderr
    assert lock.exists()


def test_an_incomplete_lock_is_removed(backend: Backend) -> None:
    lock = backend.put_lock("three", os.getpid())
    lock.write_text('{"pid": 12')
    assert backend.recover("three").returncode == 0
    assert not lock.exists()


def test_the_lock_of_another_stack_is_kept(backend: Backend) -> None:
    lock = backend.put_lock("one", ended_process())
    assert backend.recover("three").returncode == 0
    assert lock.exists()


def test_recover_says_how_to_unlock_another_backend(backend: Backend) -> None:
    environment = {**os.environ, "PULUMI_BACKEND_URL": "mem://"}
    script = [sys.executable, "-m", "etcd_component", "recover", "three"]
    done = subprocess.run(script, env=environment, check=False, capture_output=True, text=True)
    assert "pulumi cancel --stack three" in done.stderr


def test_recover_uses_the_backend_of_pulumi_login(backend: Backend, tmp_path: Path) -> None:
    lock = backend.put_lock("three", ended_process())
    (tmp_path / "credentials.json").write_text(
        json.dumps({"current": f"file://{backend.directory}"})
    )
    environment = {**os.environ, "PULUMI_HOME": str(tmp_path)}
    environment.pop("PULUMI_BACKEND_URL", None)
    script = [sys.executable, "-m", "etcd_component", "recover", "three"]
    assert subprocess.run(script, env=environment, check=False).returncode == 0
    assert not lock.exists()


FINDING = """\
import pathlib
from etcd_component.observe.pulumi_arguments import invocation
from etcd_component.resources.guards.last_whole_state import find_files
found = find_files("organization/etcd/three", invocation(pathlib.Path()), is_inline=False)
pathlib.Path("found").write_text(str(found and found.root))
"""


def test_a_program_behind_a_symbolic_link_finds_a_relative_backend(backend, tmp_path) -> None:
    real, link = tmp_path / "elsewhere/project", tmp_path / "link"
    real.mkdir(parents=True)
    link.symlink_to(real)
    put_program(real, FINDING)
    variables = {"PULUMI_BACKEND_URL": "file://../state", "PWD": str(link), "PYTHONPATH": str(ROOT)}
    for line in (["stack", "init", "three"], ["up", "--stack", "three", "--yes", "--skip-preview"]):
        subprocess.run(["pulumi", *line], cwd=link, env=backend.environment | variables, check=True)
    assert (real / "found").read_text() == str(backend.directory / ".pulumi")


def test_the_state_is_recovered_if_a_run_was_killed_while_saving(project: Project) -> None:
    project.pulumi("up", "--stack", "three", "--yes", "--skip-preview")
    stacks = project.backend.directory / ".pulumi" / "stacks" / "etcd"
    attributes = stacks / "three.json.attrs"
    attributes.write_bytes(b"")
    (stacks / "three.json123.tmp").write_bytes(b"{")
    done = project.backend.recover("three")
    assert done.returncode == 0, done.stderr
    assert "killed while it saved" in done.stderr
    assert not list(stacks.glob("*.tmp"))
    assert project.pulumi("stack", "output", "--stack", "three", "answer").stdout == "42\n"


def test_pending_operations_are_removed_and_reported(project: Project) -> None:
    project.pulumi("up", "--stack", "three", "--yes", "--skip-preview")
    project.add_pending_creation(
        "urn:pulumi:three::etcd::etcd-component:index:Cluster$command:remote:Command::etcd-1-member"
    )
    assert project.state()["deployment"]["pending_operations"]

    done = project.backend.recover("three")
    assert done.returncode == 0, done.stderr
    assert "etcd-1-member" in done.stderr
    assert not project.state()["deployment"].get("pending_operations")
    assert project.pulumi("stack", "output", "--stack", "three", "answer").stdout == "42\n"


def test_pending_operations_of_other_resources_are_kept(project: Project) -> None:
    project.add_pending_creation("urn:pulumi:three::etcd::cloud:index:Machine::vm")
    assert "pulumi refresh" in project.backend.recover("three").stderr
    assert project.state()["deployment"]["pending_operations"]


def test_a_damaged_state_is_led_to_its_repair(project: Project) -> None:
    up = ("up", "--stack", "three", "--yes", "--skip-preview")
    (project.directory / "__main__.py").write_text(
        "from pulumi import Stash\nStash('tls', input=Stash('ca', input=1).output)\n"
    )
    project.pulumi(*up)
    file = project.backend.directory / ".pulumi/stacks/etcd/three.json"
    state = json.loads(file.read_text())
    resources = state["checkpoint"]["latest"]["resources"]
    resources[:] = [each for each in resources if not each["urn"].endswith("::ca")]
    file.write_text(json.dumps(state))
    project.add_pending_creation("urn:pulumi:three::etcd::etcd-component:index:Cluster$a:b:C::step")

    refused = project.backend.recover("three")

    assert refused.returncode != 0
    assert "tls depends on ca" in refused.stderr
    project.pulumi(*refused.stderr.split("`")[1].split()[1:], "--yes")
    assert project.backend.recover("three").returncode == 0
    project.pulumi(*up)
