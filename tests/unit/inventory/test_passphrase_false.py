"""`passphrase: false`, with which a stack asks for backups without a passphrase."""

import json

import pytest

from dev.bench.inventories import FILE, write
from dev.bench.inventories import load as load_file
from etcd_component.inventory.plaintext_secrets import plaintext_warnings
from etcd_component.model.errors import InvalidInventory
from tests.unit.helpers.state.states import NEW
from tests.unit.inventory.samples import load, tree

pytestmark = pytest.mark.usefixtures("context")
RECIPIENT = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"


def backup_of(configuration):
    assert configuration.warnings == ()
    return configuration.clusters[0].settings.backup


def secrets(value):
    return {"etcd": {"etcd_backup": {"passphrase": value}}}


@pytest.mark.parametrize("written", ["false", "'false'", "False", "no", "off", '"false\\n"'])
def test_each_spelling_in_a_file_gets_no_warning(tmp_path, written):
    vars_ = f"{{etcd_backup: {{passphrase: {written}}}}}"
    text = f"etcd: {{hosts: {{10.0.0.1: {{etcd_seq: 1}}}}, vars: {vars_}}}"
    backup = backup_of(load_file(write(tmp_path, {FILE: text})))
    assert (backup.allows_plain, backup.encrypted_for) == (True, ())


@pytest.mark.parametrize("value", [False, "false"])
def test_it_may_be_among_the_secrets_and_needs_no_encryption(value):
    assert backup_of(load({"etcd_backup": True}, secrets=secrets(value))).allows_plain
    inline = tree({"etcd_backup": {"passphrase": value}})
    assert plaintext_warnings({"secrets": secrets(value), "inventory": inline}) == []


def test_an_omission_is_not_false():
    assert not backup_of(load({"etcd_backup": True})).allows_plain


def test_recipients_still_encrypt():
    loaded = load({"etcd_backup": {"passphrase": False, "recipients": [RECIPIENT]}})
    assert backup_of(loaded).encrypted_for == (RECIPIENT,)


@pytest.mark.parametrize(
    ("value", "message"),
    [
        *((each, "no passphrase is generated") for each in (True, "true", "yes")),
        *((each, "less than 16") for each in ("", " ", "0", "n", "none")),
        (0, "not text"),
        (None, "no value"),
    ],
)
def test_nothing_else_turns_the_encryption_off(value, message):
    with pytest.raises(InvalidInventory, match=message):
        load({"etcd_backup": {"passphrase": value}})


@pytest.mark.parametrize(
    ("in_site", "backup"), [(False, True), ("velvet anchor tundra", {"passphrase": False})]
)
def test_no_passphrase_of_the_site_file_is_missed(tmp_path, in_site, backup):
    (file := tmp_path / "site.yml").write_text(json.dumps({"secrets": secrets(in_site)}))
    own, environ = {"etcd": {"etcd_root_password": "a"}}, {"ETCD_SITE": str(file)}
    (warning,) = load({"etcd_backup": backup}, environ=environ, previous=NEW, secrets=own).warnings
    assert "has no effect" in warning
