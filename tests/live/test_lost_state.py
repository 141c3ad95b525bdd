"""A new stack adopts a cluster whose state is lost, from what `etcd-cluster inspect` prints."""

import re

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.patroni import SHORT_TIMES
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.adoptions import inspected
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names
from tests.live.patroni_pair import CLIENTS, pair, same_primary, start_cluster_and_pair
from tests.live.runs import destroy_once_allowed, words

__all__ = ["pair"]

pytestmark = pytest.mark.slow

APP = {"kind": "generic", "prefix": "/app/"}
ETC = "/etc/etcd/etcd"


def adopt_with_client(project, password):
    config, printed = inspected(project, 3)
    assert "roles: [app]" in printed
    variables = config["inventory"]["etcd"]["vars"]
    assert variables.pop("etcd_roles") == {"app": [{"permission": "readwrite", "prefix": "/app/"}]}
    variables["etcd_clients"] = {"app": APP}
    stack = project.stack(config)
    refused = stack.up(check=False)
    assert "the user app exists, and would get a generated password" in words(refused)
    stack.set_secret("inventory.etcd.vars.etcd_clients.app.password", password, nested=True)
    assert "that needs no restart" in words(stack.preview())
    assert "reset by the user etcd-backup" in words(stack.up())
    return stack


def assert_changes_nothing(nodes, lost):
    running = processes(nodes, 3)
    lost.edit(etcd_snapshot_count=20000)
    assert "another stack" in words(lost.up(check=False))
    lost.destroy(check=False)
    assert processes(nodes, 3) == running
    states = shell(nodes, FIRST, "systemctl is-active etcd_backup.timer etcd_exporter.socket")
    assert states.split() == ["active", "active"]


def rejoin_third(nodes, stack):
    shell(nodes, FIRST + 2, "systemctl stop etcd; rm -r /data/etcd/member")
    config = stack.config
    config["inventory"]["etcd"]["hosts"][nodes.address(2)]["etcd_rejoin"] = 1
    del config["inventory"]["etcd"]["vars"]["etcd_adopt"]
    stack.write(config)
    stack.up()


def test_new_stack_continues_a_cluster_of_release_0_2(nodes, project, connect, etcdctl, tmp_path):
    def client(name):
        lost.client("app", tmp_path / name)
        return EtcdctlClient(lost.shell_variables(f". {tmp_path}/{name}/etcdctl.env"), etcdctl)

    config = inventory(nodes, 3, etcd_backup=True, etcd_clients={"app": APP})
    config["inventory"]["etcd"]["hosts"][nodes.address(2)] |= {"etcd_rejoin": 2, "etcd_repair": 2}
    config["inventory"]["etcd"]["vars"] |= {"etcd_exporter_port": 9379}
    lost = with_release(project.stack(config), "0.2")
    lost.up()
    revoked = client("revoked")
    lost.edit(etcd_clients={"app": APP | {"cert_generation": 2, "revoked": [1]}})
    lost.up()
    app, former_root = client("app"), connect(lost)
    cluster_id = former_root.assert_one_healthy_cluster(*names(1, 2, 3))
    members, first_backup = former_root.members(), back_up(nodes)
    app("put", "/app/before", "1")
    for number in range(FIRST, FIRST + 3):
        # What two restores leave.
        shell(nodes, number, f"echo 2 >{ETC}/restored")
        shell(nodes, number, "mkdir /data/etcd/member.before-restore-1-20260101-120000")
        shell(nodes, number, f"cd /data/etcd; ls -d member.* >{ETC}/own-data")

    stack = adopt_with_client(project, lost.output("user_passwords")["app"])

    root = connect(stack)
    assert root.assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert root.members() == members
    assert "authentication failed" in former_root.run("get", "/").stderr
    assert revoked.run("get", "/app/before", "--command-timeout=1s").returncode != 0
    app("put", "/app/adopted", "1")
    assert stack.status().status == 0

    assert_changes_nothing(nodes, lost)
    assert root("user", "list").split() == ["app", "etcd-backup", "root"]
    newest = back_up(nodes)
    assert newest.rpartition("-")[2] == first_backup.rpartition("-")[2]
    assert first_backup in shell(nodes, FIRST, "etcd-node backups")

    app("put", "/app/after", "1")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    stack.up()
    assert keys(root) == ["/app/adopted", "/app/before"]
    assert shell(nodes, FIRST, "ls -d /data/etcd/member.before-restore-0-20260101-120000")

    rejoin_third(nodes, stack)
    root.assert_one_healthy_cluster(*names(1, 2, 3))
    assert app("get", "/app/before", "--print-value-only") == "1"


def test_unfinished_adoption_is_given_up_and_root_is_reset_without_backups(nodes, project, connect):
    lost = project.running(inventory(nodes, 1))
    former_root, claim = connect(lost), shell(nodes, FIRST, f"cat {ETC}/claim")
    former_root("put", "/kept", "1")

    failing = project.stack(inspected(project, 1)[0])
    shell(nodes, FIRST, "touch /srv/etcd-file")
    target = {"kind": "directory", "directory": "/srv/etcd-file/backups"}
    failing.edit(etcd_backup={"targets": {"local": target}})
    failing.set_secret("etcd_root_password", lost.output("root_password"))
    assert "backups were not changed" in words(failing.up(check=False))
    running = processes(nodes, 1)
    failing.destroy()
    assert processes(nodes, 1) == running
    assert keys(former_root) == ["/kept"]
    assert shell(nodes, FIRST, f"cat {ETC}/claim") == claim

    stack = project.stack(inspected(project, 1)[0])
    assert "reset with a restart of this member" in words(stack.up())
    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert keys(connect(stack)) == ["/kept"]
    assert "authentication failed" in former_root.run("get", "/").stderr
    assert not [trace for trace in traces(nodes, FIRST) if re.search("etcd.reset", trace)]

    lost.destroy()
    assert keys(connect(stack)) == ["/kept"]

    # A new host inherits the counter, and joins although an adopted cluster has no founders.
    stack.edit(etcd_ca_signing=1, etcd_repair=1)
    stack.up()
    config = stack.config
    config["inventory"]["etcd"]["hosts"] = {nodes.address(1): {"etcd_seq": 2}}
    stack.write(config)
    assert f"Cluster etcd: etcd-2 ({nodes.address(1)}) joins" in words(stack.preview())
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-2")
    assert keys(connect(stack)) == ["/kept"]
    destroy_once_allowed(stack)
    assert traces(nodes, FIRST) == ["/opt/etcd"]


def test_an_interrupted_adoption_goes_on_under_patroni(nodes, project, pair, tmp_path):
    lost = start_cluster_and_pair(project, pair, tmp_path, {"etcd_backup": True}, **SHORT_TIMES)
    config = inspected(project, 3)[0]
    variables = config["inventory"]["etcd"]["vars"]
    del variables["etcd_roles"]
    variables["etcd_clients"] = CLIENTS
    stack = project.stack(config)
    for name in CLIENTS:
        password = lost.output("user_passwords")[name]
        stack.set_secret(f"inventory.etcd.vars.etcd_clients.{name}.password", password, nested=True)
    former_claim = shell(nodes, FIRST, f"cat {ETC}/claim")

    with same_primary(pair):
        stack.kill_up_when("etcd-1-binary created")
        assert shell(nodes, FIRST, f"cat {ETC}/claim") != former_claim
        assert "reset by the user etcd-backup" in words(stack.up())
    assert stack.status().status == 0
