"""With `sshTransport: openssh`, a login has what the stack says, and nothing of a person."""

from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from etcd_component import inventory
from etcd_component.cli.stack import Stack
from etcd_component.inventory.arguments.loading import load_arguments, load_monitor
from etcd_component.model import InvalidInventory, Login, Node
from etcd_component.model.login import AUTHORITY, OWN_PORT, OWN_USER, Transport
from etcd_component.ssh.diagnosis import failures
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.codes import Code
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import export, stack_of
from tests.unit.inventory.samples import ADDRESS, tree

KEY, RSA = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA==", "ssh-rsa AAAAB3NzaC1yc2E="
OPENSSH = {"sshTransport": "openssh"}
KEY_FILE = "ansible_ssh_private_key_file"


@pytest.fixture(autouse=True)
def home(context, tmp_path, monkeypatch):
    """The project is `project` in it, and its known_hosts has one key for every host."""
    for name in ".ssh", "project/stacks":
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "project/Pulumi.yaml").touch()
    (tmp_path / ".ssh/known_hosts").write_text(f"* {KEY}\n")
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def load(vars_=(), host=(), environ=(), previous=None, **settings):
    get = {"inventory": tree(dict(vars_), host), **OPENSSH, **settings}.get
    return inventory.load(get, {"HOME": str(Path.home()), **dict(environ)}, previous=previous)


def login(*values, **settings):
    return load(*values, **settings).nodes["etcd-1"].login


def arguments(ssh=(), **node):
    values = {"nodes": [{"seq": 1, "address": ADDRESS, **node}], "ssh": dict(ssh)}
    loaded = load_arguments("etcd", values, {"HOME": str(Path.home())}, previous=UNAVAILABLE)
    return loaded.nodes["etcd-1"].login


def error_of(call, *values, **more):
    with pytest.raises(InvalidInventory) as raised:
        call(*values, **more)
    (error,) = raised.value.errors
    return error


@pytest.mark.parametrize(
    ("host", "stack"),
    [
        ({"ansible_host": "-oProxyJump"}, {}),
        ({"ansible_host": "a b"}, {}),
        ({"ansible_user": "-l"}, {}),
        ({}, {"sshBastion": "-J"}),
        ({}, {"sshBastion": 'a"b@gate'}),
        ({}, {"sshBastion": "a\nb@gate"}),
        ({}, {"sshBastion": "gate", "sshBastionPrivateKeyFile": "a\nb"}),
    ],
)
def test_what_ssh_would_misread_is_refused(host, stack):
    assert error_of(load, {}, host, **stack).location.endswith([*host, *stack][-1])


def test_what_the_stack_does_not_say_is_left_to_each_person(home):
    (home / ".ssh/config").write_text("User ada\nPort 2200\nHostName a.invalid\nProxyJump a,b\n")
    found = login(environ={"SSH_AUTH_SOCK": str(home / "dead")})
    expected = Login(ADDRESS, OWN_PORT, OWN_USER, sudo=True, host_key=KEY)
    assert found == replace(expected, transport=Transport.OPENSSH)
    assert not found.is_personal


def test_the_stacks_settings_apply_and_a_host_overrides_them():
    stack = {"sshUser": "ops", "sshPort": 2222, "sshBastion": "gate", "sshBootTimeout": "1m"}
    found = login(sshPrivateKeyFile="~/team", sshBastionPrivateKeyFile="keys/gate", **stack)
    assert (found.user, found.port, found.key_file, found.boot_seconds) == (
        "ops",
        2222,
        "~/team",
        60,
    )
    gate = Login("gate", OWN_PORT, "ops", host_key=KEY, key_file="keys/gate")
    assert found.bastion == replace(gate, transport=Transport.OPENSSH)
    own = {"ansible_host": "Db_1", "ansible_user": "dba", "ansible_port": 22, KEY_FILE: "./db"}
    found = login({}, own, **stack)
    assert (found.host, found.user, found.port, found.key_file) == ("Db_1", "dba", 22, "db")
    assert login(sshHostKeyChecking=False).host_key is None


@pytest.mark.parametrize(
    ("host", "stack", "sudo"),
    [
        ({}, {"sshUser": "root"}, False),
        ({}, {"sshSudo": False}, False),
        ({"ansible_become": True}, {"sshSudo": False}, True),
        ({"ansible_become": False}, {}, False),
    ],
)
def test_sudo_is_used_unless_the_stack_rules_it_out(host, stack, sudo):
    assert login({}, host, **stack).sudo is sudo


def test_the_monitor_servers_and_lost_machines_have_the_transport():
    clients = {"etcd_clients": {"app": {"kind": "generic", "prefix": "/a/", "hosts": ["db"]}}}
    loaded = load(clients, etcd_monitor={"host": "watch"})
    assert [each.login.uses_openssh for each in (loaded.monitor.node, *loaded.servers)] == [
        True
    ] * 2
    values = {"host": "watch", "ssh": {"transport": "openssh"}}
    environ = {"HOME": str(Path.home())}
    assert load_monitor(values, [], environ, previous=UNAVAILABLE).monitor.node.login.uses_openssh
    hosts = {f"n{seq}.invalid": {"etcd_seq": seq, "etcd_lost": seq == 3} for seq in (1, 2, 3)}
    (cluster,) = load(inventory={"etcd": {"hosts": hosts}}).clusters
    assert cluster.instances[2].node.login.uses_openssh


@pytest.mark.parametrize("start", [".", "stacks"])
def test_a_relative_key_file_starts_from_the_project(home, monkeypatch, start):
    (home / "project/hosts").mkdir()
    (file := home / "project/hosts/all.yml").write_text(yaml.dump(tree({KEY_FILE: "../keys/a"})))
    (site := home / "site.yml").write_text("sshPrivateKeyFile: keys/b\n")
    monkeypatch.chdir(start)
    assert login(sshPrivateKeyFile="keys/c").key_file == "keys/c"
    assert login({KEY_FILE: "keys/d"}).key_file == "keys/d"
    assert login(inventory=None, inventoryFile=str(file)).key_file == "hosts/../keys/a"
    assert login(environ={"ETCD_SITE": str(site)}).key_file == "~/keys/b"


def test_a_relative_key_file_outside_the_home_stays_relative(home, tmp_path_factory):
    (site := tmp_path_factory.mktemp("site") / "site.yml").write_text("sshPrivateKeyFile: a\n")
    stored = login(environ={"ETCD_SITE": str(site)}).key_file
    assert stored.startswith("../")
    assert (home / "project" / stored).resolve() == site.with_name("a")


def test_a_project_with_main_starts_from_the_programs_directory(home):
    (home / "project/Pulumi.yaml").write_text("main: stacks/\n")
    (site := home / "project/site.yml").write_text("sshPrivateKeyFile: stacks/key\n")
    assert login(environ={"ETCD_SITE": str(site)}).key_file == "key"


@pytest.mark.parametrize(
    ("name", "value", "code"),
    [
        ("sshPrivateKey", PRIVATE_KEY, "secret-with-openssh"),
        ("sshPrivateKeyPassphrase", "sesame", "secret-with-openssh"),
        ("sshPrivateKeyFile", "/keys/100%", "misread-key-file"),
        ("sshBastionPrivateKeyFile", 'a"b', "misread-key-file"),
        ("sshPrivateKeyFile", "~/100%", "misread-key-file"),
    ],
)
def test_a_setting_that_cannot_apply_is_refused_by_name(name, value, code):
    error = error_of(load, sshBastion="gate", **{name: value})
    assert (error.location, error) == (f"etcd:{name}", Code(code))
    assert "secret" not in code or value not in str(error)


def test_the_words_for_the_keys_of_one_machine():
    error = error_of(load, {KEY_FILE: "/keys/%h"})
    assert error.problem.startswith(f"{KEY_FILE} has % in its path")
    error = error_of(arguments, {"transport": "openssh"}, ssh_private_key=PRIVATE_KEY)
    assert error.problem.startswith('`ssh_private_key` cannot apply with `ssh.transport="openssh"`')
    assert error.fix.startswith("omit it, and `ssh-add` the key")
    ssh = {"transport": "openssh", "bastion": "gate", "bastion_private_key": PRIVATE_KEY}
    assert "`ssh.bastion_private_key`" in error_of(arguments, ssh).problem


def test_an_absolute_key_file_is_stored_as_written(home):
    for key in "/keys/a", f"{home}/a", f"{home}/project/a":
        assert login({KEY_FILE: key}).key_file == login(sshPrivateKeyFile=key).key_file == key
        assert login(sshBastion="gate", sshBastionPrivateKeyFile=key).bastion.key_file == key
        monitor = load(etcd_monitor={"host": "watch", KEY_FILE: key}).monitor
        assert monitor.node.login.key_file == key


def test_a_server_may_have_an_absolute_key_file():
    hosts = [{"address": "db", KEY_FILE: "/keys/a"}]
    loaded = load({"etcd_clients": {"app": {"kind": "generic", "prefix": "/a/", "hosts": hosts}}})
    (server,) = loaded.servers
    assert (server.login.obstacle, server.login.key_file) == ((), "/keys/a")


def test_the_key_of_a_flag_may_be_anywhere(monkeypatch):
    monkeypatch.delenv("ETCD_SITE", raising=False)
    stack = Stack("prod", nodes=[ADDRESS], ssh_key="/keys/a", ssh_transport="openssh")
    vars(stack).update(values={}, previous=UNAVAILABLE)
    assert stack.configuration().nodes["etcd-1"].login.key_file == "/keys/a"


@pytest.mark.parametrize(
    ("text", "pin", "principal"),
    [(f"{RSA} root@vm", RSA, ""), (f"@cert-authority *.example {KEY}", AUTHORITY + KEY, ADDRESS)],
)
def test_only_openssh_takes_rsa_or_a_ca_as_host_key(text, pin, principal):
    found = arguments({"transport": "openssh"}, host_key=text)
    assert (found.host_key, found.principal) == (pin, principal)
    error = error_of(arguments, {"private_key": PRIVATE_KEY}, host_key=text)
    assert error.location == "nodes[0].host_key"
    assert error.fix.startswith('set `ssh.transport="openssh"`')


def test_the_pins_of_a_state_apply_without_known_hosts(home):
    (home / ".ssh/config").write_text("Host gate\nHostName gate.invalid\n")
    before = load(sshTransport="builtin", sshPrivateKey=PRIVATE_KEY, sshBastion="gate")
    previous = stack_of(
        parse(export(recorded(*before.clusters, before=LastUpdate()), revealed=True))
    )
    (home / ".ssh/known_hosts").unlink()
    found = login(previous=previous, sshBastion="gate")
    assert (found.host_key, found.bastion.host_key) == (KEY, KEY)


def test_a_server_keeps_its_ca_and_the_name_in_its_certificate():
    pinned = Login("db", OWN_PORT, OWN_USER, host_key=AUTHORITY + KEY, principal="db.example")
    previous = StackRecord()
    vars(previous)["servers"] = (Node("db", pinned),)
    clients = {"etcd_clients": {"app": {"kind": "generic", "prefix": "/a/", "hosts": ["db"]}}}
    (server,) = load(clients, previous=previous).servers
    assert (server.login.host_key, server.login.principal) == (pinned.host_key, "db.example")


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("ansible_password", "`ssh-copy-id USER@HOST`"),
        ("ansible_become_password", "`USER ALL=(ALL) NOPASSWD: ALL`"),
    ],
)
def test_a_password_gets_the_way_to_do_without(name, advice):
    assert any(advice in warning for warning in load({name: "x"}).warnings)


@pytest.mark.parametrize(
    ("port", "user", "command"), [(2222, "ops", "-p 2222 ops@db"), (OWN_PORT, OWN_USER, "db")]
)
def test_so_does_a_server_that_offers_only_passwords(port, user, command):
    log = "ops@db: Permission denied (password,keyboard-interactive).\n"
    assert f"`ssh-copy-id {command}`" in failures.diagnose_login(Login("db", port, user), log)
