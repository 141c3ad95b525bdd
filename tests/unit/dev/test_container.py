"""What `make container` asks of Docker or Podman. tests/lab/test_container.py runs the real one."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from dev.lab import check

ROOT = Path(__file__).parents[3]
JOB = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]["test"]
RECIPE = (ROOT / "dev/container/Containerfile").read_text()
ENGINE = """#!/bin/sh
case "$*" in
info) {info} ;;
'container inspect'*) {container} ;;
'image inspect'*) {image} ;;
*'build '*) {build} ;;
*) printf '%s\\n' "${{0##*/}}" "$@" ;;
esac
"""


class Machine:
    """A PATH with the usual tools, and with the engines that a test adds."""

    def __init__(self, programs):
        self.programs = programs
        for name in ("dirname", "grep", "awk", "cat", "cksum", "cut", "tail", "printenv", "git"):
            (programs / name).symlink_to(shutil.which(name))
        self.add("runc")

    def add(self, name, **answers):
        answers = {"info": ":", "container": "false", "image": ":", "build": "false"} | answers
        (self.programs / name).write_text(ENGINE.format(**answers))
        (self.programs / name).chmod(0o755)

    def run(self, *command, **variables):
        return subprocess.run(
            [ROOT / "dev/container/run", *command],
            env={"PATH": str(self.programs), "HOME": os.devnull, **variables},
            capture_output=True,
            text=True,
            check=False,
        )


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.parametrize("engine", ["docker", "podman"])
def test_the_container_has_the_privileges_and_volumes_of_the_workflow(machine, engine):
    machine.add(engine)
    words = machine.run("make", "up", "A=b c").stdout.splitlines()
    assert (words[0], words[-3:]) == (engine, ["make", "up", "A=b c"])
    assert {*JOB["container"]["options"].split()} - {*words} == {"--init", "--cgroupns=host"}
    assert "--cgroupns=private" in words
    assert 'ENTRYPOINT ["tini"' in RECIPE
    assert {"pulumi-etcd-cache:/root/.cache", "/var/lib/etcd-lab", f"{ROOT}:/src"} <= {*words}
    for volume in JOB["container"]["volumes"]:
        if volume.endswith(":ro"):
            assert (volume in words) == Path(volume.partition(":")[0]).exists()


def test_the_image_has_the_packages_that_each_start_would_install():
    (line,) = re.findall("install-recommends (.*)", JOB["steps"][0]["run"])
    of_tests = re.findall(r'install_packages "[^"]+" ([\w-]+)', (ROOT / "dev/test").read_text())
    assert {*line.split(), *of_tests, *check._PACKAGES.values()} - {*RECIPE.split()} == set()


def test_a_proxy_is_passed_by_its_name_so_that_no_process_list_shows_its_password(machine):
    machine.add("docker")
    printed = machine.run(https_proxy="http://a:secret@proxy.example").stdout
    assert "--env\nhttps_proxy\n" in printed
    assert "secret" not in printed
    assert "http_proxy" not in printed


@pytest.mark.parametrize("info", ["false", "echo '  rootless'"])
def test_podman_stands_in_for_a_docker_that_cannot_be_used(machine, info):
    machine.add("docker", info=info)
    machine.add("podman", info="echo '    rootless: false'")
    assert machine.run().stdout.startswith("podman\n")


def test_the_engine_can_be_chosen(machine):
    machine.add("docker")
    machine.add("podman")
    assert machine.run().stdout.startswith("docker\n")
    assert machine.run(CONTAINER_ENGINE="podman").stdout.startswith("podman\n")
    assert "Set it to docker or podman" in machine.run(CONTAINER_ENGINE="lxc").stderr


@pytest.mark.parametrize(
    ("answers", "message"),
    [
        ({"info": "false"}, "docker is not installed. podman does not answer"),
        ({"info": "echo '    rootless: true'"}, "podman is rootless: use sudo"),
        ({"container": ":"}, "podman exec -it pulumi-etcd bash"),
        ({"image": "false", "build": "echo denied; false"}, "denied\npodman could not build"),
    ],
)
def test_a_container_that_cannot_start_is_refused_with_the_fix(machine, answers, message):
    machine.add("podman", **answers)
    done = machine.run()
    assert (done.returncode, done.stdout) == (1, "")
    assert message in done.stderr
