"""After an update has failed, the state is sound, and the advice leads on."""

import re
import sys

import pytest

from dev.driver.release import with_release
from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import inventory
from tests.live.examples import ExampleStack, example
from tests.live.steps.failed_updates import AFTER, BEFORE, CONTINUE, assert_finished, urns

pytestmark = pytest.mark.slow


def closing_fix(stack):
    text = stack.status().text
    return " ".join(text.partition("\nFix:")[2].split())


def test_a_state_that_release_0_5_has_damaged_is_repaired(nodes, project):
    stack = project.stack(inventory(nodes, 3, **BEFORE))
    released = with_release(stack, "0.5")
    released.up()
    nodes.kill(FIRST + 2)
    stack.edit(**AFTER)
    assert "integrity" in released.pulumi(*CONTINUE, check=False).text
    nodes.start(FIRST + 2)

    advice = stack.attempt("recover").text
    stack.pulumi(*re.search(r"`pulumi (state repair.*?)`", advice)[1].split(), "--yes")

    stack.recover()
    assert_finished(stack)
    for node in range(FIRST, FIRST + 3):
        assert shell(nodes, node, "grep -c BEGIN /etc/etcd/etcd/pki/ca.crt") == "1"
        assert shell(nodes, node, "ls /etc/etcd") == "etcd"


def test_the_status_advises_the_correction_of_a_refused_edit(nodes, project, connect):
    shell(nodes, FIRST, "mkdir -p /data/etcd && touch /data/etcd/foreign")
    stack = project.stack(
        inventory(nodes, 1, etcd_archive_url="http://127.0.0.1:1/{version}/{arch}")
    )
    assert "preflight failed" in stack.up(check=False).text
    assert f"`etcd-cluster preflight {stack.name}`" in closing_fix(stack)
    assert "/data/etcd" in stack.preflight().text
    shell(nodes, FIRST, "rm /data/etcd/foreign")

    assert stack.up(check=False).status
    assert "set etcd_archive_url to a mirror" in closing_fix(stack)
    stack.write(inventory(nodes, 1, etcd_version=PREVIOUS))
    assert_finished(stack)

    client, before = connect(stack), processes(nodes, 1)
    for _ in range(140):
        client("put", "/large", "x" * 120_000)
    stack.edit(etcd_quota="16MiB")
    assert "would refuse writes" in stack.up(check=False).text
    enough = re.search(r"etcd_quota: (\w+)", closing_fix(stack))[1]
    assert processes(nodes, 1) == before
    stack.edit(etcd_quota=enough)
    assert_finished(stack)

    stack.edit(etcd_version=DEFAULT, etcd_archive_url="http://127.0.0.1:1/{version}/{arch}")
    assert stack.up(check=False).status
    assert "could not fetch" in closing_fix(stack)
    stack.write(inventory(nodes, 1, etcd_version=DEFAULT))
    assert_finished(stack)
    client("put", "/after", "the corrections")


def test_the_plugin_deletes_nothing_and_lets_the_other_cluster_finish(nodes, project, tmp_path):
    stack = ExampleStack(example("examples/yaml", project, tmp_path), "plugin")
    stack.environment["PULUMI_PYTHON_CMD"] = sys.executable
    (stack.project.program / "Pulumi.yaml").write_text(
        "name: own\nruntime: python\npackages:\n  etcd-component: ../../plugin\n"
    )

    def declare(**clusters):
        lines, kind = ["import pulumi"], "etcd-component:index:Cluster"
        for index, (name, settings) in enumerate(clusters.items()):
            inputs = {"nodes": [{"seq": 1, "address": nodes.address(index)}], **settings}
            lines.append(f"pulumi.ComponentResource({kind!r}, {name!r}, {inputs}, remote=True)")
        (stack.project.program / "__main__.py").write_text("\n".join(lines))

    declare(one={"pigstyPaths": True}, two={})
    stack.pulumi("stack", "init", stack.name)
    stack.up()
    before = urns(stack)
    declare(one={"textfileDir": "/nowhere"}, two={"snapshotCount": 4321})

    failed = stack.pulumi(*CONTINUE, check=False).text

    assert "nothing is deleted" in failed, failed
    assert "two-1 restarted" in failed, failed
    assert before <= urns(stack)
