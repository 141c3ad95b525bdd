"""A stack that release 0.1 has created is migrated and continued by the working tree."""

import json
from pathlib import Path

import pytest

from dev.clients.etcdctl import EtcdctlClient, served_certificate
from dev.clients.monitor import MonitorClient
from dev.driver.release import with_release
from dev.lab.monitor import NUMBER as MONITOR
from dev.nodes.inspection import FIRST, journal, processes, shell, traces
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts
from tests.live.release import record
from tests.support.instructions.renames import follow_renames

pytestmark = pytest.mark.slow

KEPT = (
    *("endpoints", "client_urls", "members", "ca_cert", "client_cert", "client_key"),
    *("root_password", "user_passwords", "monitor_ca", "monitor_password"),
)
ROLES = {"queue": [{"permission": "read", "range": ["/a", "/n"]}]}
SETTINGS = {
    "etcd_roles": ROLES,
    "etcd_users": {"reader": {"roles": ["queue"]}},
    "etcd_undeclared_access": "remove",
    "etcd_auth_token": "jwt",
    "etcd_rm_pkg": True,
}
APP = {"kind": "plain", "prefix": "/app/"}
RENEWED = {"app": APP | {"cert_generation": 2, "revoked": [1]}}


def test_stack_of_release_0_1_is_continued_whole(  # noqa: PLR0915 - one story
    nodes_with_monitor, project, etcdctl, tmp_path
):
    lab = nodes_with_monitor

    def client(directory):
        old.client("app", tmp_path / directory)
        return EtcdctlClient(old.shell_variables(f". {tmp_path / directory}/etcdctl.env"), etcdctl)

    def identity(output):
        served = [served_certificate(lab.address(position)) for position in range(3)]
        app = {key: output("clients")["app"][key] for key in ("cert", "key", "password")}
        ids = {name: member["ID"] for name, member in root.members().items()}
        return [output(name) for name in KEPT], served, app, ids

    def starts():
        for at in range(3):
            shell(lab, FIRST + at, "journalctl --sync")
        return [journal(lab, FIRST + at).count("Starting etcd.service") for at in range(3)]

    config = inventory(lab, 3, etcd_clients={"app": APP}, **SETTINGS)
    stack = project.stack(config, declines_backups=False)  # Release 0.1 has no `etcd_backup`.
    old = with_release(stack, "0.1")
    old.up()
    revoked = client("first")
    stack.edit(etcd_clients=RENEWED, etcd_root_password_generation=2)
    old.up()
    record(old, "0.1", MONITOR)
    app = client("second")
    app("put", "/app/before", "1")
    former = stack.state().outputs
    root = EtcdctlClient(stack.shell_variables(former["etcdctl_env"]), etcdctl)
    cluster_id = root.assert_one_healthy_cluster(*names(1, 2, 3))
    before, started, running = identity(former.__getitem__), starts(), processes(lab, 3)
    inodes = "ls -id /var/lib/etcd-monitor/data /var/lib/etcd-monitor/indexdb"
    metrics = shell(lab, MONITOR, inodes)

    assert "convert it with `etcd-cluster migrate`" in stack.up(check=False).text
    saved = Path(stack.action("migrate").partition("\n")[0].rpartition(" ")[2])
    assert "etcd-1-seat" in saved.read_text()
    assert "nothing to convert" in stack.action("migrate")
    assert "etcd-node erase" not in stack.state_file.read_text()
    resources = stack.pulumi("stack", "export").text.count('"urn"')
    assert stack.destroy(check=False).status != 0
    assert stack.pulumi("stack", "export").text.count('"urn"') == resources
    unchanged = stack.config
    refusal = stack.preview(check=False)
    assert refusal.status != 0
    renamed = follow_renames(unchanged["inventory"], refusal.text)
    stack.write(unchanged | {"inventory": renamed})
    preview = stack.preview()
    assert not {"delete", "replace"} & preview.changed.keys(), preview.text
    assert "get a new systemd unit and restart one after another. The files" in preview.text
    assert processes(lab, 3) == running

    stack.up()

    assert identity(stack.output) == before
    assert starts() == [count + 1 for count in started]
    assert root.assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert app("get", "/app/before", "--print-value-only") == "1"
    assert revoked.run("--dial-timeout=1s", "--command-timeout=1s", "get", "/app/a").returncode
    assert stack.output("clients")["app"]["kind"] == "generic"
    assert shell(lab, MONITOR, inodes) == metrics
    MonitorClient.of(stack).await_series(
        'sum(up{job="etcd"})', lambda series: [*series.values()] == [3]
    )
    second = stack.preview()
    assert (second.changed, "No changes to members" in second.text) == ({}, True), second.text
    status = stack.status("--json")
    assert status.status == 0, status.text
    assert json.loads(status.text)["clusters"][0]["healthy_voters"] == 3

    # A colleague runs the former release once more, or has the former state.
    deletions = {
        each["outputs"].get("delete"): MONITOR if "Monitor" in each["urn"] else FIRST
        for each in json.loads(saved.read_text())["deployment"]["resources"]
        if each["urn"].endswith(("-1-node", "-1-seat", "-user-app", ".20-node"))
    }
    assert len(deletions) == 4
    for script, number in deletions.items():
        assert lab.exec(number, "sh", "-c", script, check=False).returncode == 1
    stack.write(unchanged)
    assert "another stack" in old.up(check=False).text
    assert [served_certificate(lab.address(position)) for position in range(3)] == before[1]
    stack.action("migrate")

    write_hosts(stack, lab, {1: {}, 2: {}}, **renamed["etcd"]["vars"] | {"etcd_users": {}})
    stack.up()
    root = EtcdctlClient(stack.login(), etcdctl)
    assert root.assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert root("user", "list").split() == ["app", "root"]
    assert traces(lab, FIRST + 2) == []
