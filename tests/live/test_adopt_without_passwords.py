"""The adoption of a cluster with TLS and without passwords, whose CA's key is not at hand."""

from __future__ import annotations

import pytest

from dev.clients.etcdctl import served_certificate
from dev.clients.gateway import Member, encoded
from dev.clients.writer import LIGHT, Writer
from dev.nodes import foreign
from dev.nodes.inspection import processes
from etcd_component.etcd_api.errors import ApiError
from tests.live import checks
from tests.live.adoptions import described
from tests.live.conftest import inventory
from tests.live.hosts import names

pytestmark = pytest.mark.slow

AUTH_IS_OFF = "authentication is off, so any client with a certificate has full access"


def programs(former):
    """The path of the program that each member runs."""
    script = "readlink /proc/$(pgrep -x etcd)/exe"
    return former.on_all(lambda seq: former.shell(seq, script))


@pytest.fixture
def former(nodes):
    cluster = foreign.autobase(nodes)
    yield cluster
    # Pytest shows this if the test has failed.
    print(
        *cluster.on_all(lambda seq: cluster.shell(seq, "journalctl -n 8 -o cat -u etcd")), sep="\n"
    )


def refusals_and_preview_change_nothing(stack, former):
    before = processes(former.lab, 3)
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "etcd-cluster inspect" in refused.text, refused.text

    stack.write(described(former, etcd_adopt="abc") | {"drift": False})
    refused = stack.up(check=False)
    assert f'set etcd_adopt: "{former.cluster_id}"' in refused.text, refused.text

    stack.write(described(former, etcd_adopt=former.cluster_id))
    preview = stack.preview().text
    assert f"the running cluster {former.cluster_id} (etcd {former.version}) is adopted" in preview
    assert "new cluster" not in preview
    assert "auto-compaction-retention: 1h -> 24h" in preview, preview
    assert AUTH_IS_OFF in preview
    assert processes(former.lab, 3) == before


def secure(stack, former):
    """Turn authentication on, let CA 1 sign, and add a member."""
    access = {"etcd_users": {"app": {"roles": ["root"]}}, "etcd_auth": True}
    stack.write(described(former, **access))
    assert AUTH_IS_OFF not in stack.up().text
    client = Member(former.client().urls[0], former.client())
    with pytest.raises(ApiError, match="user name is empty"):
        client.call("kv/range", {"key": encoded("/leader")})
    login = {"name": "app", "password": stack.output("user_passwords")["app"]}
    token = client.call("auth/authenticate", login)["token"]
    assert client.call("kv/range", {"key": encoded("/leader")}, token)["kvs"]
    client.close()

    # With CA 1 a member can join. Authentication stays on without its line.
    del access["etcd_auth"]
    stack.write(described(former, **access, etcd_ca_trusted=["external", 1], etcd_ca_signing=1))
    stack.up()
    stack.write(described(former, 4, **access, etcd_ca_trusted=["external", 1], etcd_ca_signing=1))
    stack.up()


def test_cluster_is_adopted_while_it_serves_and_then_secured(former, project, connect, etcdctl):
    ids = former.member_ids()
    certificate, own_programs = served_certificate(former.address(1)), programs(former)
    lease = former.call("lease/grant", {"TTL": 3600})["ID"]
    former.call("kv/put", {"key": encoded("/leader"), "lease": lease})

    stack = project.stack(inventory(former.lab, 3, etcd_data=former.data_dir))
    refusals_and_preview_change_nothing(stack, former)
    in_project, own_id = checks.in_project(stack, etcdctl), {"cdf818194e3a8c32": former.cluster_id}

    def run(commands):
        # Until the stack has outputs, etcdctl would try this machine.
        return in_project(f"export ETCDCTL_ENDPOINTS=https://{former.address(1)}:2379\n{commands}")

    with Writer(former.client(), LIGHT) as writer:
        # A destroy gives an unfinished adoption up.
        stack.kill_up_when("etcd-1-member created")
        assert programs(former)[0] != own_programs[0]
        assert "ADOPTION UNFINISHED" in stack.status().text
        assert not checks.passes("adopted", run, own_id)
        assert "handed back" in stack.action("destroy", "--yes", "--skip-preview")
        former.await_health()
        assert programs(former) == own_programs
        assert former.shell(1, "ls /etc/etcd/etcd /usr/local/sbin/etcd-node", check=False) == ""

        # An update finishes it, and keeps to its saved plan.
        stack.kill_up_when("etcd-1-member created")
        assert f"the adoption of {former.cluster_id} continues" in stack.save_plan().text
        done = stack.up().text
    assert "taken over" in done, done
    assert "Cluster etcd is adopted" in done
    assert writer.lost() == []
    former.await_health()
    assert checks.passes("adopted", run, own_id)
    assert former.member_ids() == ids
    assert former.call("lease/timetolive", {"ID": lease, "keys": True})["keys"] == [
        encoded("/leader")
    ]
    assert not {*programs(former)} & {*own_programs}
    assert served_certificate(former.address(1)) == certificate

    stack.write(described(former))
    preview = stack.preview()
    assert preview.changed == {}, preview.text
    assert "drifted" not in preview.text, preview.text
    assert AUTH_IS_OFF in preview.text

    with checks.proves("authentication", run):
        secure(stack, former)
    assert f"{connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4)):x}" == former.cluster_id
    assert served_certificate(former.address(1)).issuer != certificate.issuer
    status = stack.status()
    assert status.status == 0, status.text
