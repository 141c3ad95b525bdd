"""`etcd-cluster defrag` and the timer of `etcd_defrag` bring a full cluster back."""

from __future__ import annotations

import itertools
import re
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from tests.live.conftest import Connect, inventory
from tests.live.hosts import NODES
from tests.live.space import fill
from tests.live.status import read_status
from tests.node.defragmentation import JOURNAL, absences_in
from tests.node.members import in_parallel

pytestmark = pytest.mark.slow


def is_disarmed(client: EtcdctlClient) -> bool:
    """The request fails while the leader hands over for its defragmentation."""
    listed = client.run("alarm", "list")
    return listed.returncode == 0 and not listed.stdout.strip()


def test_a_full_cluster_is_cured_by_the_command_and_then_by_the_timer(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 3, etcd_quota="16MiB"))
    stack.up()
    client = connect(stack)
    fill(client)
    assert f"run `etcd-cluster defrag {stack.name}`" in " ".join(stack.status().text.split())

    leader = client.leader()
    printed = stack.action("defrag", "--compact")
    for part in ("A watcher", f"[3/3] {leader} ", f"{leader}: etcd-", "NOSPACE is disarmed"):
        assert part in printed
    assert "is not raised" not in printed
    assert all(status["dbSize"] < 2**21 for status in client.statuses())

    # The rule is set under the alarm. The timers cannot write a lock, and nobody restarts.
    fill(client)
    before = processes(nodes, 3)
    stack.edit(etcd_defrag={"compact": True})
    stack.up()
    eventually("the timers have disarmed it", lambda: is_disarmed(client), 240)
    client("put", "/again", "yes")
    assert processes(nodes, 3) == before

    shell(nodes, FIRST, "systemctl stop etcd_defrag.timer")
    report = read_status(stack)
    assert report.cluster["defrag"]["reclaimed"] > 2**23
    assert {each for each in report.findings if each[1] == "defrag-timer"} == {
        ("etcd-1", "defrag-timer")
    }

    stack.edit(etcd_defrag=False)
    stack.up()
    assert "etcd-defrag" not in client("user", "list")
    places = "/etc/systemd/system /etc/etcd /var/lib"
    assert {shell(nodes, node, f"find {places} -name '*defrag*'") for node in NODES} == {""}


def test_data_just_below_the_warning_is_named_and_a_higher_quota_helps(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 1, etcd_quota="32MiB"))
    stack.up()
    client, keys = connect(stack), itertools.count()

    def write_until(percent: int, prefix: str) -> None:
        while client.statuses()[0]["dbSizeInUse"] * 100 < (32 << 20) * percent:
            client("put", f"{prefix}{next(keys)}", "x" * 100_000)

    write_until(80, "/app/")  # A defragmentation packs the pages about 3 % tighter.
    write_until(84, "/deleted/")
    client("del", "/deleted/", "--prefix")
    assert "etcd_quota: 48MiB" in " ".join(stack.status().text.split())

    printed = " ".join(stack.action("defrag", "--compact").split())
    assert 75 <= client.statuses()[0]["dbSize"] * 100 / (32 << 20) < 80
    assert "for live data. The largest prefixes: /app/" in printed

    stack.edit(etcd_quota="64MiB")
    stack.up()
    assert "for live data" not in " ".join(stack.action("defrag").split())
    assert stack.status().status == 0


def test_five_voters_are_cured_while_the_first_machine_is_off(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 5, etcd_quota="16MiB"))
    stack.up()
    everyone = connect(stack)
    others = ",".join(everyone.endpoints[1:])
    client = replace(everyone, environment=everyone.environment | {"ETCDCTL_ENDPOINTS": others})
    fill(client)
    nodes.kill(FIRST)
    assert "the voter etcd-1 is left out" in stack.action("defrag", "--compact")
    client("put", "/after", "the defragmentation")

    fill(client, "/app/{}")
    stack.edit(etcd_quota="64MiB")
    previewed = stack.preview().text
    assert "this update leaves out etcd-1" in previewed
    assert "would refuse" not in previewed
    assert re.search("Done in cluster etcd: .*; the alarm NOSPACE has ended", stack.up().text)
    client("put", "/after", "the higher quota")

    # It returns with its former quota, and the next update restarts no other member.
    nodes.start(FIRST)
    eventually("it raises the alarm", lambda: client.run("put", "/after", "its return").returncode)
    before = processes(nodes, 5)
    assert "would refuse" not in stack.preview().text
    stack.up()
    everyone("put", "/after", "its update")
    assert processes(nodes, 5)[1:] == before[1:]

    before = processes(nodes, 5)
    stack.edit(etcd_quota="16MiB")
    for outcome in (stack.preview(), stack.up(check=False)):
        assert "would refuse writes. Set etcd_quota: " in outcome.text
    stack.edit(etcd_quota="64MiB")
    stack.up()
    assert processes(nodes, 5) == before
    assert stack.status().status == 0


def test_commands_beside_updates_never_pause_two_members(nodes: Lab, project: Project) -> None:
    stack = project.running(inventory(nodes, 3))
    begun, sweeps = time.time(), 2
    in_parallel(lambda _: stack.action("defrag"), range(sweeps))
    for count in (20000, 30000):
        stack.edit(etcd_snapshot_count=count)
        with ThreadPoolExecutor() as pool:
            update = pool.submit(stack.up)
            while not update.done():
                stack.action("defrag")
                sweeps += 1
            update.result()
    logged = absences_in(shell(nodes, node, JOURNAL) for node in NODES)
    spans = [span for span in logged if span[0].timestamp() > begun]
    assert len(spans) == 3 * (sweeps + 2)
    assert all(first[1] < second[0] for first, second in itertools.pairwise(spans)), spans
