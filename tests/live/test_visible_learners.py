"""A learner that Patroni can pick is reported and stops an update, and the advice ends that."""

import re

import pytest

from dev.clients.scopes import live_scopes
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.runs import words
from tests.live.status import read_status

pytestmark = pytest.mark.slow

CAN_PICK = "Patroni can pick the learner"
PATRONI = {"pg": {"kind": "patroni", "prefix": "/service/pg-0/"}}
START_BY_HAND = r"""
sed -e 's/:2379/:12379/g; s/:2380/:12380/g; s/^name: .*/name: by-hand/' \
    -e 's|^data-dir: .*|data-dir: /run/by-hand|; /^initial-cluster/d' \
    /etc/etcd/etcd/etcd.yaml >/run/by-hand.yaml
printf 'initial-cluster-state: existing\ninitial-cluster: {peers}\n' >>/run/by-hand.yaml
systemd-run -q --unit by-hand -p Type=notify \
    /opt/etcd/clusters/etcd/bin/etcd --config-file /run/by-hand.yaml
"""


def notes(stack):
    findings = read_status(stack.patient).cluster["postgres"]["findings"]
    return [each["message"] for each in findings if each["note"] and CAN_PICK in each["message"]]


def add_learner_by_hand(nodes, client):
    """Start a second etcd on the first node, with the certificate of that node."""
    peer_url = f"https://{nodes.address(0)}:12380"
    added = client.add_learner("by-hand", peer_url)
    (peers,) = re.findall('ETCD_INITIAL_CLUSTER="(.*)"', added)
    shell(nodes, FIRST, START_BY_HAND.format(peers=peers))


def test_a_learner_that_was_added_by_hand_is_reported_until_it_is_removed(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    client = connect(stack)
    with live_scopes(client.access(), 1):
        stack.edit(etcd_clients=PATRONI)
        stack.up()
        add_learner_by_hand(nodes, client)
        (note,) = notes(stack)
        print(note)
        assert CAN_PICK not in words(stack.patient.preview())

        stack.edit(etcd_snapshot_count=20000)
        assert f"while {CAN_PICK} by-hand" in words(stack.patient.preview(check=False))

        # Only the nodes reach the learner from here on.
        rule = f"to {nodes.naming.gateway} ipproto 6 sport 12379 blackhole"
        shell(nodes, FIRST, f"ip rule add {rule}")
        assert notes(stack) == [note]
        update = stack.up(check=False)
        assert update.status
        assert f"stops etcd-1, etcd-2 and etcd-3 while {CAN_PICK} by-hand" in words(update)
        shell(nodes, FIRST, f"ip rule del {rule}")

        shell(nodes, FIRST, "kill -STOP $(systemctl show --value -p MainPID by-hand)")
        assert notes(stack) == []
        shell(nodes, FIRST, "kill -CONT $(systemctl show --value -p MainPID by-hand)")

        (command,) = re.findall("`etcdctl (.*?)`", note)
        assert command in words(update)
        client(*command.split())
        assert notes(stack) == []
        assert CAN_PICK not in words(stack.up())
