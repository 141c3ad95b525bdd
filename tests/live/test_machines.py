"""The example in which one program makes the machines and the cluster."""

import re
import shutil
import sys

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import CHECKOUT, NO_CHECKPOINTS
from dev.lab import runlock
from dev.nodes.inspection import shell
from tests.live.machines_example import UP, example

__all__ = ["example"]

pytestmark = pytest.mark.slow


def test_a_cluster_follows_the_machines_of_its_program(example, nodes, etcdctl):
    servers = {name: {"seq": n + 1, "ip": nodes.address(n)} for n, name in enumerate("abc")}
    example.configure(servers)
    assert "etcd-3-member" in example.save_plan().text

    with example.started(*UP, *example.take_plan(), environment=NO_CHECKPOINTS) as run:
        with runlock.locked(nodes.naming):  # No machine boots meanwhile.
            assert run.read_until(lambda text: "waiting for etcd-1" in text), run.text
        created = run.wait()
    assert created.status == 0, created.text
    fingerprint = shell(nodes, 11, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key").split()[1]
    assert f"{fingerprint}; it is pinned" in created.text
    client = EtcdctlClient(example.client_environment(), etcdctl)
    cluster_id = client.assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")

    # An update of a machine hides its address from the preview, and for good if it fails.
    example.configure(servers | {"a": servers["a"] | {"size": "huge"}})
    resized = example.preview()
    assert resized.changed == {"update": 1}, resized.text
    assert "replace" not in resized.text
    assert "huge is sold out" in example.refused(*UP, "--continue-on-error")

    example.configure({name: each | {"image": "next"} for name, each in servers.items()})
    assert "Pulumi would replace the machine of etcd-1, " in example.refused("up", "--yes")

    # Deleted first, and the new one has the same address.
    servers["b"]["image"] = "next"
    example.configure(servers)
    text = example.refused("up", "--yes", "--continue-on-error")
    assert "Pulumi replaces the machine of etcd-2" in text
    assert re.search(r"has changed to (SHA256:[\w+/]+)", text)[1] != fingerprint
    servers["b"]["rejoin"] = int(re.search(r"reinstalled, set `rejoin=(\d+)", text)[1])
    example.configure(servers)
    assert f"first use of {nodes.address(1)}" in example.up().text
    assert client.assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3") == cluster_id

    assert "No drift" in example.status().text

    # Created first, with another address. The old one stays until its member has left.
    servers["c"] |= {"ip": nodes.address(3), "keeps_ip": False}
    example.configure(servers)
    assert "give the node a new `seq`" in example.refused(*UP)
    example.configure({"b": servers["b"], "c": servers["c"] | {"seq": 4}})
    example.save_plan()
    example.up()
    client = EtcdctlClient(example.client_environment(), etcdctl)
    assert client.assert_one_healthy_cluster("etcd-2", "etcd-4") == cluster_id
    assert [node.running for node in nodes.nodes()[:4]] == [False, True, False, True]

    # Uninstalling would fail on a machine that was deleted before.
    example.destroy()
    assert not any(node.running for node in nodes.nodes()[:4])


def test_a_machine_that_is_gone_is_replaced_after_a_refresh(example, nodes, etcdctl, tmp_path):
    program = example.project.program
    (program / "cloud.py").rename(program / "lab_cloud.py")
    shutil.copy(CHECKOUT / "tests" / "live" / "strict_cloud.py", program / "cloud.py")
    # The plugin for dynamic providers is part of the SDK; only Pulumi's releases have its launcher.
    launcher = tmp_path / "pulumi-resource-pulumi-python"
    launcher.write_text(f'#!/bin/sh\nexec {sys.executable} -u -m pulumi.dynamic "$@"\n')
    launcher.chmod(0o755)
    example.project.forked.clear()  # Forked runs have a PATH of their own.
    example.environment["PATH"] = f"{example.project.environment['PATH']}:{tmp_path}"
    example.environment["PULUMI_IGNORE_AMBIENT_PLUGINS"] = "false"
    servers = {name: {"seq": n + 1, "ip": nodes.address(n)} for n, name in enumerate("abc")}
    example.configure(servers)
    example.up()
    client = EtcdctlClient(example.client_environment(), etcdctl)
    cluster_id = client.assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")

    nodes.kill(10)
    (program / nodes.address(0)).unlink()
    servers["a"] |= {"image": "next", "rejoin": 1}
    example.configure(servers)
    failed = example.up(check=False)
    assert failed.status != 0
    assert "server not found" in failed.text, failed.text

    example.pulumi("refresh", "--yes", "--skip-preview")
    example.pulumi("up", "--yes")
    assert client.assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3") == cluster_id
