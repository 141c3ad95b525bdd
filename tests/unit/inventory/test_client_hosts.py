"""The `hosts` of a client, their logins, and the other fields of a delivery."""

from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from etcd_component import inventory
from etcd_component.model import Delivery, Login, Node
from etcd_component.ssh import client, dial
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

A, B, MEMBER = "10.10.20.10", "10.10.20.11", "10.10.10.10"
PATRONI = {"kind": "patroni", "prefix": "/pg/main/"}
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh"
GROUPS = f"""
master: {{hosts: {{{A}: }}}}
replica: {{hosts: {{"10.10.20.[11:11]": }}}}
postgres_cluster: {{children: {{master: , replica: }}}}
balancers: {{}}
"""


def tree(member=None, others=None, **fields):
    clients = {"pg": PATRONI | fields, **(others or {})}
    hosts = {MEMBER: {"etcd_seq": 1, **(member or {})}}
    return {"etcd": {"hosts": hosts, "vars": {"etcd_clients": clients}}, **yaml.safe_load(GROUPS)}


def logins(clusters):
    return {each.address: each.login for each in clusters[0].settings.deliveries["pg"].servers}


@pytest.mark.parametrize(
    "hosts",
    [
        *([A, B], f"{A}, {B}", "10.10.20.[10:11]", [f" {A} ", f"{B}:22"]),
        *({A: None, B: ""}, [{A: {}}, {"address": B}]),
        *(
            "postgres_cluster",
            ["master", "replica", "balancers"],
            ["postgres_cluster", "master", A],
        ),
    ],
    ids=str,
)
def test_spellings(read, hosts):
    assert [*logins(read(tree(hosts=hosts))[0])] == [A, B]


@pytest.mark.parametrize(
    "hosts",
    [["master", "replicas"], ["Replica"], {"replicas": None}, [{"replcia": {"ansible_port": 2}}]],
    ids=str,
)
def test_a_name_in_a_list_that_resembles_a_group_gets_a_warning(read, hosts):
    assert "did you mean the group replica?" in " ".join(read(tree(hosts=hosts))[1])


def test_an_unknown_name_beside_a_group_gets_a_warning(read):
    assert "is taken for a machine" in " ".join(read(tree(hosts=["standbys", "master"]))[1])


@pytest.mark.parametrize("host", ["db1", "replica2", {"replica1": {"ansible_host": B}}], ids=str)
def test_a_machine_gets_no_such_warning(read, host):
    given = tree(hosts=[host]) | {"any": {"hosts": {"replica2": None}}}
    assert "is taken for a machine" not in " ".join(read(given)[1])


def test_the_other_fields(read):
    fields = {"directory": "/etc/patroni/etcd/", "owner": "pg", "config": "/etc/patroni.yml"}
    (cluster,), _ = read(tree(hosts=A, unit="patroni@16-main", restart="no", **fields))
    assert replace(cluster.settings.deliveries["pg"], servers=()) == Delivery(
        (), "/etc/patroni/etcd", "pg", "patroni@16-main.service", "/etc/patroni.yml"
    )
    assert read(tree())[0][0].settings.clients[0].delivery is None


def test_each_server_has_its_own_login(read):
    hosts = [MEMBER, "unlisted:2200", {A: {"ansible_ssh_user": "own"}}, B]
    given = tree({"ansible_host": "192.0.2.1", "ansible_user": "member"}, hosts=hosts)
    given["etcd"]["vars"]["ansible_user"] = "cluster"
    given["postgres_cluster"]["vars"] = {"ansible_user": "parent", "ansible_ssh_port": "2222"}
    given["replica"]["vars"] = {"ansible_user": "child"}
    assert [f"{e.user}@{e.host}:{e.port}" for e in logins(read(given)[0]).values()] == [
        *("member@192.0.2.1:22", "cluster@unlisted:2200", f"own@{A}:2222", f"child@{B}:2222")
    ]


def test_folders_of_variables_apply(tmp_path):
    for name, body in {
        "hosts.yml": tree(hosts="postgres_cluster"),
        "group_vars/postgres_cluster.yml": {"ansible_user": "dba", "ansible_port": "{{ port }}"},
        f"host_vars/{B}.yml": {"ansible_user": "own"},
    }.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(yaml.safe_dump(body))
    settings = {"inventoryFile": str(tmp_path / "hosts.yml"), "sshPort": "22"}
    loaded = inventory.load(settings.get, {}, offline=True)
    assert [each.login.user for each in loaded.servers] == ["dba", "own"]
    assert any("ansible_port is ignored" in each for each in loaded.warnings)


def test_a_cluster_of_pigsty(read):
    given = inventory.read_file(Path(__file__).parent / "data/pigsty/full.yml")
    given["all"]["vars"]["etcd_clients"] = {"pg": PATRONI | {"hosts": "pg-test"}}
    assert [*logins(read(given)[0])] == ["10.10.10.11", "10.10.10.12", "10.10.10.13"]


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"hosts": []}, "it is empty"),
        ({"hosts": True}, "list the servers"),
        ({"hosts": "balancers"}, "its group has no hosts"),
        ({"hosts": "postgres_clustr"}, "did you mean postgres_cluster"),
        ({"hosts": "master:replica"}, "is a pattern"),
        ({"hosts": ["postgres_cluster:!master"]}, "is a pattern"),
        ({"hosts": "{{ groups.master }}"}, "Jinja"),
        ({"hosts": ["db1", "DB1"]}, "db1 is listed twice"),
        ({"hosts": [A, {"db": {"ansible_host": A}}]}, f"the same machine as {A}"),
        ({"hosts": ["10.10.20.300"]}, "not an IPv4 address"),
        ({"hosts": [f"admin@{A}"]}, "set ansible_user"),
        ({"hosts": ["db[1:999999999]"]}, "more than 1000 servers"),
        ({"hosts": [{"host": A}]}, "neither an address nor"),
        ({"hosts": {A: {"ansible_usr": "a"}}}, "did you mean ansible_user"),
        ({"restart": True}, "never restarts Patroni"),
        ({"kind": "generic", "restart": True}, "but no unit"),
        ({"kind": "vip-manager", "config": "/etc/a.yml"}, "has no config"),
        ({"directory": "etcd"}, "not an absolute path"),
        ({"directory": "/etc/a/../ssh"}, "contains .."),
        ({"directory": "/run/pg"}, "emptied at a reboot"),
        *(({"directory": each}, "other programs") for each in ("/", "/etc", "/etc/patroni/")),
        ({"config": "/etc/patroni"}, "is a directory"),
        ({"config": "/dev/null"}, "system file"),
        ({"config": "/etc/etcd-client/pg/patroni.yml"}, "whose files an update replaces"),
        ({"unit": "reboot.target"}, "not the name of a service"),
        ({"owner": "postgres:postgres"}, "not a user name"),
        ({"hosts": MEMBER, "directory": "/data/etcd/pg"}, "/data/etcd of the member etcd-1"),
        ({"hosts": MEMBER, "unit": "etcd"}, "its unit is that of the member"),
    ],
    ids=str,
)
def test_one_error_with_its_place(errors, fields, words):
    (error,) = errors(tree(**{"hosts": [A], **fields}))
    assert error.location.startswith("etcd.vars.etcd_clients.pg")
    assert words in str(error)


def test_fields_need_hosts(errors):
    (error,) = errors(tree(owner="postgres", unit="patroni"))
    assert error.problem == "it has owner and unit, but no hosts"


@pytest.mark.parametrize("field", [{"directory": "/srv/pg"}, {"config": "/etc/patroni/a.yml"}])
def test_two_clients_share_no_path_on_a_server(errors, field):
    def with_other(host):
        return errors(tree(hosts=[A], others={"b": PATRONI | field | {"hosts": [host]}}, **field))

    assert "is also used by the client b" in with_other(A)[-1].problem
    assert not with_other(B)


def test_namesakes_of_two_clusters_need_two_directories(errors):
    other = PATRONI | {"hosts": [A]}
    vars_ = {"etcd_cluster": "new", "etcd_clients": {"pg": other}}
    given = tree(hosts=[A]) | {"new": {"hosts": {"10.10.10.11": {"etcd_seq": 1}}, "vars": vars_}}
    assert "the client pg of the cluster new" in errors(given)[0].problem
    other["directory"] = "/etc/etcd-client/pg-new"
    assert not errors(given)


def test_nothing_connects_to_the_machine_of_a_lost_member(read):
    given = tree({"etcd_lost": True}, hosts=[MEMBER])
    given["etcd"]["hosts"] |= {f"10.10.10.1{n}": {"etcd_seq": n} for n in (2, 3)}
    assert "which is lost" in logins(read(given)[0])[MEMBER].obstacle[0]


@pytest.fixture
def checking(context, tmp_path, monkeypatch):
    """A context that checks host keys, and fails the test for a connection."""
    for owner, name in (client.SshClient, "start"), (dial, "host_key_types"), (dial, "host_keys"):
        monkeypatch.setattr(owner, name, lambda *_, **__: pytest.fail("it has connected"))
    (file := tmp_path / "known").write_text(f"{MEMBER},{B} {KEY}\n{B} {KEY[:-4]}YmJi\n")
    settings = replace(context.login_settings, check_host_keys=True, known_hosts=file)
    return replace(context, login_settings=settings)


def test_an_unknown_host_key_only_warns_and_its_server_is_never_dialled(read, checking):
    clusters, warnings = read(tree(hosts=[A, B]), context=checking)
    (warning,) = (each for each in warnings if "gets no files" in each)
    assert f"ssh-keyscan -t ed25519,ecdsa -p 22 {A}" in warning
    with pytest.raises(InspectionError, match="the host key of"):
        client.run_once(logins(clusters)[A], "true", b"", 1)
    with client.open_temporary(logins(clusters)[B]) as known:
        assert len((known.directory / "node.known").read_text().splitlines()) == 2


def test_a_first_use_is_pinned_before_anything_is_sent(read, checking):
    pinned = Delivery((Node(A, Login(A, 22, "root", host_key=KEY)),))
    previous = StackRecord(clusters={"etcd": ClusterRecord("etcd", deliveries={"old": pinned})})
    settings = replace(checking.login_settings, trust_on_first_use=True)
    context = replace(checking, login_settings=settings, previous=previous)
    found = logins(read(tree(hosts=[A, "new"]), context=context)[0])
    assert (found[A].host_key, found[A].obstacle) == (KEY, ())
    assert "not pinned" in found["new"].obstacle[0]
