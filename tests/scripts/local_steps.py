"""A small program whose steps run on a local sshd."""

import json
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from dev.driver.stack import Project
from tests.support.servers import sshd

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
record = transport.record_format(cluster, "etcd", login.transport)
node = Node(login.host, login)
machine = Machine(node, "", lost=False, terms=Terms.ARGUMENTS, format_record=record)

def after(*steps):
    return pulumi.ResourceOptions(parent=instance, depends_on=[*steps])

def step(name, opts):
    line = f"sh -c 'echo $0 $SSH_CLIENT >>{folder}/ran; echo {text} $$ [etcd-node test done]'"
    return machine.run(f"etcd-1-{name}", create=f"{line} {name}", delete=f"{line} gone", opts=opts)

first = [step(name, after()) for name in ("node", "config", "tls")]
machine.upload("etcd-1-archive", f"{folder}/archive", f"{folder}/uploads/archive", after(*first))
"""


@pytest.fixture
def on_sshd(tmp_path, request):
    """Return a function that makes a stack whose steps print `text`, and the server's folder."""
    with (
        tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name,
        sshd.running(folder := Path(name), request) as server,
    ):
        (folder / "archive").touch()
        (key := folder / "own").touch(0o600)
        key.write_text(server.private_key)
        login = {"host": "127.0.0.1", "port": server.port, "user": "root"}
        login |= {"host_key": " ".join(server.host_key.split()[:2])}
        keys = {"builtin": {"private_key": server.private_key}, "openssh": {"key_file": str(key)}}

        def make(text, transport="openssh"):
            project = Project.make(tmp_path / "project", SimpleNamespace(site_file="/dev/null"))
            (project.program / "__main__.py").write_text(PROGRAM)
            stack = project.stack({})
            given = login | {"is_personal": False, "folder": name, "text": text}
            stack.environment["GIVEN"] = json.dumps(
                given | keys[transport] | {"transport": transport}
            )
            return stack

        yield make, folder
