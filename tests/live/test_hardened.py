"""The life of a cluster on hardened machines (`dev/lab/hardened.py`)."""

import re
import socket
import subprocess
from contextlib import closing
from http.client import HTTPConnection

import pytest

from dev.clients.etcdctl import served_certificate
from dev.lab import hardened
from dev.nodes.inspection import shell, traces
from dev.waiting import eventually
from etcd_component.agent.system import tcp
from tests.live.hosts import names
from tests.support.instructions.firewalls import advised_commands, open_ports

pytestmark = pytest.mark.slow

NUMBERS = {1: 31, 2: 32, 3: 33, 4: 34}
"""The node of each member."""
QUOTA = 64 * 2**20
EXPORTER = 2381


@pytest.fixture
def machines(nodes):
    try:
        nodes.up_with_system(hardened.NAME, *NUMBERS.values())
        yield nodes
    finally:
        for node in nodes.nodes():
            if node.number in NUMBERS.values():
                nodes.remove(node.number)


def address(lab, seq):
    return lab.naming.address(NUMBERS[seq])


def assert_hardened(lab, seq):
    def ssh(*words, user="admin"):
        login = ["-F", "none", "-i", lab.private_key, "-oIdentityAgent=none", "-oBatchMode=yes"]
        host = [f"-oUserKnownHostsFile={lab.known_hosts}", f"{user}@{address(lab, seq)}"]
        done = subprocess.run(
            ["ssh", *login, *host, *words], input="", capture_output=True, text=True, check=False
        )
        return done.stdout + done.stderr

    assert "Permission denied (publickey)" in ssh("true", user="root")
    assert "administratively prohibited" in ssh("-W", "127.0.0.1:22")
    assert ssh("umask; sudo -n sh -c umask").split()[:2] == ["0077", "0077"]
    assert "sudo-rs" in ssh("sudo --version")
    assert ssh("sudo -n sh -c 'realpath $(which id rm df)'").count("coreutils") == 3
    for directory in hardened.NOEXEC:
        script = f"cd {directory}; cp /bin/dash trial; ./trial -c : 2>&1; rm trial"
        assert "Permission denied" in shell(lab, NUMBERS[seq], script), directory
    # A port without a firewall and without a server would refuse the connection.
    with pytest.raises(OSError, match="No route to host"):
        socket.create_connection((address(lab, seq), 2479), timeout=30)


def follow_the_firewall_advice(lab, stack):
    """Run the commands that the preflight prints. This machine is the client and the monitor."""
    printed = stack.preflight().text
    client = tcp.source_for(address(lab, 1))
    for seq, section in re.findall(r"^etcd-(\d) .*((?:\n .*)*)", printed, re.MULTILINE):
        for command in advised_commands(section):
            shell(lab, NUMBERS[int(seq)], command.replace("ADDRESS", client))
    again = stack.preflight()
    assert (again.status, "firewall" in again.text) == (0, False), again.text


def assert_open_to_the_monitor_and_closed_to_others(lab):
    with closing(HTTPConnection(address(lab, 1), EXPORTER, timeout=30)) as scrape:
        scrape.request("GET", "/metrics")
        assert b"etcd_node_" in scrape.getresponse().read()
    outsider = address(lab, 4)
    assert open_ports(lab, NUMBERS[4], [outsider], address(lab, 1)) == {outsider: []}


def assert_healthy(stack, connect, *seqs):
    connect(stack).assert_one_healthy_cluster(*names(*seqs))
    status = stack.status()
    assert (status.status, "not inspected" in status.text) == (0, False), status.text


def test_life_of_a_cluster_on_hardened_machines(machines, project, connect):
    variables = {
        "etcd_cluster": "etcd",
        "etcd_version": "3.6.16",
        "etcd_backup": True,
        "etcd_defrag": True,
        "etcd_exporter_port": EXPORTER,
        "etcd_rm_pkg": True,
    }
    stack = project.stack({})

    def declare(*seqs, **edits):
        variables.update(edits)
        hosts = {address(machines, seq): {"etcd_seq": seq} for seq in seqs}
        group = {"hosts": hosts, "vars": variables}
        stack.write({"sshUser": "admin", "inventory": {"etcd": group}})

    assert_hardened(machines, 1)
    declare(1, 2, 3)
    follow_the_firewall_advice(machines, stack)
    assert "formed a new cluster" in stack.up().text
    assert_healthy(stack, connect, 1, 2, 3)
    assert_open_to_the_monitor_and_closed_to_others(machines)

    # A setting and new certificates.
    certificate = served_certificate(address(machines, 1))
    declare(1, 2, 3, etcd_quota=QUOTA, etcd_cert_generation=2)
    stack.up()
    assert [status["dbSizeQuota"] for status in connect(stack).statuses()] == [QUOTA] * 3
    assert served_certificate(address(machines, 1)) != certificate

    # A member is replaced.
    declare(1, 2, 4)
    follow_the_firewall_advice(machines, stack)
    stack.up()
    assert sorted(connect(stack).members()) == names(1, 2, 4)

    # A backup, and its restore.
    connect(stack)("put", "key", "in the backup")
    backup = re.findall(r"(\S+) is stored in local", stack.action("backup"))[0]
    connect(stack)("put", "key", "after the backup")
    declare(1, 2, 4, etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert connect(stack)("get", "key", "--print-value-only") == "in the backup"

    # The next minor version.
    declare(1, 2, 4, etcd_version="3.7.5")
    stack.up()
    assert [status["version"] for status in connect(stack).statuses()] == ["3.7.5"] * 3

    # The opened ports and the hardening outlast a reboot.
    machines.reboot(NUMBERS[1])
    assert_hardened(machines, 1)
    eventually("etcd-1 is back", lambda: connect(stack).run("endpoint", "health").returncode == 0)
    assert "reclaimed in all" in stack.action("defrag")
    assert_healthy(stack, connect, 1, 2, 4)

    stack.destroy()
    for number in NUMBERS.values():
        assert traces(machines, number) == []
