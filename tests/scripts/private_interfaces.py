"""A program that depends on Pulumi's private interfaces, and the checks that each SDK must pass."""

import json
import os
import subprocess
import sys

from pulumi.runtime.rpc import UNKNOWN

from dev.driver import vault
from tests.scripts.host import ROOT
from tests.scripts.silent_machines import inventory
from tests.support.servers.ports import free_port

UP = "up --yes --skip-preview"
PROGRAM = """
import os, pulumi
from pulumi_command import local
from etcd_component import EtcdCluster
from etcd_component.resources.components import cluster

ssh = {"private_key": os.environ["KEY"], "host_key_checking": False}
ssh["port"] = int(os.environ["PORT"])

def declare(name, address, opts=None, **more):
    nodes = [{"seq": 1, "address": address, "ssh_host": "127.0.0.1"}]
    return EtcdCluster(name, {"nodes": nodes, "ssh": ssh, "drift": False, **more}, opts)

exec(os.environ["THEN"])
"""
# No machine answers here, so two local steps stand for those of the second cluster.
FAILED_SOURCE = """
async def register(self, name, arguments):
    await arguments.resolve()
    first = local.Command("first", create="until [ -e failed ]; do sleep 0.1; done; sleep 1")
    self.register_outputs({})
    steps = [local.Command("last", pulumi.ResourceOptions(depends_on=[first]), create="touch done")]
    return type("Resources", (), {"safe_to_delete": steps})

cluster.EtcdCluster._register_when_resolved = register
cluster.EtcdCluster._output = lambda self, _: self.finished.output
one = declare("one", local.Command("machine", create="touch failed; false").stdout)
declare("two", "127.0.0.11")
declare("three", "127.0.0.12", root_password=one.root_password)
pulumi.export("kept", one.endpoints)
"""

# The first cluster has one slow step and one after it. Its review is left out.
REFUSAL_BESIDE_STEPS = """
import asyncio
from etcd_component import Monitor, MonitorArgs
from etcd_component.resources.components import monitor

async def refuse(*_):
    while not os.path.exists("begun"):
        await asyncio.sleep(0.05)
    open("refused", "w").close()
    raise pulumi.RunError("it is refused")

async def register(self, name, arguments):
    await (arguments.resolve() if name == "one" else refuse())
    wait = "touch begun; until [ -e refused ]; do sleep 0.1; done; sleep 1"
    first = local.Command("first", create=wait)
    steps = [local.Command("last", pulumi.ResourceOptions(depends_on=[first]), create="touch done")]
    self._run.under_way.append(self.finished)
    return type("Resources", (), {"safe_to_delete": steps})

cluster.EtcdCluster._register_when_resolved = register
cluster.EtcdCluster._output = lambda self, _: self.finished.output
monitor._children_of = refuse
one = declare("one", "127.0.0.10")
if os.environ["REFUSED"] == "monitor":
    Monitor("monitor", MonitorArgs({"host": "127.0.0.11"}, [one]))
else:
    declare("two", "127.0.0.11")
"""


class Project:
    def __init__(self, directory, sdk):
        self.directory, port = directory, free_port()
        (directory / "Pulumi.yaml").write_text("name: own\nruntime: python\n")
        (directory / "__main__.py").write_text(PROGRAM)
        self.environment = os.environ | {
            "PULUMI_BACKEND_URL": f"file://{directory}",
            **vault.environment(),
            "PULUMI_PYTHON_CMD": sys.executable,
            "PULUMI_STACK": "test",
            "PYTHONPATH": f"{sdk}:{ROOT}",
            "KEY": inventory(port)["sshPrivateKey"],
            "PORT": str(port),
        }
        self.pulumi(f"stack init test --secrets-provider {vault.PROVIDER}")

    def pulumi(self, line, *, succeeds=True, **variables):
        done = subprocess.run(
            ["pulumi", "--non-interactive", *line.split()],
            cwd=self.directory,
            env=self.environment | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        text = done.stdout + done.stderr
        assert (done.returncode == 0) is succeeds, text
        assert "Traceback" not in text, text
        return text

    def resources(self):
        state = json.loads((self.directory / ".pulumi/stacks/own/test.json").read_text())
        resources = state["checkpoint"]["latest"]["resources"]
        return {each["urn"].rpartition("::")[2]: each for each in resources}


def assert_a_protected_preview_leaves_secrets_open(project):
    then = "declare('etcd', '127.0.0.10', pulumi.ResourceOptions(protect=True))"
    text = project.pulumi("preview --save-plan plan.json --show-secrets", THEN=then)
    assert "Cluster etcd: a new cluster" in text
    assert "`safeguard` is on" in text
    plans = json.loads((project.directory / "plan.json").read_text())["resourcePlans"]
    (tls,) = (plan for urn, plan in plans.items() if urn.endswith("::etcd-1-tls"))
    assert tls["goal"]["inputDiff"]["adds"]["stdin"] == UNKNOWN


def assert_a_failed_source_harms_nothing_else(project):
    project.pulumi(UP, THEN="pulumi.export('kept', pulumi.Stash('former', input=1).output)")

    text = project.pulumi(f"{UP} --continue-on-error", succeeds=False, THEN=FAILED_SOURCE)

    assert "this component was not changed" in text
    assert (project.directory / "done").exists(), text
    resources = project.resources()
    assert {"former", "two-ready"} <= resources.keys()
    assert not {"one-ready", "three-ready"} & resources.keys()
    assert resources["own-test"]["outputs"] == {"kept": 1}


def assert_a_refusal_lets_running_steps_finish(project, refused):
    text = project.pulumi(UP, succeeds=False, THEN=REFUSAL_BESIDE_STEPS, REFUSED=refused)

    assert "it is refused" in text
    assert "one-ready" in project.resources(), text
