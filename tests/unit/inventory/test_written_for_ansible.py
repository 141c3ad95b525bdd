"""Values and variables that are right for Ansible or for other roles."""

import pytest

from dev.bench.inventories import FILE, load, write
from etcd_component.model.errors import InvalidInventory

pytestmark = pytest.mark.usefixtures("context")
TEXTS = [
    "etcd_root_password: %s",
    "etcd_users: {a: {roles: [root], password: %s}}",
    "etcd_backup: {passphrase: %s}",
    "etcd_cluster: %s",
    "etcd_zone: %s",
    "ansible_user: %s",
]


@pytest.fixture
def loaded(tmp_path):
    def of(variables, host="10.0.0.1"):
        line = f"{host}: {{etcd_seq: 1, {variables}}}"
        return load(write(tmp_path, {FILE: f"etcd:\n  hosts:\n    {line}\n"}))

    return of


@pytest.mark.parametrize("place", TEXTS)
@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("{__ansible_vault: '$ANSIBLE_VAULT;1.1'}", "encrypted with ansible-vault"),
        ("false", "not a switch"),
        ("[a, b]", "a single value"),
    ],
)
def test_quotes_are_not_advised_where_they_would_give_a_wrong_text(loaded, place, value, message):
    if "passphrase" in place and value == "false":
        value, message = "true", "no passphrase is generated"
    with pytest.raises(InvalidInventory, match=message) as refusal:
        loaded(place % value)
    assert "in quotes" not in str(refusal.value)


def test_the_json_for_unsafe_text_is_read_as_that_text(loaded):
    (cluster,) = loaded("etcd_root_password: {__ansible_unsafe: '{{a}}'}").clusters
    assert cluster.settings.root_password == "{{a}}"


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ("etcd_cluster: 'False'", "the name of the cluster, not a switch"),
        ("etcd_data_dir: /srv/etcd", "did you mean etcd_data"),
        ("etcd_frobnicate: 1", "into group_vars or host_vars"),
    ],
)
def test_refusals(loaded, variables, message):
    with pytest.raises(InvalidInventory, match=message):
        loaded(variables)


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ("etcd_cluster: no", "the name of the cluster, not a switch"),
        ("etcd_root_password: off", "this very text is used"),
        ("etcd_member_name: first", "etcd_member_name is ignored"),
        ("etcd_data_dir: /srv/etcd, etcd_data: /srv/etcd", "etcd_data_dir is ignored"),
        ("ansible_host: vm-17.example.com", "If it is only an alias"),
        ("ansible_host: vm-17", "If it is only an alias"),
    ],
)
def test_warnings(loaded, variables, message):
    assert message in "".join(loaded(variables, "dcs-a").warnings)


@pytest.mark.parametrize("variables", ["", "ansible_host: DCS-A"])
def test_a_name_that_ssh_uses_too_is_no_alias(loaded, variables):
    assert loaded(variables, "dcs-a").warnings == ()
