"""`etcd:secrets` has the secrets of an inventory file."""

import pytest

from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.inventory.plaintext_secrets import plaintext_warnings
from etcd_component.model.errors import InvalidInventory
from tests.unit.conftest import PRIVATE_KEY

SECRET = "s3cret-{{4711}}-long-enough"
S3 = "kind: s3, url: 'https://s3.example.com', bucket: b"
SFTP = "kind: sftp, host: nas, user: u, directory: /b, host_key: ssh-ed25519 AAAA"


@pytest.fixture
def load(tmp_path, context):
    """Two clusters, `a` and `b.c`, that share their variables."""

    def loaded(vars_, secrets=None):
        text = (
            "one: {hosts: {h: {etcd_seq: 1}}, vars: {etcd_cluster: a}}\n"
            "two: {hosts: {i: {etcd_seq: 1}}, vars: {etcd_cluster: b.c}}\n"
        )
        file = write(tmp_path, {FILE: text, "group_vars/all.yml": vars_})
        settings = {"inventoryFile": str(file), "secrets": secrets}
        return inventory.load(settings.get, {}, offline=True)

    return loaded


def test_each_cluster_gets_its_own_keys_of_targets(load):
    def keys(secret):
        s3 = {"access_key": "id", "secret_key": secret}
        return {"etcd_backup": {"targets": {"s3": s3, "nas": {"private_key": PRIVATE_KEY}}}}

    vars_ = f"etcd_backup: {{targets: {{s3: {{{S3}}}, nas: {{{SFTP}}}}}}}"
    plan = load(vars_, {"a": keys(SECRET), "b.c": keys("other")})
    assert plan.warnings == ()
    (nas, first), (_, second) = (each.settings.backup.targets for each in plan.clusters)
    assert (first.secrets["secret_key"], second.secrets["secret_key"]) == (SECRET, "other")
    assert nas.secrets["private_key"].strip() == PRIVATE_KEY.strip()


@pytest.mark.parametrize("backup", ["true", "daily", "{passphrase: !vault x}"])
def test_a_passphrase_encrypts_backups_in_any_spelling(load, backup):
    secrets = {name: {"etcd_backup": {"passphrase": SECRET}} for name in ("a", "b.c")}
    assert all(
        each.settings.backup.key for each in load(f"etcd_backup: {backup}", secrets).clusters
    )


def test_passwords_replace_those_of_the_inventory_in_one_cluster(load):
    vars_ = "etcd_root_password: shared\netcd_clients: {app: {kind: generic, prefix: /a/}}"
    secrets = {"etcd_root_password": SECRET, "etcd_clients": {"app": {"password": SECRET}}}
    plan = load(vars_, {"a": secrets})
    passwords = [(c.settings.root_password, c.settings.clients[0].password) for c in plan.clusters]
    assert (passwords, plan.warnings) == ([(SECRET, SECRET), ("shared", None)], ())


def test_a_secret_in_a_file_gets_a_warning_with_the_command(load):
    target = f"{S3}, access_key: id, secret_key: k4711"
    first, second = load(f"etcd_backup: {{targets: {{s3: {{{target}}}}}}}").warnings
    assert "all.yml: etcd_backup.targets.s3.secret_key is a secret in plain text" in first
    assert "--secret --path 'etcd:secrets.a.etcd_backup.targets.s3.secret_key'" in first
    assert """'etcd:secrets["b.c"].etcd_backup.targets""" in second
    assert "k4711" not in first + second


@pytest.mark.parametrize(
    ("secrets", "message"),
    [
        ({"one": {"etcd_root_password": SECRET}}, "no such cluster; begin its path .* such as a"),
        ({"etcd_backup": {"passphrase": SECRET}}, "rm --path 'etcd:secrets.etcd_backup'"),
        ({"a": SECRET}, "etcd:secrets.a: it is text, not a mapping"),
        ({"a": {"etcd_port": SECRET}}, "etcd:secrets.a.etcd_port: it is not a secret"),
        ({"a": {"etcd_restore": {"passphrase": SECRET}}}, "has no etcd_restore for this cluster"),
        ({"a": {"etcd_users": {"tols": {"password": SECRET}}}}, "did you mean tools"),
        ({"a": {"etcd_users": {"tools": {"pasword": SECRET}}}}, "did you mean password"),
        ({"a": {"etcd_root_password": 9 * SECRET}}, "etcd:secrets.a.etcd_root_password: .*72"),
        (SECRET, "etcd:secrets: it is text, not a mapping"),
    ],
)
def test_a_secret_that_would_have_no_effect_is_refused(load, secrets, message):
    with pytest.raises(InvalidInventory, match=message) as refusal:
        load("etcd_backup: false\netcd_users: {tools: {roles: [root]}}", secrets)
    assert len(refusal.value.errors) == 1
    assert "4711" not in str(refusal.value)


def test_what_a_removed_secret_leaves_behind_is_ignored(load):
    left = {"gone": {"etcd_backup": {}}, "a": {"etcd_restore": {}, "etcd_users": {"app": {}}}}
    assert load("", left).warnings == ()


def test_a_secret_that_the_stack_has_in_plain_text_gets_a_warning():
    (warning,) = plaintext_warnings({"secrets": {"a": {"etcd_backup": {"passphrase": SECRET}}}})
    assert "--path 'etcd:secrets.a.etcd_backup.passphrase'" in warning
