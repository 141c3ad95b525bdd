"""Changes and failures of a cluster whose machines only the system's `ssh` reaches."""

import base64
import dataclasses
import os
import re
import signal

import pytest

from dev.clients.monitor import MonitorClient
from dev.clients.writer import LIGHT, Writer
from dev.nodes.inspection import FIRST, process, processes, shell, traces
from dev.nodes.login_faults import changed, printing_start_file
from dev.nodes.proxied import INNER, OUTER, Proxy, behind_proxies
from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.hosts import names
from tests.live.runs import words
from tests.live.status import read_status

pytestmark = pytest.mark.slow

DEAD = "etcd_lost|start the machine|Traceback"
CONNECTIONS = "ss -Htn state established sport = :22"


@pytest.fixture
def create(proxied, project):
    """Create a cluster as a person."""

    def created(person, count, **variables):
        config = inventory(proxied.lab, count, **variables)
        stack = project.stack({"sshTransport": "openssh"} | config)
        stack.environment = person.environment
        stack.up()
        return stack

    return created


def edit_hosts(stack, lab, hosts):
    config = stack.config
    config["inventory"]["etcd"]["hosts"] = {
        lab.address(seq - 1): {"etcd_seq": seq, **more} for seq, more in hosts.items()
    }
    stack.write(config)


def said(outcome):
    """Return the words of a command, which a failed test prints in full."""
    print(f"--- exit status {outcome.status}\n{outcome.text[-5000:]}")
    return words(outcome)


def without_login(stack, *, is_refused=False):
    """Return the words of the commands that find no login, after an edit."""
    preview = stack.preview(check=False)
    assert bool(preview.status) == is_refused, preview.text
    previewed = said(preview)
    assert ("its steps would fail" if is_refused else "its steps will fail unless") in previewed
    failed = stack.status(), stack.attempt("destroy", "--yes"), stack.up(check=False)
    texts = [*map(said, failed)]
    assert all(each.status for each in failed)
    return [previewed, *texts]


def test_a_dead_machine_is_named_behind_each_proxy_and_replaced(proxied, create, connect):
    lab = proxied.lab
    people = [proxied.person("admin", Proxy.SSH_W), proxied.person("root", Proxy.OPAQUE)]
    stack = create(people[0], 3)
    cluster_id = proxied.inside(connect(stack)).assert_one_healthy_cluster(*names(1, 2, 3))
    # A killed node still refuses connections, which a machine without power does not.
    lab.cut(FIRST + 2)
    lab.kill(FIRST + 2)

    for person in people:
        stack.environment = person.environment
        text = said(stack.status())
        assert "start the machine of etcd-3" in text
        assert "correct your SSH configuration" not in text
        assert read_status(stack).cluster["healthy_voters"] == 2
        assert "etcd-3 does not answer" in said(stack.preview())

    edit_hosts(stack, lab, {1: {}, 2: {}, 3: {"etcd_lost": True}, 4: {}})
    assert "etcd-3: the lost member was removed from the cluster" in said(stack.up())
    stack.environment = people[0].environment
    edit_hosts(stack, lab, {1: {}, 2: {}, 4: {}})
    stack.up()
    assert proxied.inside(connect(stack)).assert_one_healthy_cluster(*names(1, 2, 4)) == cluster_id
    assert stack.status().status == 0


def test_a_backup_and_an_uploaded_file_are_restored(proxied, create, connect, tmp_path):
    stack = create(proxied.person("admin", Proxy.CHAIN), 3, etcd_backup=True)
    client, file = proxied.inside(connect(stack)), tmp_path / "snapshot.db"
    client("put", "/in-both", "1")
    saved = client.run("snapshot", "save", str(file), ETCDCTL_ENDPOINTS=client.endpoints[0])
    assert saved.returncode == 0, saved.stderr
    client("put", "/in-the-backup", "1")
    backup = re.findall(r"(\S+) is stored in local", stack.action("backup"))[0]
    assert backup in stack.action("backups")
    client("put", "/later", "1")

    stack.edit(etcd_restore={"from": str(file), "number": 1})
    stack.save_plan()
    assert "restored snapshot.db" in said(stack.up())
    assert keys(client) == ["/in-both"]
    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert base64.b64encode(file.read_bytes()[:60]).decode() not in state

    # A colleague has neither the file nor the same user.
    file.unlink()
    stack.environment = proxied.person("root", Proxy.OPAQUE).environment
    assert stack.up().changed == {}
    stack.edit(etcd_restore={"from": backup, "number": 2})
    assert f"restored {backup}" in said(stack.up())
    assert keys(client) == ["/in-both", "/in-the-backup"]
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.status().status == 0


@pytest.mark.parametrize("proxy", [Proxy.CHAIN, Proxy.OPAQUE], ids=lambda proxy: proxy.value)
def test_a_failed_proxy_is_no_dead_machine(proxied, create, proxy):
    stack = create(proxied.person("admin", Proxy.SSH_W), 1)
    before = process(proxied.lab, FIRST)
    # This person has no shared connection, which would outlive the opaque proxy's session.
    stack.environment = proxied.person("root", proxy).environment
    stack.edit(etcd_snapshot_count=20000)
    with proxied.broken_proxies():
        texts = without_login(stack)
    for text in texts:
        assert re.search(r"the proxy (to \S+ fails|makes no connection)", text)
        assert not re.search(DEAD, text)
    assert process(proxied.lab, FIRST) == before
    stack.up()
    assert process(proxied.lab, FIRST) != before


def test_an_update_completes_after_ctrl_c_and_after_a_lost_connection(proxied, create, connect):
    lab = proxied.lab
    stack = create(proxied.person("root", Proxy.CHAIN), 3)
    client = proxied.inside(connect(stack))
    shell(lab, FIRST, "mkfifo /tmp/begun /tmp/go")
    hang = 'case $BASH_EXECUTION_STRING in *" rollout "*) echo >/tmp/begun; read </tmp/go;; esac'

    def press_ctrl_c(run):
        os.killpg(run.pid, signal.SIGINT)
        assert run.read_until(lambda text: "Waiting for" in text, 60), run.text

    def cut_connections(run):
        # The bastion keeps listening, because the explanation of the failure logs in at once.
        shell(lab, INNER, "ss -K state established sport = :22")
        # The explanation looks for the node's etcd, which the step restarts once it is released.
        assert run.read_until(lambda text: "Fix: " in text, 120), run.text

    with Writer(client.access(), LIGHT) as writer:
        for count, disturb, message in (
            (20000, press_ctrl_c, "was interrupted"),
            (30000, cut_connections, "its SSH connection was lost during this step"),
        ):
            stack.edit(etcd_snapshot_count=count)
            before = processes(lab, 3)
            with (
                printing_start_file(lab, FIRST, command=hang),
                stack.patient.started_action("up", "--yes", "--skip-preview") as run,
            ):
                shell(lab, FIRST, "timeout 120 cat /tmp/begun")
                disturb(run)
                shell(lab, FIRST, "timeout 120 sh -c 'echo >/tmp/go'")
                stopped = run.wait()
            text = said(stopped)
            assert stopped.status != 0
            assert message in text
            assert not re.search(DEAD, text)
            stack.up()
            assert set(processes(lab, 3)).isdisjoint(before)
            assert {key for _, key in read_status(stack).findings} == {"via-node"}
    assert not writer.lost()
    client.assert_one_healthy_cluster(*names(1, 2, 3))


def test_members_join_and_leave_under_a_writing_client(proxied, create, connect):
    lab = proxied.lab
    stack = create(proxied.person("admin", Proxy.SSH_W), 3)
    client = proxied.inside(connect(stack))
    cluster_id = client.assert_one_healthy_cluster(*names(1, 2, 3))
    with Writer(client.access(), LIGHT) as writer:
        edit_hosts(stack, lab, {1: {}, 2: {}, 3: {}, 4: {}})
        stack.save_plan()
        assert "etcd-4 joined" in said(stack.up())
        stack.environment = proxied.person("root", Proxy.CHAIN).environment
        edit_hosts(stack, lab, {2: {}, 3: {}, 4: {}})
        stack.up()
    assert not writer.lost()
    assert proxied.inside(connect(stack)).assert_one_healthy_cluster(*names(2, 3, 4)) == cluster_id
    assert [trace for trace in traces(lab, FIRST) if trace != "/opt/etcd"] == []

    # The shared connections end by themselves.
    for number in (*range(FIRST, FIRST + 4), INNER, OUTER):
        shell(lab, number, f"timeout 60 sh -c 'while {CONNECTIONS} | grep -q .; do sleep 1; done'")


def test_a_refused_login_is_named(proxied, create):
    lab = proxied.lab
    stack = create(proxied.person("root", Proxy.OPAQUE), 1)
    stack.environment = proxied.person("admin", Proxy.CHAIN).environment
    stack.edit(etcd_snapshot_count=20000)
    file, reload = "/etc/ssh/sshd_config.d/00-deny.conf", "systemctl restart ssh"
    with changed(lab, FIRST, f"echo DenyUsers admin >{file}; {reload}", f"rm {file}; {reload}"):
        texts = without_login(stack, is_refused=True)
    for text in texts:
        assert f"admin@{lab.address(0)}: Permission denied" in text
        assert not re.search(f"{DEAD}|relogin", text)


def test_a_warning_of_a_node_ends_an_update_that_delivers_to_a_client(proxied, project):
    lab, server = proxied.lab, proxied.lab.address(1)
    clients = {"app": {"kind": "generic", "prefix": "/app/", "hosts": [server]}}
    stack = project.stack({"sshTransport": "openssh"} | inventory(lab, 1, etcd_clients=clients))
    stack.environment = proxied.person("admin", Proxy.CHAIN).environment
    checked = stack.preflight()
    assert f"server {server}: login and Python work" in said(checked)
    assert checked.status == 0

    shell(lab, FIRST, "touch /usr/local/sbin/etcdctl")
    closing = stack.action("up", "--yes", "--skip-preview").partition("\nResources: ")[2]
    assert "was not created by etcd-node and is kept" in " ".join(closing.split())
    assert "BEGIN CERTIFICATE" in shell(lab, FIRST + 1, "cat /etc/etcd-client/app/client.crt")

    stack.environment = proxied.person("root", Proxy.OPAQUE).environment
    assert stack.up().changed == {}
    assert server in said(stack.status("--json"))


def test_the_dashboards_of_a_monitor_behind_a_proxy(nodes_with_monitor, project, tmp_path):
    with behind_proxies(nodes_with_monitor, tmp_path / "proxied") as proxied:
        stack = project.stack({"sshTransport": "openssh"} | inventory(proxied.lab, 1))
        stack.environment = proxied.person("admin", Proxy.CHAIN).environment
        stack.up()
        with stack.dashboards() as url:
            monitor = dataclasses.replace(MonitorClient.of(stack), url=url)
            monitor.await_series('up{ins="etcd-1", job="etcd"} == 1', bool)
