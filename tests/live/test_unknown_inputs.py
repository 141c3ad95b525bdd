"""Credentials and a CA that are outputs of other resources, which a preview does not know."""

import pytest

from dev.nodes.inspection import FIRST, shell

PROGRAM = """
import hashlib, os, pulumi, pulumi_command, pulumi_tls as tls
from etcd_component import EtcdCluster
from etcd_component.resources.components.cluster import by_cluster

vault = pulumi_command.local.Command("vault", create="echo " + os.environ["EDITION"])
key = tls.PrivateKey("company", algorithm="ECDSA", ecdsa_curve="P256").private_key_pem
ca = tls.SelfSignedCert(
    "company", private_key_pem=key, subject={"common_name": "company"}, is_ca_certificate=True,
    allowed_uses=["cert_signing", "crl_signing"], validity_period_hours=90000,
)

def late(value):
    return pulumi.Output.all(vault.stdout, value).apply(lambda known: known[1])

def password(name):
    return late(key.apply(lambda pem: hashlib.sha1((name + pem).encode()).hexdigest() + "{{a}}"))

cluster = EtcdCluster("etcd", {
    "nodes": [{"seq": 1, "address": late(os.environ["IP"]), "host_key": late(os.environ["PUB"])}],
    "ssh": {"known_hosts_file": "/dev/null"},
    "options": {"bcrypt-cost": 4},
    "ca_cert": late(ca.cert_pem),
    "ca_key": late(key),
    "root_password": password("root"),
    "clients": {"pg": {"kind": "patroni", "prefix": "/pg/", "password": password("pg")}},
    "backup": {
        "passphrase": password("backup"),
        "targets": {"disk": {"kind": "directory", "directory": late("/var/backups/etcd")}},
    },
})
for name, value in by_cluster({"etcd": cluster.outputs}).items():
    pulumi.export(name, value)
"""


@pytest.fixture
def stack(nodes, project):
    file = project.program / "__main__.py"
    text = file.read_text()
    file.write_text(PROGRAM)
    yield project.stack({})
    file.write_text(text)


@pytest.mark.slow
def test_unknown_inputs_stay_open_in_a_plan_and_change_nothing(stack, nodes):
    host_key = shell(nodes, FIRST, "cat /etc/ssh/ssh_host_ed25519_key.pub")
    stack.environment |= {"IP": nodes.address(0), "PUB": host_key, "EDITION": "1"}
    assert "etcd-node0.unknown.invalid" in stack.preview().text
    assert "etcd-1 formed a new cluster" in stack.up().text

    stack.environment["EDITION"] = "2"
    preview = stack.save_plan()
    assert preview.changed == {"update": 4}, preview.text
    for name in ("vault", "etcd-user-pg", "etcd-declared", "etcd-1-backup"):
        assert f"Command::{name}]" in preview.text
    assert "drifted" not in preview.text, preview.text
    assert stack.up().changed == {"updated": 1}
