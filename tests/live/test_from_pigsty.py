"""docs/move-in/from-pigsty.md works, under Patroni and vip-manager that know only Pigsty."""

from __future__ import annotations

import base64
import re
import socket
import ssl
from pathlib import Path

import pytest
import yaml

from dev.clients.patroni import CERTIFICATES, VIP_CERTIFICATES, Pair
from dev.driver.stack import CHECKOUT, COMMITTED_SUBNET, NO_CHECKPOINTS, Project, Stack
from dev.lab import Lab
from dev.nodes import foreign
from dev.nodes.inspection import traces
from etcd_component.model.releases import published_checksums
from etcd_component.render.client_files import CA, CERTIFICATE, KEY
from tests.live.patroni_pair import pair, same_primary
from tests.live.readme import Step, follow
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

__all__ = ["pair"]

USER, PASSWORD, PREFIX = "pg-meta", "of the first database", "/pg/pg-meta/"
FILES = "/etc/etcd/ca.crt /etc/etcd/server.crt /etc/etcd/server.key"
SHIPPED = "3.7.1"
"""Pigsty's repository has this release."""


@pytest.mark.usefixtures("nodes")
def test_pigstys_cluster_is_adopted_while_its_clients_and_playbooks_go_on(
    pair: Pair, lab: Lab, project: Project, tmp_path: Path
) -> None:
    former = foreign.pigsty(lab)
    former.add_user(USER, PASSWORD, PREFIX)
    inventory = write_pigsty(former, tmp_path / "pigsty")
    start_clients(former, pair, tmp_path / "client")
    member_ids, originals = former.member_ids(), former.shell(1, f"sha256sum {FILES}")
    programs = "systemctl show --value -p InvocationID patroni vip-manager"
    before = pair.run_on_both(programs), leader_key(former)

    with pair.without_failover("the adoption"):
        follow_the_page(former, project, inventory.parent)
    stack = Stack(project, "prod")
    stack.collect_secrets()

    assert (pair.run_on_both(programs), leader_key(former)) == before
    assert pair.sql("select 'through the virtual IP'") == "through the virtual IP"
    assert former.member_ids() == member_ids
    assert all("/opt/etcd/" in former.shell(seq, "ps -o args= -C etcd") for seq in former.seqs)
    kept = former.shell(1, "sha256sum /etc/etcd/*.before-etcd-node")
    assert kept.replace(".before-etcd-node", "") == originals
    former.add_user("pg-second", PASSWORD, "/pg/pg-second/")

    # Without the line, with new certificates that have another name, and with a later member.
    edits = {
        r"etcd_adopt: .*": "etcd_cert_generation: 2\n        etcd_cert_names: [etcd.example.com]",
        r"\{ etcd_seq: 3 \}": f"\\g<0>\n        {former.address(4)}: {{ etcd_seq: 4 }}",
    }
    edit(inventory, edits)
    adopted = former.shell(1, "cat /etc/etcd/server.crt")
    stack.up()
    assert former.shell(1, "cat /etc/etcd/server.crt") != adopted
    for seq in (1, 4):
        former.shell(
            seq, f"for file in {FILES}; do cmp $file /etc/etcd/etcd/pki/${{file##*/}}; done"
        )
        assert former.shell(seq, "stat -c %a /etc/etcd/server.key") == "600"
        former.etcdctl(f"user add pg-of-{seq}:secret", seq)
    assert {USER, "pg-second", "pg-of-1", "pg-of-4"} <= {*former.call("auth/user/list")["users"]}
    with socket_to(former, "etcd.example.com") as connection:
        assert ("DNS", "etcd.example.com") in connection.getpeercert()["subjectAltName"]
    assert (pair.run_on_both(programs), leader_key(former)) == before

    former.shell(2, "echo replaced >/etc/etcd/server.crt")
    assert "differ from the member's own: /etc/etcd/server.crt" in stack.status().text

    # The files go with their member, and the originals come back without the setting.
    edit(
        inventory,
        {
            r".*etcd_seq: 4.*\n": "",
            "etcd_cluster: etcd": "\\g<0>\n        etcd_pigsty_paths: false",
        },
    )
    stack.up()
    assert former.shell(1, f"sha256sum {FILES}") == originals
    assert [path for path in traces(lab, former.node(4)) if path.startswith("/etc/")] == []
    former.shell(4, "! test -L /usr/bin/etcdctl")


def test_pigstys_current_release_is_adopted_and_a_dead_machine_is_replaced(
    pair, lab, project, connect, tmp_path
):
    # The lab has checksums of its own. A user's new machine needs those of the package.
    assert published_checksums()[SHIPPED].keys() == {"amd64", "arm64"}
    lab.add_release(SHIPPED)
    former = foreign.pigsty(lab, version=SHIPPED)
    former.add_user(USER, PASSWORD, PREFIX)
    inventory = write_pigsty(former, tmp_path / "pigsty")
    start_clients(former, pair, tmp_path / "client")
    member_ids, before = former.member_ids(), leader_key(former)

    with same_primary(pair):
        follow_the_page(former, project, inventory.parent)
        stack = Stack(project, "prod")
        stack.collect_secrets()
        assert former.member_ids() == member_ids

        lab.kill(former.node(3))
        lines = f"etcd_seq: 3, etcd_lost: true }}\n        {former.address(4)}: {{ etcd_seq: 4 }}"
        edit(inventory, {r"etcd_seq: 3 \}": lines})
        stack.up()
        edit(inventory, {r".*etcd_lost.*\n": "", r".*etcd_adopt.*\n": ""})
        stack.up()

    assert leader_key(former) == before
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-4")
    assert former.call("maintenance/status", seq=4)["version"] == SHIPPED
    former.etcdctl("user add pg-second:secret", 4)
    stack.action("status")
    assert stack.preview().changed == {}


def write_pigsty(former: foreign.Pigsty, directory: Path) -> Path:
    """Pigsty's directory on its admin node; returns the inventory."""
    (directory / "files/pki/ca").mkdir(parents=True)
    (directory / "files/pki/ca/ca.crt").write_text(former.ca_cert)
    (directory / "files/pki/ca/ca.key").write_text(former.ca_key)
    text = (CHECKOUT / "tests/unit/inventory/data/pigsty/trio.yml").read_text()
    inventory = directory / "pigsty.yml"
    inventory.write_text(text.replace(COMMITTED_SUBNET, f"{former.lab.naming.subnet}."))
    return inventory


def edit(inventory: Path, replacements: dict[str, str]) -> None:
    for pattern, replacement in replacements.items():
        text, count = re.subn(pattern, replacement, inventory.read_text())
        assert count == 1, pattern
        inventory.write_text(text)


def follow_the_page(former: foreign.Pigsty, project: Project, pigsty: Path) -> None:
    todo = documented.adoption_from_pigsty(former.lab.naming.subnet, str(pigsty), former.cluster_id)
    own = {"PULUMI_STACK": "prod", "PULUMI_SKIP_CONFIRMATIONS": "true"}
    # The command of the project's copy, as for `Stack`.
    command = Step('etcd-cluster() { python -m etcd_component "$@"; }')
    # The page creates the stack, which another test may have left.
    clean = Step("pulumi stack rm prod --force --yes 2>/dev/null || :")
    follow([clean, command, *todo], project.program, project.environment | NO_CHECKPOINTS | own)


def start_clients(former: foreign.Pigsty, pair: Pair, directory: Path) -> None:
    """Patroni and vip-manager with a certificate of Pigsty's CA, and their cluster's user."""
    certificate, key = former.client_pair
    hosts = [f"{former.address(seq)}:2379" for seq in former.seqs]
    patroni = {
        "scope": USER,
        "namespace": "/pg",
        "etcd3": {
            "hosts": hosts,
            "protocol": "https",
            "cacert": f"{CERTIFICATES}/{CA}",
            "cert": f"{CERTIFICATES}/{CERTIFICATE}",
            "key": f"{CERTIFICATES}/{KEY}",
            "username": USER,
            "password": PASSWORD,
        },
    }
    vip_manager = {
        "dcs-type": "etcd",
        "dcs-endpoints": [f"https://{host}" for host in hosts],
        "trigger-key": f"{PREFIX}leader",
        "etcd-user": USER,
        "etcd-password": PASSWORD,
        "etcd-ca-file": f"{VIP_CERTIFICATES}/{CA}",
        "etcd-cert-file": f"{VIP_CERTIFICATES}/{CERTIFICATE}",
        "etcd-key-file": f"{VIP_CERTIFICATES}/{KEY}",
    }
    directory.mkdir()
    texts = {"patroni.yml": yaml.safe_dump(patroni), "vip-manager.yml": yaml.safe_dump(vip_manager)}
    for name, text in (texts | {CA: former.ca_cert, CERTIFICATE: certificate, KEY: key}).items():
        (directory / name).touch(0o600)
        (directory / name).write_text(text)
    pair.install_patroni_files(directory)
    pair.install_vip_manager_files(directory)
    pair.start()
    pair.wait_for_vip_on(str(pair.leader))


def leader_key(former: foreign.Pigsty) -> tuple[str, str, str]:
    """Name, lease and create revision of Patroni's leader key, which change if it expires."""
    key = base64.b64encode(f"{PREFIX}leader".encode()).decode()
    (entry,) = former.call("kv/range", {"key": key})["kvs"]
    return entry["value"], entry["lease"], entry["create_revision"]


def socket_to(former: foreign.Pigsty, name: str) -> ssl.SSLSocket:
    """A connection to the first member, of a client that knows it by this name."""
    plain = socket.create_connection((former.address(1), 2379), 5)
    return former.tls.wrap_socket(plain, server_hostname=name)
