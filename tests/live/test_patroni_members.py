"""A real Patroni keeps its primary when the only member that it knows is taken away."""

import os
import re
import signal

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.scopes import live_scopes
from dev.nodes.inspection import FIRST, processes
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.patroni_operator import UNTOUCHED
from tests.live.patroni_pair import CLIENTS, install_client_files, pair, same_primary
from tests.live.runbooks import in_project
from tests.live.runs import words
from tests.live.space import fill

__all__ = ["pair"]

pytestmark = pytest.mark.slow

WAITS = r"the removal of etcd-1 waits (\d+) s, because Patroni in scope main may not know"


def declare(stack, nodes, *numbers, **of_first):
    config = stack.config
    hosts = {nodes.address(seq - 1): {"etcd_seq": seq} for seq in numbers}
    hosts[nodes.address(numbers[0] - 1)] |= of_first
    config["inventory"]["etcd"]["hosts"] = hosts
    stack.write(config)


def interrupt_the_wait(stack, subject, *options):
    """Press Ctrl-C once the update waits."""
    with stack.started("up", "--yes", "--skip-preview", *options) as run:
        assert run.read_until(lambda text: f"before {subject}, until Patroni" in text), run.text
        os.killpg(run.pid, signal.SIGINT)
        outcome = run.wait()
    assert outcome.status
    assert "Traceback" not in outcome.text


def test_the_first_member_is_removed_right_after_a_growth(pair, nodes, project, tmp_path):
    stack = project.running(inventory(nodes, 1, etcd_clients=CLIENTS))
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start(**SHORT_TIMES)
    pair.wait_for_vip_on(pair.leader)

    with same_primary(pair):
        declare(stack, nodes, 1, 2, 3)
        assert "Patroni may not know etcd-2 and etcd-3" in words(stack.up())
        # vip-manager and patronictl need these files. A running Patroni ignores their hosts.
        install_client_files(stack, pair, "pg-main", tmp_path)
        before = processes(nodes, 3)

        declare(stack, nodes, 2, 3)
        (announced,) = {*re.findall(WAITS, words(stack.preview()))}
        interrupt_the_wait(stack, "the removal of etcd-1")
        assert processes(nodes, 3) == before
        stack.save_plan()
        done = words(stack.up(seconds=600))
        assert int(re.findall(WAITS, done)[0]) < int(announced)
        assert UNTOUCHED in done


def test_the_first_member_is_defragmented_right_after_a_growth(
    pair, nodes, project, connect, tmp_path
):
    # With a client for Kubernetes, each voter restarts for its defragmentation.
    clients = CLIENTS | {"k8s": {"kind": "kubernetes"}}
    stack = project.running(inventory(nodes, 1, etcd_clients=clients, etcd_cert_logins=True))
    etcdctl = connect(stack)
    for _ in range(15):  # A database below 1 MiB is left alone.
        etcdctl("put", "blob", "x" * 100_000)
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start(**SHORT_TIMES)

    with same_primary(pair):
        declare(stack, nodes, 1, 2, 3)
        stack.up()
        before = processes(nodes, 3)
        printed = " ".join(in_project(stack, "etcd-cluster defrag --compact", seconds=600).split())
        assert len(re.findall(r"the defragmentation of etcd-1 waits \d+ s", printed)) == 1
        assert {*before}.isdisjoint(processes(nodes, 3))


def test_each_way_to_take_the_known_member_away_waits_except_a_cure(nodes, project, connect):
    stack = project.running(inventory(nodes, 1, etcd_quota="16MiB"))
    client = connect(stack)
    with live_scopes(client.access(), 1):
        declare(stack, nodes, 2, 3)
        assert "none of the endpoints stays" in words(stack.up(check=False))
        declare(stack, nodes, 1, 2, 3)
        stack.up()
        declare(stack, nodes, 2, 3)
        interrupt_the_wait(stack, "the removal of etcd-1")
        assert "the removal of etcd-1 waits" in words(stack.preview())
        before = processes(nodes, 3)

        declare(stack, nodes, 1, 2, 3, etcd_port=2389)
        interrupt_the_wait(stack, "the change of the endpoint of etcd-1")
        assert "the change of the endpoint of etcd-1 waits" in words(stack.preview())

        declare(stack, nodes, 1, 2, 3)
        interrupt_the_wait(stack, "the replacement of etcd-1", "--replace", "**::etcd-1-member")
        stack.edit(etcd_snapshot_count=20000)
        interrupt_the_wait(stack, "the restart of etcd-1")
        assert processes(nodes, 3) == before

        stack.edit(etcd_quota="64MiB")
        assert "the restart of etcd-1 waits" in words(stack.preview())
        fill(client)
        assert "so the update does not wait" in words(stack.up())


def test_a_new_port_is_unknown_to_patroni_and_a_founder_is_known(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    access = connect(stack).access()
    # A leader that did not find the new ports would fail the update.
    access.urls += [each.replace(":2379", ":2389") for each in access.urls]
    with live_scopes(access, 1):
        declare(stack, nodes, 1, 2, 3, etcd_port=2389)
        assert "may not know" not in words(stack.up())
        assert nodes.exec(FIRST, "cat", "/etc/etcd/etcd/new-endpoint").stdout == "served\n"
        declare(stack, nodes, 1, etcd_port=2389)
        assert "the removal of etcd-2 and etcd-3 waits" in words(stack.preview())
        declare(stack, nodes, 2, 3)
        assert "may not know" not in words(stack.up())


def test_a_restart_a_rejoin_and_defrag_wait_after_the_others_got_new_ports(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    with live_scopes(connect(stack).access(), 1):
        ports = {1: {}, 2: {"etcd_port": 2389}, 3: {"etcd_port": 2389}}
        write_hosts(stack, nodes, ports)
        assert " waits " not in words(stack.up())
        before = processes(nodes, 3)

        printed = in_project(stack, "timeout -s INT 20 etcd-cluster defrag || true")
        assert "before the defragmentation of etcd-1, until" in " ".join(printed.split())
        write_hosts(stack, nodes, ports, etcd_snapshot_count=20000)
        assert "the restart of etcd-1 waits" in words(stack.preview())
        write_hosts(stack, nodes, ports | {1: {"etcd_rejoin": 1}})
        interrupt_the_wait(stack, "the rejoin of etcd-1")
        assert processes(nodes, 3) == before
