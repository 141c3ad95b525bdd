"""Two clusters of one program, with the lowest and the newest SDK."""

import sys

import pytest

from dev.nodes.inspection import FIRST, process, traces
from tests.support.packages import sdks

pytestmark = pytest.mark.slow

PROGRAM = """
import os, pulumi
from pulumi_command import local
from etcd_component import EtcdCluster

for name, address in zip(("one", "two"), os.environ["ADDRESSES"].split()):
    script = os.environ.get(name.upper(), "true")
    machine = local.Command(f"{name}-machine", create=f"{script} && echo {address}")
    cluster = EtcdCluster(name, {
        "nodes": [{"seq": 1, "address": machine.stdout}],
        "options": {"bcrypt-cost": 4},
        "snapshot_count": int(os.environ["COUNT"]),
        "rm_pkg": True,
        "backup": False,
    })
    pulumi.export(name, cluster.endpoints)
"""


@pytest.fixture(params=sdks.OPTIONS)
def stack(request, nodes, project, tmp_path_factory):
    file = project.program / "__main__.py"
    text = file.read_text()
    file.write_text(PROGRAM)
    stack = project.stack({})
    stack.environment |= {
        # The fork server has imported the locked SDK.
        "PULUMI_PYTHON_CMD": sys.executable,
        "PYTHONPATH": sdks.python_path(request.param, tmp_path_factory.getbasetemp()),
        "ADDRESSES": f"{nodes.address(0)} {nodes.address(1)}",
        "COUNT": "10000",
    }
    yield stack
    file.write_text(text)


def processes(nodes):
    return process(nodes, FIRST, "etcd-one"), process(nodes, FIRST + 1, "etcd-two")


def test_a_plan_is_kept_and_a_failed_machine_stops_only_its_cluster(stack, nodes):
    stack.save_plan()
    stack.up()
    before, outputs = processes(nodes), stack.state().outputs

    stack.environment |= {"ONE": "false", "COUNT": "20000"}
    failed = stack.pulumi("up", "--yes", "--skip-preview", "--continue-on-error", check=False)

    assert failed.status != 0, failed.text
    assert "Done in cluster two: two-1 restarted" in failed.text, failed.text
    assert "this component was not changed" in failed.text, failed.text
    assert "Traceback" not in failed.text, failed.text
    assert "deleted" not in failed.changed, failed.text
    after = processes(nodes)
    assert (after[0] == before[0], after[1] == before[1]) == (True, False)
    assert stack.state().outputs == outputs

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []
