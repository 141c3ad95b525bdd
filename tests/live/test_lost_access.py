"""Access that is taken away stays away, also for the watches that were open."""

import contextlib
from http.client import HTTPSConnection

import pytest

from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from tests.live.cert_logins import TOOL, assert_cannot_connect, client_of
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import client_with_hosts, pair, same_primary, start_with_hosts
from tests.live.runs import words
from tests.live.steps.lost_access import REVOKED, WITH_PASSWORD
from tests.live.watches import assert_ends, deliver, watch_gateway

__all__ = ["client_of", "pair"]

pytestmark = pytest.mark.slow


OLD_KERNEL = """\
[Service]
CapabilityBoundingSet=~CAP_NET_ADMIN
SystemCallFilter=~pidfd_getfd
SystemCallErrorNumber=ENOSYS
"""
"""With this drop-in for sshd, our commands can neither destroy a socket nor copy a descriptor."""


def test_an_interrupted_removal_and_a_pruned_user_lose_their_watches(
    nodes, project, connect, client_of, tmp_path
):
    clients = dict.fromkeys(("first", "second"), WITH_PASSWORD)
    stack = project.stack(inventory(nodes, 3, etcd_clients=clients, etcd_unmanaged_access="remove"))
    stack.up()
    root, running, second = connect(stack), processes(nodes, 3), client_of(stack, "second")
    file, thread = watch_gateway(client_of(stack, "first"), tmp_path / "first.log", member=2)
    deliver(root, "with-access", [file])

    # A member that has not applied the removal must not let the watch be resumed.
    shell(nodes, FIRST + 2, "systemctl kill --signal STOP etcd")
    stack.edit(etcd_clients={"second": WITH_PASSWORD})
    stack.kill_up_when("removed unmanaged user first")
    eventually(
        "the end of the agent",
        lambda: not shell(nodes, FIRST + 2, "pgrep -f 'disconnec[t] --cluster'", check=False),
    )
    shell(nodes, FIRST + 2, "systemctl kill --signal CONT etcd")
    deliver(root, "interrupted", [file])
    assert "watches of removed access may still be open" in words(stack.patient.status())
    assert "may still be open on etcd-1, etcd-2 and etcd-3" in words(stack.save_plan())
    stack.up()
    assert_ends(thread)

    root("user", "add", "stranger:secret")
    root("user", "grant-role", "stranger", "second")
    second.environment.update(ETCDCTL_USER="stranger", ETCDCTL_PASSWORD="secret")
    file, thread = watch_gateway(second, tmp_path / "stranger.log")
    deliver(root, "unmanaged", [file])
    stack.edit(etcd_users={"new": {"roles": []}})
    stack.up()
    assert_ends(thread)
    assert processes(nodes, 3) == running
    assert "may still be open" not in words(stack.preview("--expect-no-changes"))


def test_a_learner_disconnects_and_a_member_that_is_down_stays_pending(nodes, project, client_of):
    hosts = {1: {}, 2: {}, 3: {}, 4: {"etcd_learner": True}}
    stack = project.running(inventory(nodes, 3))
    write_hosts(stack, nodes, hosts, etcd_clients={"tool": WITH_PASSWORD})
    stack.up()
    context = client_of(stack, "tool").context()
    with contextlib.closing(HTTPSConnection(nodes.address(3), 2379, context=context)) as learner:

        def version():
            learner.request("GET", "/version")
            return learner.getresponse().read()

        assert b"etcdserver" in version()
        nodes.kill(FIRST + 2)
        stack.edit(etcd_clients={})
        assert "may still be open on etcd-3: " in words(stack.up())
        with pytest.raises(OSError):
            version()
    nodes.start(FIRST + 2)
    assert "may still be open on etcd-3;" in words(stack.preview())
    assert "may still be open" not in words(stack.up())
    assert "may still be open" not in words(stack.preview("--expect-no-changes"))


@pytest.mark.parametrize("size", [1, 3])
def test_patroni_keeps_its_primary_when_its_connections_are_closed(
    pair, nodes, project, client_of, tmp_path, size
):
    stack = start_with_hosts(project, pair, size, failsafe_mode=False)
    patroni, running = {"pg-main": client_with_hosts(pair)}, processes(nodes, size)
    stack.edit(etcd_clients=patroni | {"tool": WITH_PASSWORD})
    stack.up()
    edits = (
        {"pg-main": patroni["pg-main"] | REVOKED, "tool": WITH_PASSWORD | REVOKED},
        {"pg-main": patroni["pg-main"] | {"password_generation": 2} | REVOKED},
    )
    with same_primary(pair):
        for clients in edits:
            _, thread = watch_gateway(client_of(stack, "tool"), tmp_path / "tool.log", size - 1)
            stack.edit(etcd_clients=clients)
            assert "may still be open" not in words(stack.up())
            assert_ends(thread)
    assert "watchprefix failed" in pair.journals(200)
    assert processes(nodes, size) == running


def test_a_restart_that_could_demote_stays_pending(pair, nodes, project, client_of, tmp_path):
    stack = start_with_hosts(project, pair, 1, failsafe_mode=False)
    patroni, running = {"pg-main": client_with_hosts(pair)}, processes(nodes, 1)
    stack.edit(etcd_clients=patroni | {"tool": WITH_PASSWORD})
    stack.up()
    tool, directory = client_of(stack, "tool"), "/etc/systemd/system/ssh.service.d"
    script = f"mkdir -p {directory}; cat >{directory}/old-kernel.conf; systemctl daemon-reload"
    shell(nodes, FIRST, f"{script}; systemctl restart ssh", stdin=OLD_KERNEL)
    with same_primary(pair):
        _, thread = watch_gateway(tool, tmp_path / "tool.log")
        stack.edit(etcd_clients=patroni)
        assert "the restart stays pending: etcd has no quorum while" in words(stack.up())
        assert_cannot_connect(tool)
        assert (thread.is_alive(), processes(nodes, 1)) == (True, running)
        status = stack.patient.status()
        assert (status.status, "its restart is pending" in words(status)) == (1, True)
        assert "a restart of etcd-1 is pending" in words(stack.preview())

        pair.patronictl("pause", "--wait")
        assert "restarted etcd-1 to end the watches" in words(stack.up())
        assert_ends(thread)
        pair.wait_for_contact()
        pair.patronictl("resume", "--wait")
    assert processes(nodes, 1) != running
    assert "is pending" not in words(stack.preview("--expect-no-changes"))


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
