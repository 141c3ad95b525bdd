"""An inline program whose workspace is another directory than that of its process."""

import subprocess
import sys

from tests.scripts.host import ROOT
from tests.scripts.silent_machines import inventory
from tests.support.servers.ports import free_port

PROGRAM = """
import sys
sys.path.insert(0, sys.argv[1])
from pulumi import automation
from etcd_component import EtcdCluster

ssh = {"private_key": sys.stdin.read(), "host_key_checking": False, "port": int(sys.argv[3])}
args = {"nodes": [{"seq": 1, "address": "127.0.0.10", "ssh_host": "127.0.0.1"}], "ssh": ssh}
variables = {"PULUMI_BACKEND_URL": f"file://{sys.argv[2]}", "PULUMI_CONFIG_PASSPHRASE": "a test"}
stack = automation.create_stack(
    "test",
    project_name="inline",
    program=lambda: EtcdCluster("etcd", args | {"drift": False}) and None,
    opts=automation.LocalWorkspaceOptions(work_dir=sys.argv[2], env_vars=variables),
)
print(stack.preview().stdout)
"""
MIXED = """
import sys
from contextvars import Context
sys.path.insert(0, sys.argv[1])
from pulumi import automation
from etcd_component.resources.engine import run
from etcd_component.testing import EtcdMocks

def program():
    capabilities = run.current().capabilities
    print(capabilities.has_machines, capabilities.changes_machines)

variables = {"PULUMI_BACKEND_URL": f"file://{sys.argv[2]}", "PULUMI_CONFIG_PASSPHRASE": "a test"}
options = automation.LocalWorkspaceOptions(env_vars=variables)
stack = automation.create_stack("test", "inline", program, opts=options)
for operation in stack.preview, stack.up:
    Context().run(EtcdMocks().run, program)
    operation()
"""


def test_engine_finds_the_agent(tmp_path):
    workspace, port = tmp_path / "workspace", free_port()
    workspace.mkdir()
    (workspace / "Pulumi.yaml").write_text("name: inline\nruntime: python\n")
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, ROOT, workspace, str(port)],
        cwd=tmp_path,
        input=inventory(port)["sshPrivateKey"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert "etcd-1-agent create" in done.stdout


def test_each_run_of_a_process_knows_what_it_can_use(tmp_path):
    """Mocks before and between the runs must not turn off the guards of an update."""
    printed = subprocess.check_output([sys.executable, "-c", MIXED, ROOT, tmp_path], text=True)
    assert printed.splitlines() == ["False False", "True False", "False False", "True True"]
