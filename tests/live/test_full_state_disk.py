"""The disk of the state fills while etcd gets a new root password, or is full in a recovery."""

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.support.running import state_disk

pytestmark = pytest.mark.slow


@pytest.fixture
def stack(nodes, project):
    stack = project.running(inventory(nodes, 3))
    disk = project.home / "state"
    with state_disk.mounted(disk, stack.state_file, disk / ".pulumi/meta.yaml"):
        yield stack


def is_pending_in_the_copy(stack):
    copy = stack.state_file.parents[2] / f"history/etcd/{stack.name}/{stack.name}-last.json"
    pending = copy.read_text().partition('"pending_operations"')[2]
    return "::etcd-access" in pending and copy.samefile(stack.state_file)


def test_a_generated_password_that_etcd_has_is_not_lost(stack, connect):
    disk, etcdctl = stack.project.home / "state", connect(stack)
    etcdctl("put", "kept", "value")
    stack.edit(etcd_root_password_generation=2)
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: "etcd-access updating" in text), run.text
        # A newer copy would free space again.
        eventually("the step has begun", lambda: is_pending_in_the_copy(stack), pause=0.01)
        state_disk.fill(disk)
        assert run.read_until(lambda text: f"cannot save the state in {disk}," in text), run.text
        eventually(
            "etcd rejects the previous password",
            lambda: "invalid user ID or password" in etcdctl.run("get", "kept").stderr,
        )
    assert "etcd-cluster recover" in stack.action("status", check=False)

    state_disk.free(disk)
    assert "replaced by its newest whole copy" in stack.action("up", "--yes", "--skip-preview")

    assert "value" in connect(stack)("get", "kept")
    stack.preview("--expect-no-changes")


def test_a_recovery_waits_for_room_for_five_states(nodes, stack):
    disk = stack.project.home / "state"
    state_disk.fill(disk, leave=int(4.8 * stack.state_file.stat().st_size))
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {"etcd_repair": 1}})
    refusal = " ".join(stack.preview(check=False).text.split())
    assert f"error: this machine has too little room for the state in {disk}," in refusal

    shell(nodes, FIRST + 2, "systemctl stop etcd")
    said = " ".join(stack.action("up", "--yes", "--skip-preview", check=False).split())
    assert "too little room for the state" in said
    state_disk.free(disk)
    stack.action("up", "--yes", "--skip-preview")
    assert shell(nodes, FIRST + 2, "systemctl is-active etcd") == "active"
