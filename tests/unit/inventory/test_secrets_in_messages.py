"""No error or warning repeats a secret that a typing error has put into a key or another value."""

import json
import time

import pytest
import yaml

from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.model.errors import InvalidInventory
from etcd_component.state.records.stack import UNAVAILABLE

HOST = "etcd:\n  hosts:\n    a:\n      etcd_seq: 1\n"
VARS = HOST + "  vars:\n    "
TREE = yaml.safe_load(HOST)
MISTYPED = [
    "{name}:hunter2",
    "{name}=hunter2",
    "{name} = hunter2",
    "{name}:\xa0hunter2",
    "{name} hunter2",
    "{name}:4711",
    "{name}:hunter2 hunter3",
    "{name}:hunter2,hunter3",
    "{name}:hunter2: hunter3",
    "'{name}: hunter2'",
    "{name}x:hunter2",
]


def messages(load, *args, **options):
    """The errors of a load, or else its warnings."""
    try:
        text = "\n".join(load(*args, offline=True, **options).warnings)
    except InvalidInventory as invalid:
        text = f"{invalid}\n{invalid!r}"
    assert "hunter" not in text.lower()
    assert "4711" not in text
    return text


@pytest.fixture
def of_files(tmp_path_factory):
    def load(text, files=(), **settings):
        file = write(tmp_path_factory.mktemp("site"), {FILE: text, **dict(files)})
        return messages(inventory.load, {"inventoryFile": str(file), **settings}.get, {})

    return load


@pytest.mark.parametrize("mistyped", MISTYPED)
@pytest.mark.parametrize(
    ("text", "name", "place"),
    [
        (HOST + "  vars: {%s}", "etcd_root_password", "etcd.vars."),
        ("etcd: {hosts: {a: {etcd_seq: 1, %s}}}", "etcd_ca_key", "etcd.hosts.a."),
        ("etcd: {hosts: {a: {etcd_seq: 1}}, %s}", "etcd_root_password", "etcd."),
        (VARS + "etcd_users: {app: {roles: [root], %s}}", "password", "etcd_users.app."),
        (VARS + "etcd_clients: {pg: {kind: patroni, %s}}", "password", "etcd_clients.pg."),
        (VARS + "etcd_backup: {%s}", "passphrase", "etcd_backup."),
        (VARS + "etcd_backup: {targets: {s3: {kind: s3, %s}}}", "secret_key", "targets.s3."),
        (VARS + "etcd_backup: {targets: {s3: {kind: s3, %s}}}", "access_key", "targets.s3."),
        (VARS + "etcd_backup: {targets: {nas: {kind: sftp, %s}}}", "private_key", "targets.nas."),
        (VARS + "etcd_restore: {from: latest, %s}", "passphrase", "etcd_restore."),
    ],
)
def test_a_key_with_a_secret_is_reported_without_it(of_files, text, name, place, mistyped):
    found = of_files(text % mistyped.format(name=name))
    assert place in found
    assert ": VALUE`" in found


@pytest.mark.parametrize("mistyped", MISTYPED)
@pytest.mark.parametrize("null", [None, ""])
def test_settings_and_arguments_are_reported_without_it(of_files, tmp_path, mistyped, null):
    def fields(name):
        written = yaml.safe_load(f"{{{mistyped.format(name=name)}}}")
        return {key: value or null for key, value in written.items()}

    def of_stack(environ=(), **settings):
        return messages(inventory.load, {"inventory": TREE, **settings}.get, dict(environ))

    def of_arguments(**values):
        values = {"nodes": [{"address": "a", "seq": 1}], **values}
        return messages(load_arguments, "etcd", values, {}, previous=UNAVAILABLE)

    root = fields("etcd_root_password")
    assert "all.yml: etcd_root_password" in of_files(HOST, {"group_vars/all.yml": json.dumps(root)})
    assert "a.yml: etcd_root_password" in of_files(HOST, {"host_vars/a.yml": json.dumps(root)})
    assert "all.vars.etcd_root_password" in of_stack(inventory={**TREE, "all": {"vars": root}})
    assert "etcd_monitor." in of_stack(etcd_monitor={"host": "m", **fields("ansible_password")})
    of_stack(secrets={"etcd": root})
    (site := tmp_path / "site.yml").write_text(json.dumps(fields("sshPrivateKeyPassphrase")))
    assert "site.yml: " in of_stack({"ETCD_SITE": str(site)})
    assert ": VALUE`" in of_arguments(**fields("root_password"))
    assert "ssh." in of_arguments(ssh=fields("private_key_passphrase"))
    assert "users.app." in of_arguments(users={"app": {"roles": ["root"], **fields("password")}})


def test_a_setting_that_was_set_with_an_equals_sign_is_reported_without_its_value():
    environ = {"PULUMI_CONFIG": json.dumps({"etcd:etcd_root_password=hunter2": "x"})}
    assert "etcd:etcd_root_password" in messages(inventory.load, {"inventory": TREE}.get, environ)


@pytest.mark.parametrize(
    ("text", "place"),
    [
        # The rest of a secret after a comma, and misspelt names.
        (VARS + "etcd_users: {app: {roles: [root], password: x,hunter2}}", "etcd_users.app."),
        (VARS + "etcd_users: {app: {roles: [root], pasword:hunter2}}", "etcd_users.app."),
        (HOST + "  vars: {etcd_options: {}, etcd_root_password: x,hunter-2}", "etcd.vars."),
        (VARS + "etcd_restore: {identity:AGE-SECRET-KEY-1HUNTER2}", "etcd_restore.identity"),
        (HOST + "  vars: {etcd_options: {}, ansible_password=hunter-2}", "vars.ansible_password"),
        # In the place of a name.
        (HOST + "all: {hosts: {a: , ansible_password=hunter2: {etcd_port: 1}}}", "all.hosts."),
        ("etcd: {hosts: {a ansible_password=hunter2: {etcd_seq: 1}}}", "etcd.hosts.a "),
        ("etcd:\n  hosts:\n    ansible_password:hunter2", FILE),
        (HOST + "etcd_root_password=hunter2: x", "etcd_root_password"),
        (VARS + "etcd_users: {password:hunter2}", "etcd_users.password"),
        (VARS + "etcd_options: {etcd_root_password:hunter2}", "etcd_options.etcd_root_password"),
        (VARS + "etcd_users: {app: {roles: [root, password:hunter2]}}", "app.roles"),
        (HOST + "  vars: {etcd_root_password:hunter2, etcd_root_password:hunter2}", "vars."),
        (VARS + "etcd_users: {a: {password:hunter2, password:hunter2}}", "line 6"),
        # Text instead of a mapping, and lines that continue the value above them.
        (VARS + "etcd_root_password:hunter2", "etcd.vars"),
        (VARS + "etcd_users:\n      app:\n        password:hunter2", "etcd_users.app"),
        (VARS + "etcd_backup:\n      passphrase=hunter2", "etcd_backup"),
        (VARS + "etcd_restore:\n      passphrase:hunter2", "etcd_restore"),
        (VARS + "etcd_cluster: etcd\n      etcd_root_password:hunter2", "vars.etcd_cluster"),
        (HOST + "        ansible_password:hunter2", "a.etcd_seq"),
        (HOST + "      ansible_user: admin ansible_ssh_pass=hunter2", "a.ansible_user"),
        (VARS + "etcd_backup:\n      every: 1h\n        passphrase:hunter2", "etcd_backup.every"),
        # A mapping instead of a value.
        (VARS + "etcd_cluster:\n      etcd_root_password: hunter2", "vars.etcd_cluster"),
        (VARS + "etcd_users: {app: {roles: {password: hunter2}}}", "app.roles"),
        (VARS + "etcd_restore: {from: {identity: AGE-SECRET-KEY-1HUNTER2}}", "restore.from"),
    ],
)
def test_a_misplaced_secret_is_reported_without_it(of_files, text, place):
    assert place in of_files(text)


@pytest.mark.parametrize(
    "secret",
    [
        *(f"{start}hunter2" for start in ("!", "!!", "!hunter!", "*", "@", "`", "%", "|", ">")),
        *(f"{start}hunter2" for start in ("'", '"', '"\\', "[", "{", "- ", "x: ", "!<", "&$")),
        "!<hunter2>",
        "!!hunter2 hunter3",
        "hunter2\n    etcd_port:hunter3\n    a: b",
        "hunter2\n    etcd_root_password: hunter3",
    ],
)
def test_an_error_of_yaml_does_not_quote_a_secret(of_files, secret):
    found = of_files(f"{VARS}etcd_root_password: {secret}")
    assert ", line " in found or "vars.etcd_root_password" in found


@pytest.mark.parametrize("host", ["db1:22", "[::1]:22", "etcd[1:3]", "identity:22", "compass:22"])
def test_hosts_are_shown_as_they_are(of_files, host):
    found = of_files(f"etcd: {{hosts: {{'{host}': {{etcd_seq: 1}}}}}}")
    assert f"etcd.hosts.{host}: " in found
    assert "VALUE" not in found


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("etcd:inventory: {}", "vars.etcd:inventory is ignored: it is a setting of the stack"),
        ("etcd:inventory:", "vars.etcd:inventory is ignored: it is a setting of the stack"),
        ("etcd_prot:", "vars.etcd_prot: unknown parameter; did you mean etcd_port?"),
        ("etcd_root_password:", "vars.etcd_root_password: it has no value"),
        ("etcd_users: {app: {roles: }}", "app.roles: it has no value"),
        ("etcd_backup: {pasphrase: hunter2}", "pasphrase: unknown field; did you mean passphrase?"),
    ],
)
def test_other_keys_are_shown_as_they_are(of_files, line, message):
    assert message in of_files(VARS + line)


def test_a_huge_key_is_reported_quickly():
    tree = {"etcd": {**TREE["etcd"], "a" * 100_000 + " password:hunter2": 1}}
    began = time.process_time()
    assert ": VALUE`" in messages(inventory.load, {"inventory": tree}.get, {})
    assert time.process_time() - began < 5


def test_a_password_may_look_like_a_mistyped_line(tmp_path):
    file = write(tmp_path, {FILE: VARS + "etcd_root_password: 'my password:a,b'"})
    plan = inventory.load({"inventoryFile": str(file)}.get, {}, offline=True)
    assert plan.clusters[0].settings.root_password == "my password:a,b"


@pytest.mark.parametrize("null", [None, ""])
@pytest.mark.parametrize("joint", [":", "=", " "])
@pytest.mark.parametrize(
    "text",
    [
        "etcd: {etcd_backup: {passphrase%shunter2}}",
        "etcd: {etcd_root_password%shunter2}",
        "etcd: {etcd_users: {app%shunter2}}",
        "{etcd_root_password%shunter2}",
    ],
)
def test_a_mistyped_secret_of_the_stack_is_refused(text, joint, null):
    """Backups would lack their passphrase."""
    secrets = json.loads(json.dumps(yaml.safe_load(text % joint)).replace("null", json.dumps(null)))
    tree = yaml.safe_load(VARS + "etcd_backup: true\n    etcd_users: {app: {roles: [root]}}")
    found = messages(inventory.load, {"inventory": tree, "secrets": secrets}.get, {})
    assert "configuration error" in found
    assert "etcd:secrets" in found
