"""A client's servers that the same program creates: late, failing, and with other host keys."""

import json
import re

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.machines_example import UP, example

__all__ = ["example"]

pytestmark = pytest.mark.slow

SERVER = FIRST + 1
CERTIFICATE = "/etc/etcd-client/pg-main/client.crt"
BEFORE = """
from pulumi_command import local

address, resolve = pulumi.deferred_output()
hosts = [address]
if config.get_bool("fails"):
    hosts.append(local.Command("sold-out", create="exit 1").stdout)
nodes = []
"""
AFTER = """
database = Server(
    "database",
    ip=config.require("database"),
    image=cluster.passwords["pg-main"].apply(lambda _: "debian"),
    size="small",
    public_key=login.public_key_openssh,
    opts=pulumi.ResourceOptions(depends_on=[cluster]),
)
resolve(database.private_ip)
"""


def test_a_server_that_depends_on_its_cluster(example, nodes):
    main, address = example.project.program / "__main__.py", nodes.address(1)
    text = main.read_text().replace("nodes = []\n", BEFORE) + AFTER
    main.write_text(text.replace('"/pg/main/"', '"/pg/main/", hosts=hosts, owner="root"'))
    members = {"a": {"seq": 1, "ip": nodes.address(0)}}
    nodes.kill(SERVER)

    example.configure(members, database=address, fails=True)
    failed = example.refused(*UP, "--continue-on-error")
    assert "hosts[1] has no value" in failed, failed
    assert f"server {address}: login and Python work" in example.attempt("preflight").text

    example.configure(members, database=address)
    example.save_plan()
    example.up()
    assert "BEGIN CERTIFICATE" in shell(nodes, SERVER, f"cat {CERTIFICATE}")
    assert example.save_plan().changed == {}
    example.up()
    resources = json.loads(example.state_file.read_text())["checkpoint"]["latest"]["resources"]
    (record,) = (each for each in resources if each["urn"].endswith("::etcd-servers"))
    assert "ciphertext" in record["outputs"]["deliveries"]

    key = "/etc/ssh/ssh_host_ed25519_key"
    renew = f"rm {key}* {CERTIFICATE}; ssh-keygen -qt ed25519 -N '' -f {key}; systemctl restart ssh"
    shell(nodes, SERVER, renew)
    warned = example.up().text
    advice = re.search(r"relogin (--host-key) (SHA256:[\w+/]+)", warned)
    assert advice, warned
    assert not shell(nodes, SERVER, f"ls {CERTIFICATE} 2>/dev/null || :").strip()
    example.action("relogin", *advice.groups())
    # The machine waits for the new password, so its rotation must not wait for the machine.
    main.write_text(main.read_text().replace("hosts=hosts", "hosts=hosts, password_generation=2"))
    example.up()
    assert "BEGIN CERTIFICATE" in shell(nodes, SERVER, f"cat {CERTIFICATE}")
    assert address in example.status("--json").text
