"""The commands of the pages on large stacks, teams and the state work, with a small program."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from etcd_component.cli import arguments
from tests.live.readme import missing_output, script, steps
from tests.scripts.conftest import ROOT, put_program

pytestmark = pytest.mark.slow

PAGE = "".join((ROOT / f"docs/plan/{name}.md").read_text() for name in ("sizing", "state"))
PAGE = PAGE.replace("/my-etcd/", "/etcd/")
WORKFLOW = ROOT / "examples/etcd-workflow.yml"
PROGRAM = """\
import pulumi
config = pulumi.Config()
pulumi.export("version", config.require("version"))
pulumi.Stash("release", input=config.require("version"))
pulumi.export("password", config.require_secret("password"))
"""


class Person:
    """A user with a home directory, a checkout and a stack `prod`."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.checkout = home / "checkout"
        lines = 'eval "$(make -s env STACK=prod)" && env -0'
        environment = {
            **{name: text for name, text in os.environ.items() if not name.startswith("PULUMI")},
            "HOME": str(home),
            "PULUMI_ETCD_CACHE": os.environ.get("PULUMI_ETCD_CACHE")
            or str(Path.home() / ".cache/pulumi-etcd"),
            "UV_CACHE_DIR": str(Path.home() / ".cache/uv"),
        }
        shown = subprocess.run(
            ["sh", "-euc", lines],
            cwd=self.checkout,
            env=environment,
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        self.environment = dict(line.split("=", 1) for line in shown.split("\0") if "=" in line) | {
            "PULUMI_CONFIG_PASSPHRASE": "correct horse battery staple",
            "PULUMI_SKIP_CONFIRMATIONS": "true",
        }
        # As `etcd-cluster init` records it.
        project = self.checkout / "Pulumi.yaml"
        settings = project.read_text().partition("\nbackend:")[0]
        project.write_text(f'{settings}\nbackend:\n  url: "file://{home}/etcd-state"\n')

    @classmethod
    def make(cls, home: Path) -> Person:
        """A user who has updated the stack once."""
        checkout = home / "checkout"
        checkout.mkdir()
        put_program(checkout, PROGRAM, "stackConfigDir: stacks\n")
        for name in ("scripts", "dev", "Makefile"):
            (checkout / name).symlink_to(ROOT / name)
        (checkout / "stacks").mkdir()
        (home / "etcd-state").mkdir(mode=0o700)
        person = cls(home)
        person.shell("pulumi stack init prod\npulumi config set --secret password only-for-a-test")
        person.up("1")
        return person

    def shell(self, lines: str, **environment: str) -> str:
        """Run these commands in a shell that is set up for Pulumi; return the output."""
        done = subprocess.run(
            ["bash", "-euc", lines],
            cwd=self.checkout,
            env=self.environment | environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=200,
        )
        assert done.returncode == 0, done.stdout
        return done.stdout

    def up(self, version: str) -> None:
        self.shell(f"pulumi config set --stack prod version {version}")
        self.shell("pulumi up --stack prod --yes --skip-preview")


@pytest.fixture(scope="module")
def first(tmp_path_factory: pytest.TempPathFactory) -> Person:
    if shutil.which("pulumi") is None:
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')
    return Person.make(tmp_path_factory.mktemp("first"))


@pytest.fixture
def person(first: Person, tmp_path: Path) -> Person:
    """A copy for each test, which may change it."""
    shutil.copytree(first.home, tmp_path / "home", symlinks=True)
    return Person(tmp_path / "home")


def test_every_command_of_the_page_works(person: Person) -> None:
    before, after = map(steps, PAGE.split("## Locks"))
    assert len(before + after) > 14, "the page has too few marked blocks"
    output = person.shell(script(before))
    assert missing_output(before, output) == []
    lock = person.home / "etcd-state/.pulumi/locks/organization/etcd/prod/lock.json"
    lock.parent.mkdir(parents=True, exist_ok=True)
    lock.write_text(json.dumps({"pid": 1, "username": "ada", "hostname": "laptop"}))

    output = person.shell(script(after))

    assert missing_output(after, output) == []
    assert not lock.exists()
    # The state has moved with its secrets, and the project finds it in a new shell.
    shown = person.shell("pulumi stack output --json --show-secrets")
    assert json.loads(shown[shown.index("{") :]) == {"version": "1", "password": "only-for-a-test"}
    old = {"PULUMI_BACKEND_URL": f"file://{person.home}/etcd-state"}
    assert "prod" not in person.shell("pulumi stack ls", **old)
    assert (person.checkout / "stacks/Pulumi.prod.yaml").exists()


def test_an_earlier_state_can_be_restored(person: Person) -> None:
    # The history then has compressed checkpoints after the plain one.
    person.environment["PULUMI_DIY_BACKEND_ZSTD"] = "true"
    person.up("2")
    person.up("3")
    back = PAGE[PAGE.index("## Back to an earlier state") : PAGE.index("## Change the")]
    # The page takes the newest state of the history, this test the one before it.
    typed = script(steps(back)).replace("tail -n 1", "tail -n 2 | head -n 1")
    shown = person.shell(f"{typed}\npulumi stack output --stack prod version")
    assert shown.splitlines()[-1] == "2"


def test_the_pipeline_previews_and_updates(person: Person) -> None:
    content = yaml.safe_load(WORKFLOW.read_text())
    jobs = content["jobs"]
    file = person.home / "etcd.passphrase"
    file.write_text(person.environment.pop("PULUMI_CONFIG_PASSPHRASE"))
    assert set(content["env"]) == {"PULUMI_CONFIG_PASSPHRASE_FILE"}
    person.environment["PULUMI_CONFIG_PASSPHRASE_FILE"] = str(file)
    for name, shown in (("preview", "~ input"), ("up", "[diff: ~input]")):
        assert "env" not in jobs[name]
        person.shell("pulumi config set --stack prod version 3")
        # The earlier steps fetch the project and its packages, which this one has.
        typed = jobs[name]["steps"][-1]["run"]
        assert shown in person.shell(typed)
    status, unchanged = (step["run"] for step in jobs["daily"]["steps"][-2:])
    assert arguments.parse(status.split()[1:])["fail_on_clients"]
    person.shell(unchanged)
    person.shell(f"pulumi config set --stack prod version 4 && ! {unchanged}")


def test_an_update_of_a_locked_stack_reports_the_lock_owner(person: Person) -> None:
    lock = person.home / "etcd-state/.pulumi/locks/organization/etcd/prod/lock.json"
    lock.parent.mkdir(parents=True, exist_ok=True)
    lock.write_text(json.dumps({"pid": 1, "username": "ada", "hostname": "laptop"}))
    output = person.shell("! pulumi up --yes --skip-preview --stack prod 2>&1")
    assert "the stack is currently locked by" in output
    assert "ada@laptop" in output
