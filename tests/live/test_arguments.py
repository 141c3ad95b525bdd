"""A program of two constructor calls has every refusal, summary and drift check."""

import json

import pytest

from dev import elections
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

PROGRAM = """
import json, os, pulumi
from etcd_component import EtcdCluster
from etcd_component.resources.components.cluster import by_cluster

clusters = {
    name: EtcdCluster(name, {"options": {"bcrypt-cost": 4}, "safeguard": True, **args})
    for name, args in json.loads(os.environ["CLUSTERS"]).items()
}
for name, value in by_cluster({name: each.outputs for name, each in clusters.items()}).items():
    pulumi.export(name, value)
"""


@pytest.fixture
def main(project):
    file = project.program / "__main__.py"
    text = file.read_text()
    yield file
    file.write_text(text)


def failure(outcome):
    assert outcome.status != 0, outcome.text
    assert "Traceback" not in outcome.text, outcome.text
    return outcome.text


def test_stack_of_an_inventory_is_continued_by_two_calls(nodes, project, main):
    def on(node, **more):
        members = [{"seq": 1, "address": nodes.address(node)}]
        return {"nodes": members, "election_timeout": elections.timeout(), "backup": False, **more}

    def declare(**clusters):
        stack.environment["CLUSTERS"] = json.dumps(clusters)

    stack = project.stack(inventory(nodes, 1, etcd_safeguard=True))
    stack.up()
    outputs = stack.state().outputs
    main.write_text(PROGRAM)
    declare(etcd=on(0))
    assert stack.up().changed == {}
    assert stack.state().outputs | {"runbook_url": outputs["runbook_url"]} == outputs

    shell(nodes, FIRST + 1, "mkdir -p /data/two && touch /data/two/foreign")
    declare(etcd=on(0), two=on(1, data="/data/two"))
    refusal = " ".join(failure(stack.up(check=False)).split())
    assert "/data/two" in refusal
    assert "or set `data` to another directory" in refusal, refusal
    shell(nodes, FIRST + 1, "rm /data/two/foreign")
    assert "two-1 formed a new cluster" in stack.up().text
    # A node remembers the terms of its claim.
    typed = shell(nodes, FIRST + 1, "etcd-node backup --cluster two 2>&1", check=False)
    assert "set `backup` in the program" in typed, typed

    shell(nodes, FIRST, "echo 'log-level: debug' >>/etc/etcd/etcd/etcd.yaml")
    text = stack.patient.preview().text
    assert text.count("has drifted") == text.count("Cluster two: No changes") == 1, text
    assert "destroyed" not in text
    status = stack.status().text
    assert "`repair=1` on the node with `seq=1`" in status, status

    declare(etcd=on(0))
    assert "protected by `safeguard`" in failure(stack.preview(check=False))
    declare(etcd=on(0), renamed=on(1))
    assert failure(stack.up(check=False)).count("a cluster cannot be renamed") == 1
