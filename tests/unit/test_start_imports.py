"""What the common runs do not import. `cli/test_startup.py` has the same for `etcd-cluster`."""

import subprocess
import sys

import pytest

from etcd_component.agent.system import importer
from etcd_component.remote_agent import agent_file
from tests.unit.helpers.source_code import PACKAGE

AGENT = f"""
import runpy, sys
runpy.run_path({importer.__file__!r})["install"](sys.argv[1])
from etcd_component.agent import commands
from etcd_component.agent.runtime.claim_file import authorize
from etcd_component.agent.runtime.node_state import read
from etcd_component.agent.runtime.required_disks import require

commands.COMMANDS[sys.argv[2]].load()
# The importer gives a module this type once it has run it.
print(*(name for name, module in [*sys.modules.items()] if type(module) is type(sys)))
"""
PROGRAM = """
import runpy, sys
import pulumi
from etcd_component.testing import EtcdMocks

hosts = '{"hosts": {"127.0.0.1": {"etcd_seq": 1}}, "vars": {"etcd_cluster": "etcd"}}'
pulumi.runtime.get_config = {"etcd:inventory": '{"etcd": %s}' % hosts}.get
EtcdMocks().run(lambda: runpy.run_path("__main__.py") and None)
print(*sys.modules)
"""


def among(modules, *packages):
    prefixes = tuple(f"etcd_component.{each}." for each in packages)
    return [each for each in modules if f"{each}.".startswith(prefixes)]


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    path = tmp_path_factory.mktemp("agent") / "etcd-node"
    path.write_bytes(agent_file.agent())
    return path


@pytest.mark.parametrize("command", ["binary", "tls", "config", "access", "declare", "stamp"])
def test_a_step_of_a_create_starts_without_the_modules_of_other_work(archive, command):
    argv = [sys.executable, "-IS", "-c", AGENT, archive, command]
    modules = subprocess.check_output(argv, text=True).split()
    assert among(modules, "agent.runtime.frame")
    assert not among(
        modules,
        "agent.decide.peer_reports",
        "shared.adoption.adoption_record",
        "shared.adoption.found",
        "shared.backups.backup",
        "shared.diagnosis.causes",
        "shared.machine.missing_disk",
        "shared.members.divergence",
        "shared.patroni.scope",
    )


def test_a_plain_cluster_needs_no_status_adoption_restore_or_monitor():
    argv = [sys.executable, "-c", PROGRAM]
    modules = subprocess.check_output(argv, cwd=PACKAGE.parent, text=True).split()
    assert among(modules, "resources.steps.cluster_resources")
    assert not among(
        modules,
        "observe.drift",
        "observe.existing_etcd.adoption",
        "observe.restore.restore_source",
        "resources.components.monitor",
        "status.findings",
        "status.results",
        "status.triage",
    )
