"""Arguments give the same clusters and errors as an inventory, under their own names."""

import contextlib
import dataclasses
import json
from dataclasses import replace

import pytest

import etcd_component
from dev.authority import Authority, unlocked
from etcd_component import (
    BackupArgs,
    ClientArgs,
    EtcdClusterArgs,
    InvalidInventory,
    NodeArgs,
    RestoreArgs,
    SshArgs,
    inventory,
)
from etcd_component.advice.terms import Terms, argument_name
from etcd_component.advice.text import render, render_for_arguments
from etcd_component.inventory.arguments import table
from etcd_component.inventory.arguments.loading import load_arguments, load_monitor
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS
from etcd_component.plan.access import root_password
from etcd_component.resources.components.args_mapping import as_mapping
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import record
from tests.unit.helpers.state.exported import export, stack_of

HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA=="
OTHER_KEY = PRIVATE_KEY.replace("bm90", "b3Ro")
SSH = {"user": "admin", "private_key": PRIVATE_KEY}
NEW = LastUpdate()


def node(number=1, **more):
    return {"seq": number, "address": f"10.0.0.{number}", "host_key": HOST_KEY, **more}


@pytest.fixture
def environ(context, tmp_path):
    return {"HOME": str(tmp_path)}


@pytest.fixture
def load(environ):
    def run(previous=NEW, **values):
        values = as_mapping({"nodes": [node()], "ssh": SSH, **values})
        return load_arguments("etcd", values, environ, previous=stack_of(previous))

    return run


@pytest.fixture
def refused(load):
    def run(**values):
        with pytest.raises(InvalidInventory) as raised:
            load(**values)
        return {error.location: f"{error.problem}; {error.fix}" for error in raised.value.errors}

    return run


def test_every_parameter_and_setting_has_an_argument():
    def fields(name):
        return {field.name for field in dataclasses.fields(getattr(etcd_component, name))}

    names = {name for shape in table.SHAPES for name in fields(shape.name)}
    names |= {f"ssh.{name}" for name in fields("SshArgs")}
    assert {*map(argument_name, {*PARAMETERS, *KEYS} - table.WITHOUT_ARGUMENT)} <= names


def outcome(load):
    try:
        return load().clusters
    except InvalidInventory as invalid:
        return sorted(render(error.problem, Terms.ARGUMENTS) for error in invalid.errors)


@pytest.mark.parametrize("name", sorted(PARAMETERS.keys() - table.WITHOUT_ARGUMENT))
def test_an_argument_does_what_its_parameter_does(name, load, environ):
    value, host, vars_ = PARAMETERS[name].example, {"etcd_seq": 3}, {}
    second, cluster = {"seq": 3, "address": "10.0.0.3"}, {}
    is_shared = PARAMETERS[name].level is Level.CLUSTER
    (vars_ if is_shared else host)[name] = value
    # As from another language.
    (cluster if is_shared else second)[argument_name(name)] = json.loads(
        json.dumps(value), parse_int=float
    )
    settings = {
        "inventory": {
            "a": {"hosts": {"10.0.0.2": {"etcd_seq": 2}, "10.0.0.3": host}, "vars": vars_}
        },
        "sshPrivateKey": PRIVATE_KEY,
        "sshHostKeyChecking": "false",
    }
    ssh = SshArgs(private_key=PRIVATE_KEY, host_key_checking=False)
    assert outcome(
        lambda: load(nodes=[node(2, host_key=None), second], ssh=ssh, **cluster)
    ) == outcome(lambda: inventory.load(settings.get, environ, previous=stack_of(NEW)))


def test_all_errors_come_at_once_and_name_their_arguments(refused):
    errors = refused(
        nodes=[
            node(),
            node(2, address="10.0.0.1"),
            node(3, seq=1, hostkey="a"),
            node(4, address="10.0.0.4:22"),
            node(5, seq=None, host_key=PRIVATE_KEY),
            node(6, address=None, peer_port=0, quota=1),
        ],
        ssh={**SSH, "port": 0, "privateKey": "a", "user": ""},
        etcd_safeguard=True,
        install="package",
        roles={"app": [{"permission": "all", "key": "/a"}]},
        clients={"pg": {"kind": "patroni", "prefx": "/a/"}},
    )
    expected = {
        "nodes[1].address": "nodes[0].address has the same address",
        "nodes[2].seq": "has the number 1 too",
        "nodes[2].hostkey": "did you mean host_key?",
        "nodes[3].address": "`ssh_port` is for SSH",
        "nodes[4].seq": "missing",
        "nodes[4].host_key": "not a public",
        "nodes[5].address": "missing",
        "nodes[5].peer_port": "not between",
        "nodes[5].quota": "an argument of EtcdClusterArgs",
        "ssh.port": "not between",
        "ssh.privateKey": "did you mean private_key?",
        "ssh.user": "empty",
        "etcd_safeguard": "did you mean safeguard?",
        "version": '`version` is required with `install="package"`',
        "roles.app[0].permission": "not one of",
        "clients.pg.prefx": "did you mean prefix?",
    }
    assert errors.keys() == expected.keys()
    assert {at: text for at, text in errors.items() if expected[at] not in text} == {}
    assert "PRIVATE" not in str(errors)


@pytest.mark.parametrize("nodes", [None, [], {}, "a", ["10.0.0.1"], [None]], ids=str)
def test_no_usable_nodes_are_one_error(nodes, refused):
    assert [*refused(nodes=nodes)] in (["nodes"], ["nodes[0]"])


def test_a_missing_host_key_names_the_argument(refused):
    assert "`host_key`" in refused(nodes=[node(host_key=None)])["nodes[0]"]


@pytest.mark.parametrize(
    "text", [f"{HOST_KEY}\n", f"{HOST_KEY} root@vm\r\n", f"# vm\nvm ssh-rsa AAAA\nvm {HOST_KEY}\n"]
)
def test_keys_of_a_node_and_of_the_bastion(text, load):
    ssh = {"bastion": "gate", "bastion_host_key": text, "bastion_private_key": PRIVATE_KEY}
    (cluster,) = load(nodes=[node(host_key=text, ssh_private_key=OTHER_KEY)], ssh=ssh).clusters
    login = cluster.instances[0].node.login
    assert (login.host_key, login.private_key) == (HOST_KEY, OTHER_KEY)
    assert (login.bastion.host_key, login.bastion.private_key) == (HOST_KEY, PRIVATE_KEY)


def test_a_generated_password_may_look_like_jinja(load):
    (cluster,) = load(
        root_password="{{a}}", users={"a": {"roles": [], "password": "{{b}}"}}
    ).clusters
    assert (cluster.settings.root_password, cluster.all_users[0].password) == ("{{a}}", "{{b}}")


def test_the_site_file_gives_defaults_but_no_inventory_and_no_monitor(load, environ, yaml_file):
    site = "{sshPort: 2222, archiveUrl: 'http://a/b', inventoryFile: a, etcd_monitor: {host: a}}"
    environ |= {"ETCD_SITE": str(yaml_file(site)), "PULUMI_CONFIG": '{"etcd:size": "3"}'}
    (cluster,) = load().clusters
    assert cluster.settings.archive_url == "http://a/b"
    assert (cluster.instances[0].node.login.port, cluster.instances[0].exporter_port) == (2222, 0)


def test_no_repr_shows_a_secret():
    parts = [
        NodeArgs(seq=1, address="a", ssh_private_key="hidden"),
        ClientArgs(kind="generic", password="hidden"),
        BackupArgs(passphrase="hidden", targets={"a": {"secret_key": "hidden"}}),
        EtcdClusterArgs(nodes=[], ssh={"private_key": "hidden"}, ca_key="hidden"),
    ]
    assert "hidden" not in repr(parts)


@pytest.mark.parametrize(
    ("place", "values"),
    [
        ("nodes", {"nodes": UNKNOWN}),
        ("nodes[0]", {"nodes": [UNKNOWN]}),
        ("nodes[0].seq", {"nodes": [node(seq=UNKNOWN)]}),
        ("clients", {"clients": UNKNOWN, "users": {"a": {"roles": ["pg"]}}}),
        ("clients.pg", {"clients": {"pg": UNKNOWN}}),
        ("version", {"version": UNKNOWN}),
        ("backup", {"backup": UNKNOWN}),
        ("ca_trusted[0]", {"ca_trusted": [UNKNOWN]}),
        ("restore.from", {"restore": RestoreArgs(from_=UNKNOWN, number=1)}),
    ],
)
def test_what_decides_the_resources_must_be_known(place, values, refused):
    errors = refused(**values)
    assert [*errors] == [place]
    assert "not known yet" in errors[place]


CA = Authority()
INPUTS = {
    "address": "10.0.0.1",
    "ssh_host": "192.0.2.1",
    "host_key": HOST_KEY,
    "private_key": PRIVATE_KEY,
    "root_password": "of root",
    "password": "of {{p!g}}",
    "ca_cert": CA.pem,
    "ca_key": unlocked(CA.key),
    "passphrase": "correct horse battery staple",
    "url": "https://s3.example.com",
    "bucket": "backups",
    "access_key": "id",
    "secret_key": "{{secret}}",
}


def with_unknown(*names):
    def some(*keys):
        return {key: UNKNOWN if key in names else INPUTS[key] for key in keys}

    target = {"kind": "s3", **some("url", "bucket", "access_key", "secret_key")}
    return {
        "nodes": [node(**some("address", "ssh_host", "host_key"))],
        "ssh": {"user": "admin", **some("private_key")},
        "clients": {"pg": {"kind": "patroni", "prefix": "/pg/", **some("password")}},
        "backup": {"targets": {"far": target}, **some("passphrase")},
        **some("root_password", "ca_cert", "ca_key"),
    }


def as_on_nodes(cluster):
    backup = cluster.settings.backup
    backup = replace(backup, key=None, recipients=backup.encrypted_for)
    return cluster.instances, replace(cluster.settings, backup=backup)


def test_an_unknown_input_keeps_its_recorded_value(load):
    (cluster,) = load(**with_unknown()).clusters
    previous = parse(export(record(cluster), revealed=True))
    for names in (*([name] for name in INPUTS), INPUTS):
        plan = load(previous, **with_unknown(*names))
        assert (len(plan.unknown), plan.placeholders, plan.warnings) == (len(names), (), ())
        assert as_on_nodes(plan.clusters[0]) == as_on_nodes(cluster), names


def test_an_unknown_input_of_a_new_cluster_gets_a_placeholder(load):
    for names in (*([name] for name in INPUTS), INPUTS):
        plan = load(**with_unknown(*names))
        assert (len(plan.unknown), plan.placeholders) == (len(names), plan.unknown)
    (instance,) = plan.clusters[0].instances
    assert instance.node.address.endswith(".invalid")
    assert instance.node.login.host.endswith(".invalid")


def test_the_monitor_keeps_its_machine_while_that_is_unknown(load, environ):
    clusters = load().clusters
    values = {"host": "10.0.0.9", "listen": "10.0.0.9:8000", "host_key": HOST_KEY, "ssh": SSH}
    plan = load_monitor(values, clusters, environ, previous=stack_of(NEW))
    assert "`exporter_port=2381`" in plan.warnings[0]
    previous = parse(export(record(*clusters, monitor=plan.monitor), revealed=True))
    unknown = dict.fromkeys(values, UNKNOWN)
    assert (
        load_monitor(unknown, clusters, environ, previous=stack_of(previous)).monitor
        == plan.monitor
    )
    assert len(load_monitor(unknown, clusters, environ, previous=stack_of(NEW)).placeholders) == 4
    with pytest.raises(InvalidInventory, match=r"1\. ssh_port: 0 is not"):
        load_monitor({**values, "ssh_port": 0}, clusters, environ, previous=stack_of(NEW))


@pytest.mark.parametrize("field", ["passphrase", "identity"])
def test_a_restore_with_an_unknown_key_does_not_lack_one(field, load):
    plan = load(restore={"from": "a.db.age", "number": 1, field: UNKNOWN})
    assert plan.clusters[0].settings.restore.keys
    assert plan.placeholders == (f"restore.{field}",)


def test_the_review_refuses_another_root_password_but_not_an_unknown_one(load):
    previous = parse(export(record(*load(root_password="old").clusters), revealed=True))

    def refusals(**values):
        (model,) = load(previous, **values).clusters
        return [*root_password.refuse_unknown_password(plan_of(previous, model))]

    (error,) = refusals(root_password="new")
    assert "raise `root_password_generation` to 2" in render_for_arguments(error.remedy)
    assert not refusals(root_password="new", root_password_generation=2)
    assert not refusals(root_password=UNKNOWN)
    assert not refusals(root_password="old", root_password_generation=2)
    assert not refusals(root_password_generation=2)
    assert not refusals(root_password=UNKNOWN, root_password_generation=2)


AROUND = {
    "EtcdClusterArgs": lambda part: part,
    "NodeArgs": lambda part: {"nodes": [node(**part)]},
    "SshArgs": lambda part: {"ssh": part},
    "PermissionArgs": lambda part: {"roles": {"a": [part]}},
    "UserArgs": lambda part: {"users": {"a": part}},
    "ClientArgs": lambda part: {"clients": {"a": {"kind": "generic", "prefix": "/a/", **part}}},
    "ServerArgs": lambda part: {
        "clients": {"a": {"kind": "generic", "prefix": "/a/", "hosts": [{"address": "a", **part}]}}
    },
    "BackupArgs": lambda part: {"backup": part},
    "BackupTargetArgs": lambda part: {"backup": {"targets": {"a": {"kind": "s3", **part}}}},
    "DefragArgs": lambda part: {"defrag": part},
    "RestoreArgs": lambda part: {"restore": {"from": "a", "number": 1, **part}},
}


@pytest.mark.parametrize("shape", table.SHAPES, ids=lambda shape: shape.name)
def test_no_value_causes_a_traceback(shape, environ):
    junk = (None, UNKNOWN, "", "a", 1.5, True, b"a", [[1]], {1: {}}, {"a": None}, {1}, object())
    for part in ({name: value} for name in shape.arguments for value in junk):
        with contextlib.suppress(InvalidInventory):
            if shape is table.MONITOR:
                load_monitor(
                    {"host": "a", **part}, (), environ, previous=stack_of(NEW), offline=True
                )
            else:
                values = {"nodes": [node()], **AROUND[shape.name](part)}
                load_arguments("etcd", values, environ, previous=stack_of(NEW), offline=True)


def test_arguments_take_the_spellings_of_an_inventory(load):
    read = {"permission": "read", "key": "/a"}
    usual = load(zone="1", no_proxy=["a.io", "b.io"], cert_names=["a.io"], roles={"a": [read]})
    assert load(zone=1.0, no_proxy="a.io,b.io", cert_names="a.io", roles={"a": read}) == usual
