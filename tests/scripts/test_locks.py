"""The real engine: a lock is removed only with proof that its engine has ended."""

import json
import os
import signal
import sys
import uuid
from pathlib import Path

import pytest

from dev.driver.run import Run
from dev.waiting import eventually
from tests.scripts.conftest import ROOT
from tests.support.running.waiting import NEVER

PLAIN = "pulumi", "--non-interactive", "up", "--stack", "three", "--yes", "--skip-preview"
COMMAND = sys.executable, "-m", "etcd_component"
OURS = *COMMAND, "up", "--yes", "--skip-preview", "three"
RECOVER = *COMMAND, "recover", "three"
BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
CANCEL = "pulumi cancel --stack three"
PROGRAM = """
import os, pathlib, time
if not os.environ.get("EARLY"):
    from etcd_component.resources.engine import run
    run.current()
pathlib.Path("waiting").touch()
while not pathlib.Path("go").exists():
    time.sleep(0.05)
"""


class Site:
    def __init__(self, project):
        self.project, self.directory = project, project.directory
        self.locks = project.backend.directory / ".pulumi/locks/organization/etcd/three"
        (self.directory / "__main__.py").write_text(PROGRAM)

    def start(self, *words, **variables):
        environment = self.project.backend.environment | variables
        environment["PYTHONPATH"] += f":{ROOT}"
        return Run([*words], self.directory, environment, "")

    def run(self, *words):
        with self.start(*words) as run:
            return run.wait(NEVER)

    def wait_for_program(self):
        eventually("the program starts", (self.directory / "waiting").exists)

    def kill(self, *words, **variables):
        with self.start(*words, **variables):
            self.wait_for_program()
        self.release()
        assert self.is_locked()

    def release(self):
        (self.directory / "go").touch()

    def is_locked(self):
        return any(self.locks.glob("*.json"))

    def date_records_before_the_boot(self):
        boot = BOOT_ID.read_text().strip()
        records = [each for each in self.locks.iterdir() if boot in each.read_text()]
        assert records
        for each in records:
            each.write_text(each.read_text().replace(boot, str(uuid.uuid4())))

    def with_new(self, *files):
        """Return the prefix of a command that sees new IDs in these files."""
        script = ""
        for number, file in enumerate(files):
            (self.directory / f"id{number}").write_text(uuid.uuid4().hex)
            script += f"mount --bind id{number} {file}; "
        return "unshare", "--mount", "sh", "-ec", f'{script}exec "$@"', "sh"


@pytest.fixture
def site(project):
    return Site(project)


@pytest.mark.root
def test_a_running_update_in_another_pid_namespace_keeps_its_lock(site):
    namespace = "unshare", "--pid", "--fork", "--mount-proc"
    with site.start(*namespace, *OURS) as first:
        site.wait_for_program()
        for prefix in (), namespace:
            second = site.run(*prefix, *RECOVER)
            assert second.status == 1, second.text
            assert CANCEL in second.text
            assert site.is_locked()
        site.release()
        assert first.wait(NEVER).status == 0, first.text
    assert not [*site.locks.iterdir()]


def test_one_command_is_enough_after_a_killed_plain_update(site):
    with site.start(*PLAIN) as run:
        site.wait_for_program()
        assert f"kill -INT {run.pid}" in site.run(*RECOVER).text
        assert "locked by 1 lock(s)" in site.run(*PLAIN).text
    site.release()
    done = site.run(*OURS)
    assert done.status == 0, done.text
    assert "removed its lock" in done.text


def test_one_command_is_enough_after_our_update_was_killed_as_it_took_the_lock(site):
    with site.start(*OURS, EARLY="1"):
        eventually("the lock", site.is_locked, pause=0.001)
    site.release()
    done = site.run(*OURS)
    assert done.status == 0, done.text


@pytest.mark.root
@pytest.mark.parametrize("update", [PLAIN, OURS], ids=["plain", "ours"])
def test_another_boot_is_proof_only_on_the_same_machine(site, update):
    site.kill(*update)
    # A file over the boot ID is the sign of a container, whose twin may still run.
    assert CANCEL in site.run(*site.with_new(BOOT_ID), *RECOVER).text
    site.date_records_before_the_boot()
    assert CANCEL in site.run(*site.with_new("/etc/machine-id"), *RECOVER).text
    assert "removed its lock" in site.run(*RECOVER).text
    assert not [*site.locks.iterdir()]


def test_a_plain_update_that_was_killed_in_its_preview_has_a_record(site):
    site.kill(*PLAIN[:-1])
    assert "removed its lock" in site.run(*RECOVER).text


def test_a_recovery_that_was_killed_while_it_wrote_the_state_has_a_record(site):
    site.release()
    assert site.run(*PLAIN).status == 0
    site.project.add_pending_creation(
        "urn:pulumi:three::etcd::etcd-component:index:Cluster$command:remote:Command::step"
    )
    with site.start(*RECOVER) as run:
        eventually("the lock", lambda: site.is_locked() or run.text, pause=0.0001)
        os.killpg(run.pid, signal.SIGKILL)
    done = site.run(*RECOVER)
    assert done.status == 0, done.text


def test_a_lock_without_a_record_needs_the_advised_command(site):
    site.kill(*PLAIN, EARLY="1")
    assert CANCEL in site.run(*RECOVER).text
    site.project.pulumi(*CANCEL.split()[1:], "--yes")
    assert site.run(*RECOVER).status == 0


def test_pulumi_does_not_see_the_record_that_a_plain_update_leaves(site):
    site.release()
    for _ in range(2):
        assert site.run(*PLAIN).status == 0
    assert len([*site.locks.iterdir()]) == 1
    (stack,) = json.loads(site.project.pulumi("stack", "ls", "--json").stdout)
    assert stack["name"] == "three"
    assert not stack.get("updateInProgress")
    site.project.pulumi("stack", "rm", "three", "--force", "--yes")
