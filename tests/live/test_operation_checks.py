"""The checks in the guides on operations and logs fail before their tasks, and pass after them."""

from datetime import UTC, datetime, timedelta

import pytest

from dev.driver.stack import CHECKOUT
from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, processes, readdress, shell
from dev.waiting import eventually
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.space import fill

pytestmark = pytest.mark.slow

OVERWRITE = """python3 -c '
import os, re
with open("/data/etcd/member/snap/db", "r+b") as file:
    for found in re.finditer(b"{}", file.read()):
        os.pwrite(file.fileno(), b"{}", found.start())'"""


def on_first_node(lab):
    return lambda commands: shell(lab, FIRST, f"exec 2>&1; set +e\n{commands}", check=False)


def test_the_checks_of_space_versions_and_members(nodes, project, connect, etcdctl):
    stack = project.stack(inventory(nodes, 3, etcd_quota="16MiB", etcd_version=PREVIOUS))
    stack.up()
    client, run = connect(stack), checks.in_project(stack, etcdctl)

    fill(client)
    with checks.proves("writes-again", run):
        compare_hashes(nodes, client, run)
        stack.action("defrag")

    with checks.proves("new-version", run, {"3.7.5": DEFAULT}):
        stack.edit(etcd_version=DEFAULT)
        stack.up()

    with checks.proves("new-address", run, {"10.20.0.10": "10.10.10.110"}):
        readdress(nodes, {FIRST: 110})
        config = stack.config
        hosts = config["inventory"]["etcd"]["hosts"]
        hosts[f"{nodes.naming.subnet}.110"] = hosts.pop(nodes.address(0))
        stack.write(config)
        stack.up()

    with checks.proves("added-member", run), checks.proves("removed-member", run):
        write_hosts(stack, nodes, {2: {}, 3: {}, 4: {}}, **config["inventory"]["etcd"]["vars"])
        stack.up()


def compare_hashes(nodes, client, run):
    """Files of different sizes have the same hash, and one changed value gives another."""
    revision = client.statuses()[0]["header"]["revision"]
    client("compact", "--physical", str(revision - 1))
    assert client.run("defrag", ETCDCTL_ENDPOINTS=client.endpoints[0]).returncode == 0
    small, *others = (status["dbSize"] for status in client.statuses())
    assert min(others) > 10 * small

    found = client.json("endpoint", "hashkv")[0]["HashKV"]["hash"]
    values = {"1084519789, 8123": f"{found}, {revision}"}
    right, wrong = "x" * 30_000, "y" * 30_000
    shell(nodes, FIRST, OVERWRITE.format(right, wrong))
    with checks.proves("same-hashes", run, values):
        shell(nodes, FIRST, OVERWRITE.format(wrong, right))


def test_the_checks_of_settings_logs_certificates_and_a_destroy(nodes, project):
    stack = project.stack(inventory(nodes, 1, etcd_cert_days=400))
    stack.up()
    run, on_node = checks.in_project(stack), on_first_node(nodes)

    running = processes(nodes, 1)
    on_node("rm /etc/systemd/journald.conf.d/small.conf")
    with checks.proves("journal-limit", on_node):
        on_node((CHECKOUT / "examples/monitoring/limit-journal.sh").read_text())
    assert processes(nodes, 1) == running

    with checks.proves("new-setting", on_node), checks.proves("debug-log", on_node):
        stack.edit(etcd_snapshot_count=20000, etcd_log_level="debug")
        stack.edit(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        stack.up()

    expiry = datetime.now(UTC) + timedelta(days=1825)
    with checks.proves("renewed-certificate", run, {"2031": str(expiry.year)}):
        stack.edit(etcd_cert_generation=2, etcd_cert_days=1825, etcd_ca_signing=2)
        stack.up()

    with checks.proves("rotated-ca", on_node):
        stack.edit(etcd_ca_trusted=[2], etcd_backup=True)
        stack.up()

    on_node("systemctl stop etcd_backup.timer etcd_backup.service; rm -f /var/backups/etcd/etcd-*")
    with checks.proves("new-backup", run):
        stack.action("backup")

    on_node("touch /run/old-boot")
    with checks.proves("rebooted", on_node):
        nodes.reboot(FIRST)
        eventually("etcd starts", lambda: on_node("systemctl is-active etcd") == "active")

    with checks.proves("destroyed", on_node):
        stack.destroy()
