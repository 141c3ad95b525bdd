"""Access that is taken away stays away, and the advised edit ends the watches that were open."""

import contextlib
import re
import subprocess

import pytest

from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from tests.live.cert_logins import TOOL, assert_cannot_connect, client_of
from tests.live.conftest import inventory
from tests.live.runs import words

__all__ = ["client_of"]

pytestmark = [pytest.mark.feature("revocation"), pytest.mark.slow]


WITH_PASSWORD = TOOL | {"login": "password"}


@contextlib.contextmanager
def watching(client, file):
    with file.open("w") as output:
        argv = [client.program, "watch", "/tool/a"]
        # Another member may not know a new token yet, and etcdctl does not repeat a watch.
        environment = {**client.environment, "ETCDCTL_ENDPOINTS": client.endpoints[0]}
        watch = subprocess.Popen(argv, env=environment, stdout=output, stderr=output)
    try:
        yield file
    finally:
        watch.kill()
        watch.wait()


def deliver(root, value, files):
    """Write a value until all these watches have printed it."""

    def is_delivered():
        root("put", "/tool/a", value)
        return all(value in file.read_text() for file in files)

    def printed():
        return str({file.name: file.read_text()[-300:] for file in files})

    eventually(f"each watch prints {value}", is_delivered, 120, pause=0.2, details=printed)


def test_open_watches_deliver_until_the_advised_edit(nodes, project, connect, client_of, tmp_path):
    clients = dict.fromkeys(("stays", "removed", "revoked", "restricted"), TOOL)
    clients |= dict.fromkeys(("removed-user", "password"), WITH_PASSWORD)
    stack = project.stack(inventory(nodes, 3, etcd_cert_logins=True, etcd_clients=clients))
    stack.up()
    root = connect(stack)
    with contextlib.ExitStack() as watches:
        staying, *others = (
            watches.enter_context(watching(client_of(stack, name), tmp_path / f"{name}.log"))
            for name in clients
        )
        deliver(root, "with-access", [staying, *others])
        edited = {
            "stays": TOOL,
            "revoked": TOOL | {"cert_generation": 2, "revoked": [1]},
            "restricted": TOOL | {"prefix": "/other/"},
            "password": WITH_PASSWORD | {"password_generation": 2},
        }
        stack.edit(etcd_clients=edited)
        name, value = re.search(r"That edit is (\w+): (\d+)", words(stack.up())).groups()
        deliver(root, "without-access", [staying, *others])

        running = processes(nodes, 3)
        stack.edit(**{name: int(value)})
        stack.up()
        assert all(old != new for old, new in zip(running, processes(nodes, 3), strict=True))
        deliver(root, "after-restart", [staying])
        assert stack.status().status == 0
        assert [file.name for file in others if "after-restart" in file.read_text()] == []


def test_a_removal_reaches_members_that_were_down_or_join_later(nodes, project, client_of):
    variables = {"etcd_cert_logins": True, "etcd_clients": {"tool": TOOL}}
    stack = project.stack(inventory(nodes, 3, **variables))
    with_release(stack, "0.4").up()
    first = client_of(stack, "tool")
    issued, running = stack.output("clients"), processes(nodes, 3)
    stack.up()
    assert (stack.output("clients"), processes(nodes, 3)) == (issued, running)

    nodes.kill(FIRST + 2)
    stack.edit(etcd_clients={})
    # Alone, the removal would leave the machine out and succeed.
    stack.edit(etcd_snapshot_count=20000)
    failed = stack.pulumi("up", "--yes", "--skip-preview", "--continue-on-error", check=False)
    assert failed.status, failed.text
    assert "from before a removal with release 0.4" in words(failed)
    assert_cannot_connect(first)
    nodes.start(FIRST + 2)
    assert "may still accept revoked certificates (tool:ended-1)" in words(stack.status())

    stack.write(inventory(nodes, 4, **variables))
    assert "replaced and revoked in one edit (tool)" in words(stack.save_plan())
    stack.up()
    second = client_of(stack, "tool")
    for endpoint in second.endpoints:
        assert second.run("put", "/tool/a", "1", ETCDCTL_ENDPOINTS=endpoint).returncode == 0
        assert_cannot_connect(first, ETCDCTL_ENDPOINTS=endpoint)
    assert stack.status().status == 0
    stack.preview("--expect-no-changes")


def test_a_refused_destroy_and_a_targeted_removal_forget_no_certificate(nodes, project, client_of):
    clients = {"tool": TOOL, "gone": TOOL}
    variables = {"etcd_cert_logins": True, "etcd_clients": clients, "etcd_safeguard": False}
    stack = project.stack(inventory(nodes, 1, **variables))
    stack.up()
    former = [client_of(stack, name) for name in clients]
    stack.edit(etcd_clients={"tool": TOOL})
    stack.pulumi(
        "up", "--yes", "--skip-preview", "--target", "**::etcd:gone**", "--target-dependents"
    )
    stack.edit(etcd_clients=clients)
    stack.up()
    assert_cannot_connect(former[1])

    # No room for the final snapshot.
    shell(
        nodes,
        FIRST,
        f"mkdir -p {FINAL_SNAPSHOTS}; mount -t tmpfs -o size=4k none {FINAL_SNAPSHOTS}",
    )
    try:
        assert "no data was deleted" in words(stack.destroy(check=False))
    finally:
        shell(nodes, FIRST, f"umount {FINAL_SNAPSHOTS}")
    stack.up()
    former[0]("put", "/tool/a", "1")
    stack.edit(etcd_clients=clients | {"tool": TOOL | {"cert_generation": 2, "revoked": [1]}})
    stack.up()
    client_of(stack, "gone")("put", "/tool/a", "2")
    for each in former:
        assert_cannot_connect(each)
