"""The advice after a half-done destroy, a lost state and a half-done rotation, to its end."""

import os
import re
import signal
import subprocess
import sys

import pytest
import yaml

from dev.nodes.inspection import FIRST, shell
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from tests.live.adoptions import inspected
from tests.live.certificates import signers
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.runs import words
from tests.live.space import fill
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

RESTORE = "set etcd_restore: { from: ./final.db, number: 1 } and run `"


def messages_after_half_a_destroy(stack):
    """Those of the status, an update and `inspect`."""
    assert stack.pulumi(
        "destroy", "-y", "--skip-preview", "--continue-on-error", check=False
    ).status
    project = stack.project
    inspection = subprocess.run(
        [sys.executable, "-m", "etcd_component", "inspect", *map(project.lab.address, range(3))],
        cwd=project.program,
        env=project.environment,
        capture_output=True,
        text=True,
        check=False,
    )
    return [words(stack.status()), words(stack.up(check=False)), inspection.stderr]


def copy(stack, number, path):
    command = stack.project.lab.exec_command(number, ["cat", path])
    content = subprocess.run(command, capture_output=True, check=True).stdout
    (stack.project.program / "final.db").write_bytes(content)


def assert_restores(stack, connect):
    stack.edit(etcd_restore={"from": "./final.db", "number": 1})
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"


def test_two_erased_members_come_back_from_a_final_snapshot(nodes, project, connect):
    stack, third = project.running(inventory(nodes, 3)), FIRST + 2
    connect(stack)("put", "kept", "yes")
    mount = f"mkdir -p {FINAL_SNAPSHOTS}; mount -t tmpfs -o size=4k none {FINAL_SNAPSHOTS}"
    shell(nodes, third, mount)
    said = messages_after_half_a_destroy(stack)

    shell(nodes, third, f"umount {FINAL_SNAPSHOTS}")
    said.append(stack.action("destroy", "--yes"))
    for text in said:
        assert "has erased 2 of 3 members" in text
        assert f"final snapshot with the highest revision from {FINAL_SNAPSHOTS}" in text
        assert RESTORE in text
    files = {n: shell(nodes, n, f"ls {FINAL_SNAPSHOTS}/*").strip() for n in range(FIRST, third + 1)}
    newest = max(files, key=lambda number: int(re.search(r"-r(\d+)\.db", files[number])[1]))
    copy(stack, newest, files[newest])
    assert_restores(stack, connect)


def test_without_final_snapshots_the_later_writes_of_the_others_are_saved(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3, etcd_final_snapshot=False))
    stack.up()
    client, others = connect(stack), (FIRST + 1, FIRST + 2)
    for number in others:
        shell(nodes, number, "echo safeguard=true >/etc/etcd/etcd/guard")
    for text in messages_after_half_a_destroy(stack):
        assert "1 of 3 members" in text
        assert "stop etcd on etcd-2 and etcd-3, in that order" in text
        assert "copy /data/etcd/member/snap/db from etcd-3 to ./final.db; only then" in text
    client("put", "kept", "yes")

    for number in others:
        shell(nodes, number, "systemctl stop etcd; rm /etc/etcd/etcd/guard")
    copy(stack, others[-1], "/data/etcd/member/snap/db")
    by_hand = "etcd-node uninstall --cluster etcd --name etcd-3 --remove-data --no-final-snapshot"
    shell(nodes, others[-1], f"{by_hand} --yes")
    stack.action("destroy", "--yes")
    assert_restores(stack, connect)


@pytest.mark.parametrize(("size", "key"), [(3, "blob{}"), (1, "blob0")], ids=["data", "history"])
def test_adoption_ends_nospace_without_any_password(size, key, nodes, project, connect):
    lost = project.stack(inventory(nodes, size, etcd_quota="16MiB"))
    lost.up()
    fill(connect(lost), key)

    config, printed = inspected(project, size)
    assert "the adoption brings writes back" in printed
    stack = project.stack(config)
    assert "reset with a restart of this member" in words(stack.up())
    client = connect(stack)
    client("put", "again", "yes")
    assert client("get", "blob0", "--keys-only").strip() == "blob0"

    if size == 1:
        stack.action("defrag", "--compact")
        stack.edit(etcd_quota="16MiB")
        stack.up()
        assert stack.status().status == 0


def test_one_message_leads_back_from_an_interrupted_second_step(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    plain = stack.config
    edits = documented.certificate_login_edits()
    stack.edit(**edits[0])
    stack.up()
    stack.edit(**edits[1])
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: "-tls updating" in text), run.text
        os.kill(run.pid, signal.SIGINT)
        assert run.wait().status

    stack.write(plain)
    refusal = words(stack.up(check=False))
    (edit,) = re.findall(r"set (etcd_ca_trusted: \[.*?\]) and (etcd_ca_signing: \w+)", refusal)
    stack.edit(**yaml.safe_load("\n".join(edit)))
    stack.up()
    assert "then repeat this edit" in refusal
    stack.write(plain)
    stack.up()
    assert signers(nodes, 3) == {"etcd-ca"}
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.status().status == 0
