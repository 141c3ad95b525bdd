"""The guard of Patroni's primaries reads real states and users. The test writes the keys."""

import pytest

from dev.clients.scopes import live_scopes
from tests.live.conftest import inventory
from tests.live.runs import words

pytestmark = pytest.mark.slow

PG = {"kind": "patroni", "prefix": "/service/pg-0/"}
DEMOTES, REFUSED = "Patroni demotes its primary in scope pg-0", "To accept the demotion"

PROGRAM = """
import os, pulumi, pulumi_command
from etcd_component import EtcdCluster
from etcd_component.resources.components.cluster import by_cluster

def cluster(name):
    return EtcdCluster(name, {"nodes": [{"seq": 1, "address": os.environ[name]}], "backup": False})

other = cluster("other")
if os.environ["DECLARED"] == "at once":
    for name, value in by_cluster({"etcd": cluster("etcd").outputs}).items():
        pulumi.export(name, value)
if os.environ["DECLARED"] == "late":
    after = pulumi.ResourceOptions(depends_on=[other])
    late = pulumi_command.local.Command("late", create="sleep 2", opts=after)
    late.stdout.apply(lambda _: cluster("etcd").urn)
"""


@pytest.fixture
def own_program(nodes, project):
    file = project.program / "__main__.py"
    text = file.read_text()
    file.write_text(PROGRAM)
    stack = project.stack({})
    stack.environment |= {"etcd": nodes.address(0), "other": nodes.address(1)}
    yield stack
    file.write_text(text)


def test_a_program_cannot_drop_a_cluster_with_a_live_scope(own_program, connect):
    stack, deleted = own_program, "its deletion would demote the primary in scope pg-0"
    stack.environment["DECLARED"] = "at once"
    stack.up()
    with live_scopes(connect(stack).access(), 1):
        stack.environment["DECLARED"] = "never"
        assert deleted in words(stack.preview())
        refused = stack.up(check=False)
        assert refused.status
        assert deleted in words(refused)
        assert "Traceback" not in refused.text
        stack.environment["DECLARED"] = "late"
        assert "has a primary, according to" in words(stack.up())


def test_only_new_edits_are_refused(nodes, project, connect):
    stack = project.running(inventory(nodes, 3, etcd_clients={"pg": PG}, etcd_defrag=True))
    etcdctl, moved = connect(stack), {"pg": PG | {"prefix": "/service/other/"}}
    with live_scopes(etcdctl.access(), 1):
        stack.edit(etcd_clients=moved, etcd_log_level="warn")
        for outcome in (stack.up(check=False), stack.preflight()):
            assert outcome.status
            assert f"{DEMOTES}, because user pg loses" in words(outcome)

        etcdctl("user", "add", "unmanaged:secret")
        etcdctl("user", "grant-role", "unmanaged", "root")
        assert f"{DEMOTES} if it logs in as pg" in words(stack.preview())
        etcdctl("user", "delete", "unmanaged")

        stack.edit(etcd_accept_demotion=["pg-0"], etcd_port=2389)
        stack.kill_up_when(" etcd-1-rollout updated ")
        stack.edit(etcd_accept_demotion=[])
        finishing = stack.preview()
        assert "etcd-3 is unhealthy" not in words(finishing)
        assert f"{DEMOTES}, because none of the endpoints" in words(finishing)
        assert f"{DEMOTES}, because user pg loses" in words(finishing)
        stack.edit(etcd_clients={"pg": PG | {"password_generation": 2}})
        assert REFUSED in words(stack.preview(check=False))
        stack.edit(etcd_clients={"pg": PG}, etcd_log_level="info", etcd_port=2379)
        assert f"{DEMOTES}, because" not in words(stack.up())
