"""Steps on a local sshd, with the engine: after a switch each way it sees no change."""

import json
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from dev.driver.stack import Project
from tests import sshd

pytestmark = pytest.mark.root

PROGRAM = """\
import json, os, pulumi
from etcd_component.model import Login, Node, resource_types
from etcd_component.advice.terms import Terms
from etcd_component.model.login import Transport
from etcd_component.resources.engine import transport
from etcd_component.resources.steps.commands import Machine

given = json.loads(os.environ["GIVEN"])
folder, text = given.pop("folder"), given.pop("text")
login = Login(**given | {"transport": Transport(given["transport"])})
cluster = pulumi.ComponentResource(resource_types.CLUSTER, "etcd")
instance = pulumi.ComponentResource(
    resource_types.INSTANCE, "etcd-1", opts=pulumi.ResourceOptions(parent=cluster)
)
mark = transport.mark(cluster, "etcd", login.transport)
machine = Machine(Node(login.host, login), "", lost=False, terms=Terms.ARGUMENTS, mark=mark)

def after(*steps):
    return pulumi.ResourceOptions(parent=instance, depends_on=[*steps])

def step(name, opts):
    line = f"sh -c 'echo $0 $SSH_CLIENT >>{folder}/ran; echo {text} $$ [etcd-node test done]'"
    return machine.run(f"etcd-1-{name}", create=f"{line} {name}", delete=f"{line} gone", opts=opts)

first = [step(name, after()) for name in ("node", "config", "tls")]
machine.upload("etcd-1-archive", f"{folder}/archive", f"{folder}/uploads/archive", after(*first))
"""


def test_no_step_runs_for_a_switch_and_all_work_afterwards(tmp_path, request):
    project = Project.make(tmp_path, SimpleNamespace(site_file="/dev/null"))
    (project.program / "__main__.py").write_text(PROGRAM)
    stack = project.stack({})
    with (
        tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name,
        sshd.running(folder := Path(name), request) as server,
    ):
        (project.program / "key").touch(0o600)
        (project.program / "key").write_text(server.private_key)
        pin = " ".join(server.host_key.split()[:2])
        common = {"host": "127.0.0.1", "port": server.port, "user": "root", "host_key": pin}
        keys = {"builtin": {"private_key": server.private_key}, "openssh": {"key_file": "key"}}

        def declare(transport, text):
            (folder / "archive").write_text(text)
            given = common | keys[transport] | {"transport": transport, "is_personal": False}
            stack.environment["GIVEN"] = json.dumps(given | {"folder": name, "text": text})

        def update(transport, text):
            """The names of the steps that have run, and their connections."""
            declare(transport, text)
            (folder / "ran").write_text("")
            stack.pulumi("up", "--yes", "--skip-preview")
            assert (folder / "uploads" / "archive").read_text() == text
            lines = [line.partition(" ") for line in (folder / "ran").read_text().splitlines()]
            return {step for step, _, _ in lines}, {client for _, _, client in lines}

        def switch(transport, text):
            stack.action("switch-transport", "--to", transport, "--ssh-key", "key")
            declare(transport, text)
            stack.preview("--expect-no-changes")

        update("builtin", "first")
        switch("openssh", "first")
        steps, connections = update("openssh", "second")
        assert (steps, len(connections)) == ({"node", "config", "tls"}, 1)
        switch("builtin", "second")
        assert update("builtin", "third")[0] == steps
        switch("openssh", "third")
        stack.pulumi("destroy", "--yes", "--skip-preview")
        assert (folder / "ran").read_text().count("gone") == len(steps)

        declare("openssh", "fourth")
        assert "ControlPersist" not in stack.preview("--diff").text
        assert update("openssh", "fourth")[0] == steps
        assert '"format": "0.7"' in stack.pulumi("stack", "export").text
