"""The real engine with a state on a small disk, which fills at several moments."""

import json
import shutil
import subprocess
import sys

import pytest

from dev.driver.run import Run
from tests.scripts.conftest import ROOT
from tests.scripts.silent_machines import inventory
from tests.support.running import state_disk
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import free_port

pytestmark = pytest.mark.root

UP = "up", "--stack", "three", "--yes", "--skip-preview"
FAILED_SAVE = "this machine cannot save the state in"
# `use` stands for the step that gives etcd a generated password.
PROGRAM = """
import os, pulumi
from pulumi_command import local
from etcd_component.resources.engine.run import current as read_state

exec(os.environ.get("FIRST", ""))
read_state()
last = pulumi.Stash("padding", input=os.urandom(20000).hex())

def step(name, create="true", **inputs):
    global last
    if name == os.environ.get("MOMENT"):
        # The output makes the state outgrow the space that a newer copy may still free.
        create += f"; {os.environ['FILL']}; head -c 400000 /dev/urandom | base64"
    opts = pulumi.ResourceOptions(depends_on=[last])
    delete = f"[ ! -e fill-{name} ] || sh fill-{name}"
    last = local.Command(name, opts, create=create, delete=delete, logging="none", **inputs)

step("first")
password = pulumi.Stash("password", pulumi.ResourceOptions(depends_on=[last]), input="generated")
step("use", "cat >used", stdin=password.output)
for name in os.environ.get("MORE", "").split():
    step(name)
"""
CUT_OFF_AFTER_THE_PASSWORD = """
import contextlib, pathlib
from etcd_component.resources.engine import interceptor

@contextlib.contextmanager
def fail_another_save():
    yield
    state = pathlib.Path(os.environ["STATE"])
    if b"generated" in state.read_bytes():
        state.with_name("new").write_bytes(state.read_bytes()[:4096])
        state.with_name("new").replace(state)

interceptor.around_requests(fail_another_save)
"""


class Site:
    def __init__(self, project):
        self.project, self.disk = project, project.backend.directory
        self.state = self.disk / ".pulumi/stacks/etcd/three.json"
        self.history = self.disk / ".pulumi/history/etcd/three"
        self.fill = f"cat /dev/zero >{self.disk}/filler 2>&-; true"
        self.environment = project.backend.environment | {"PYTHONPATH": str(ROOT)}
        self.environment["FILL"] = self.fill
        (project.directory / "__main__.py").write_text(PROGRAM)

    def start(self, *words, **variables):
        program = ["pulumi", "--non-interactive"]
        if words[0] == "etcd-cluster":
            program, words = [sys.executable, "-m", "etcd_component"], words[1:]
        return Run([*program, *words], self.project.directory, self.environment | variables, "")

    def run(self, *words, succeeds=True, **variables):
        with self.start(*words, **variables) as run:
            outcome = run.wait(NEVER)
        assert (outcome.status == 0) is succeeds, outcome.text
        assert "Traceback" not in outcome.text, outcome.text
        return " ".join(outcome.text.split())

    def kill_after_failed_save(self, *words, **variables):
        """Pulumi would retry each of its remaining saves for half a minute."""
        with self.start(*words, **variables) as run:
            assert run.read_until(lambda text: f"{FAILED_SAVE} {self.disk}," in text), run.text
            run.kill()

    def recover(self, succeeds=True):
        return self.run("etcd-cluster", "recover", "three", succeeds=succeeds)

    def names(self):
        resources = self.project.state()["deployment"].get("resources", ())
        return {each["urn"].rpartition("::")[2] for each in resources}


@pytest.fixture
def site(project):
    disk = project.backend.directory
    with state_disk.mounted(disk, *(each for each in disk.rglob("*") if each.is_file())):
        yield Site(project)


@pytest.mark.parametrize(
    ("moment", "kept", "compression"),
    [
        ("use", "password", "NONE"),
        pytest.param("use", "password", "ZSTD", marks=pytest.mark.slow),
        pytest.param("use", "password", "GZIP", marks=pytest.mark.slow),
        pytest.param("first", "padding", "NONE", marks=pytest.mark.slow),
        pytest.param("last", "use", "NONE", marks=pytest.mark.slow),
    ],
)
def test_what_was_saved_comes_back_while_the_disk_is_full(site, moment, kept, compression):
    site.environment[f"PULUMI_DIY_BACKEND_{compression}"] = "true"
    site.kill_after_failed_save(*UP, MOMENT=moment, MORE="last")
    state_disk.fill(site.disk)

    said = site.run("etcd-cluster", "outputs", "three", succeeds=False)
    assert "`etcd-cluster recover three`" in said
    assert "unexpected" not in said

    assert "replaced by its newest whole copy" in site.recover()
    assert kept in site.names()
    assert [*site.history.glob("three-damaged.*")]

    state_disk.free(site.disk)
    site.run(*UP)
    site.run("stack", "rm", "three", "--force", "--yes", "--remove-backups")
    assert not [*site.history.iterdir()]


def test_a_password_that_is_not_in_the_copy_is_not_used(site):
    said = site.run(*UP, succeeds=False, FIRST=CUT_OFF_AFTER_THE_PASSWORD, STATE=str(site.state))
    assert FAILED_SAVE in said
    assert not (site.project.directory / "used").exists()


def test_the_lock_that_a_full_disk_leaves_is_removed(site):
    state_disk.fill(site.disk)
    site.run(*UP, succeeds=False)
    assert "unexpected end of JSON input" in site.run(*UP, succeeds=False)
    whole = site.state.read_bytes()

    said = site.run("etcd-cluster", "up", "--yes", "--skip-preview", "three", succeeds=False)

    assert "Removed an incomplete lock" in said
    assert f"too little room for the state in {site.disk}" in said
    assert site.state.read_bytes() == whole
    state_disk.free(site.disk)
    site.run(*UP)


def test_an_update_does_not_start_without_room_for_five_states(site):
    config = inventory(free_port()) | {"drift": "false"}
    (site.project.directory / "__main__.py").write_text(
        "import json, os, etcd_component as etcd\n"
        "config = etcd.load(json.loads(os.environ['SETTINGS']).get, os.environ)\n"
        "etcd.run_as_main(lambda: etcd.EtcdCluster('etcd', config.clusters[0]))\n"
    )
    site.environment["SETTINGS"] = json.dumps(config)
    state_disk.fill(site.disk, leave=1024 * 1024)
    said = site.run("preview", "--stack", "three", succeeds=False)
    assert f"too little room for the state in {site.disk}" in said
    assert "at least 2 MiB" in said

    state_disk.free(site.disk)
    site.run("preview", "--stack", "three")
    state_disk.use_up_inodes(site.disk)
    assert "too little room" in site.run("preview", "--stack", "three", succeeds=False)


@pytest.mark.slow
def test_a_running_update_keeps_its_damaged_state_and_goes_on_when_there_is_room(site):
    with site.start(*UP, MOMENT="use", MORE="last") as run:
        assert run.read_until(lambda text: FAILED_SAVE in text), run.text
        assert "Wait until that run has finished" in site.recover(succeeds=False)
        assert not [*site.history.glob("three-damaged.*")]
        state_disk.free(site.disk)
        run.wait(NEVER)
    assert "last" in site.names()


@pytest.mark.slow
def test_etcd_cluster_blames_the_disk_and_repairs_the_state_next_time(site):
    up = "etcd-cluster", "up", "--yes", "--skip-preview", "three"
    said = site.run(*up, succeeds=False, MOMENT="use")
    assert said.count("error:") == 1, said
    assert f"error: {FAILED_SAVE} {site.disk}," in said

    state_disk.free(site.disk)
    assert "replaced by its newest whole copy" in site.run(*up)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["up", "destroy"])
def test_deletions_are_in_the_copy(site, command):
    site.run(*UP, MORE="second third")
    copy = site.history / "three-last.json"
    # `third` is deleted before `second`, which fills the disk once the copy is up to date.
    script = f"until [ {copy} -ef {site.state} ]; do sleep 0.1; done; {site.fill}"
    (site.project.directory / "fill-second").write_text(script)
    if command == "up":
        site.kill_after_failed_save(*UP)
    else:
        destroy = "etcd-cluster", "destroy", "--yes", "--skip-preview", "--all", "three"
        assert FAILED_SAVE in site.run(*destroy, succeeds=False)
    site.recover()
    assert site.names() & {"second", "third"} == {"second"}


@pytest.mark.slow
@pytest.mark.parametrize("way", ["relative", "project", "login", "prefix", "inline"])
def test_the_program_finds_the_directory_of_its_engine(site, way, tmp_path):
    directory, url = site.project.directory, site.environment.pop("PULUMI_BACKEND_URL")
    shutil.rmtree(site.disk / ".pulumi")
    (directory / "Pulumi.three.yaml").unlink()
    copy = site.history / "three-last.json"
    if way == "relative":
        (directory / "below").mkdir()
        site.project.directory = directory / "below"
        site.environment["PULUMI_BACKEND_URL"] = "file://../../state?no_tmp_dir=true"
    elif way in {"project", "inline"}:
        with (directory / "Pulumi.yaml").open("a") as file:
            file.write(f"backend:\n  url: {url if way == 'project' else 'file:///absent'}\n")
    elif way == "login":
        site.environment["PULUMI_CREDENTIALS_PATH"] = str(tmp_path)
        site.run("login", url)
    else:
        site.environment["PULUMI_BACKEND_URL"] = f"{url}?prefix=team/"
        copy = site.disk / "team" / copy.relative_to(site.disk)
    if way == "inline":
        inline = (
            "import runpy, sys; from pulumi import automation as a\n"
            "options = a.LocalWorkspaceOptions('.', env_vars={'PULUMI_BACKEND_URL': sys.argv[1]})\n"
            "def program(): runpy.run_path('__main__.py')\n"
            "a.create_stack('three', 'etcd', program, opts=options).up()"
        )
        argv = [sys.executable, "-c", inline, url]
        subprocess.run(argv, cwd=directory, env=site.environment, check=True)
    else:
        site.run("stack", "init", "three")
        site.run(*UP)
    assert "::use" in copy.read_text()
