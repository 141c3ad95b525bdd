"""Saved plans of a program whose arguments are outputs, and updates that must change nothing."""

import pytest
from cryptography import x509

from dev.clients.etcdctl import EtcdctlClient
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import inventory
from tests.live.machines_example import UP, example

__all__ = ["example"]

pytestmark = pytest.mark.slow

LATE = """
from pulumi_command import local

def late(name):
    return local.Command(name, create=f"echo {config.require(name)}").stdout

nodes = []
"""
ARGUMENTS = """nodes=nodes,
        leader_zone=late("leader"),
        cert_names=[late("name")],
        backup={"targets": {"disk": {"kind": "directory", "directory": late("directory")}}},
"""


def test_plans_with_outputs_that_may_change(example, nodes, etcdctl):
    main = example.project.program / "__main__.py"
    text = main.read_text().replace("nodes = []\n", LATE).replace("nodes=nodes,\n", ARGUMENTS)
    text = text.replace(
        "address=server.", 'zone=name, ssh_user=late(f"user-{name}"), address=server.'
    )
    main.write_text(text)
    servers = {name: {"seq": n + 1, "ip": nodes.address(n)} for n, name in enumerate("ab")}
    values = {"user-a": "admin", "user-b": "admin"}

    def configure(**edit):
        values.update(edit)
        example.configure(servers, **values)

    configure(leader="a", name="one.example", directory="/var/backups/one")
    example.up()
    etcd, before = EtcdctlClient(example.client_environment(), etcdctl), processes(nodes, 2)
    assert etcd.leader() == "etcd-1"

    configure(leader="b", name="two.example", directory="/var/backups/two")
    assert "No changes to members" not in example.save_plan().text
    example.pulumi("up", "--yes", *example.take_plan())
    assert etcd.leader() == "etcd-2"
    pem = shell(nodes, FIRST, "cat $(find /etc/etcd -name server.crt)")
    assert "two.example" in str(x509.load_pem_x509_certificate(pem.encode()).extensions)
    assert shell(nodes, FIRST, "grep -rl /var/backups/two /etc/etcd")

    # All sources run again, and print what they printed before.
    configure(**{name: f"{value};" for name, value in values.items()})
    example.save_plan()
    example.up()

    etcd("move-leader", f"{etcd.members()['etcd-1']['ID']:x}")
    assert example.save_plan().changed == {}
    example.up()
    example.pulumi(*UP, "--expect-no-changes")
    example.pulumi("up", "-fyt", "**etcd-1-leader-zone")
    assert etcd.leader() == "etcd-1"
    example.pulumi(*UP, "-m", "-tidy")
    assert etcd.leader() == "etcd-2"

    # A login cannot be left open.
    shell(
        nodes,
        FIRST,
        "mkdir -p /root/.ssh; cat /home/admin/.ssh/authorized_keys >>/root/.ssh/authorized_keys",
    )
    configure(**{"user-a": "root"})
    example.save_plan()
    refusal = example.refused(*UP, *example.take_plan())
    assert "login or host key has changed since the plan was saved" in refusal, refusal
    assert "violates plan" not in refusal
    example.save_plan()
    example.up()
    assert processes(nodes, 2) == before


def test_a_plan_is_applied_with_the_login_that_saved_it(nodes, project):
    config = inventory(nodes, 1)
    stack = project.running(config)
    other = "root" if config.get("sshUser") == "admin" else "admin"
    stack.save_plan()
    stack.pulumi("config", "set", "etcd:sshUser", other)
    assert "has changed since the plan was saved" in stack.up(check=False).text
    stack.save_plan()
    assert stack.up().changed == {}
