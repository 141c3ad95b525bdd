"""Outputs in a client's `hosts`, and the record of its servers."""

import pulumi
import pytest

from etcd_component import ClientArgs, EtcdCluster, ServerArgs
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.inventory.arguments.table import CLUSTER
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.model import Delivery, Login, Node, resource_types, stored_servers
from etcd_component.resources.components.provider_names import to_python_arguments
from etcd_component.ssh import client
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.program import recording
from tests.unit.resources.programs import ADDRESS, nodes, record, said, unknown

__all__ = ["said"]

A, B = "10.10.20.10", "10.10.20.11"


@pytest.fixture(autouse=True)
def _no_connection(monkeypatch):
    monkeypatch.setattr(client.SshClient, "start", lambda *_, **__: pytest.fail("it has connected"))


def cluster(hosts, name="etcd", member=ADDRESS):
    clients = {"pg": ClientArgs(kind="patroni", prefix="/pg/main/", hosts=hosts)}
    return EtcdCluster(name, nodes(member, clients=clients))


def output(result, name="etcd"):
    return result.resources[resource_types.SERVERS, f"{name}-servers"].outputs["deliveries"]


def recorded(result, name="etcd"):
    secret = output(result, name)
    assert recording.SECRET in secret
    servers = stored_servers.decode(secret["value"])["pg"].servers
    return [f"{each.login.user}@{each.address}" for each in servers]


@pytest.mark.parametrize(
    ("hosts", "expected"),
    [
        (lambda late: [B, late], [f"root@{B}", f"root@{A}"]),
        (lambda late: late.apply(lambda a: [ServerArgs(address=a, ssh_user="b")]), [f"b@{A}"]),
        (lambda late: [{"address": B, "ssh_user": late.apply(lambda _: "c")}], [f"c@{B}"]),
    ],
)
def test_a_server_may_depend_on_its_cluster(hosts, expected):
    def program():
        late, resolve = pulumi.deferred_output()
        made = cluster(hosts(late))
        address = pulumi.Output.unsecret(pulumi.Output.all(**made.outputs).apply(lambda _: A))
        opts = pulumi.ResourceOptions(depends_on=[made])
        resolve(pulumi.Stash("database", input=address, opts=opts).output)

    result = record(program)
    assert recorded(result) == expected
    assert not any("database" in each.depends_on for each in result.resources.values())


def test_a_failed_or_invalid_output_leaves_out_only_its_server(said):
    result = record(lambda: cluster([unknown(), pulumi.Output.from_input("no address"), A]))
    assert recorded(result) == [f"root@{A}"]
    assert "clients.pg.hosts[0] has no value" in str(said)
    assert 'clients.pg.hosts[1]: "no address" is neither' in str(said)


def test_a_preview_knows_the_cluster_without_its_servers():
    result = record(lambda: pulumi.Stash("user", input=cluster(unknown()).endpoints), preview=True)
    assert result.stash("user").inputs["input"] == [f"{ADDRESS}:2379"]
    assert output(result) == recording.UNKNOWN


def test_a_plain_entry_beside_an_output_is_checked_first():
    with pytest.raises(pulumi.RunError, match=r"hosts\[1\].ssh_usr: .*did you mean ssh_user"):
        record(lambda: cluster([unknown(), {"address": A, "ssh_usr": "a"}]))


def test_clients_of_two_components_share_no_directory(said):
    def program(hosts):
        cluster([A])
        cluster(hosts, "new", "10.10.10.11")

    with pytest.raises(pulumi.RunError, match="is also used by the client pg of the cluster"):
        record(lambda: program([A]))
    result = record(lambda: program(pulumi.Output.from_input([A, B])))
    assert recorded(result, "new") == [f"root@{B}"]
    assert "is also used by" in str(said)


def test_a_review_assumes_the_recorded_servers_for_outputs():
    last = Delivery((Node(A, Login(A, 22, "former")), Node(B, Login(B, 22, "former"))))
    previous = StackRecord(clusters={"etcd": ClusterRecord("etcd", deliveries={"pg": last})})
    pg = {"kind": "patroni", "prefix": "/pg/", "hosts": [{"address": A, "sshUser": "a"}, UNKNOWN]}
    values = to_python_arguments(nodes(ADDRESS, clients={"pg": pg}), CLUSTER)
    loaded = load_arguments("etcd", values, {}, previous=previous, offline=True)
    assert [each.login.user for each in loaded.servers] == ["a", "former"]
    assert loaded.unknown == ()
