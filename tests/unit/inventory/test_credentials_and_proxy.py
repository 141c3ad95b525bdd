"""Sources of credentials and the proxy, as values: nothing here opens a store."""

import json

import pytest

from etcd_component.inventory.running import from_running
from etcd_component.model.backup import METADATA_URL
from etcd_component.model.errors import InvalidInventory
from etcd_component.render.backup import settings, store_arguments
from tests.unit.inventory.samples import ALL_OFF, PROXY, S3, backup, load, process

KEYS = {"access_key": "a", "secret_key": "hunter2"}


def on_nodes(vars_):
    (cluster,) = load(vars_).clusters
    return store_arguments(cluster.settings.backup, cluster.settings)["far"]


def test_keys_give_nodes_the_same_settings_whether_they_are_named_or_not():
    assert on_nodes(backup(credentials="keys", **KEYS)) == on_nodes(backup(**KEYS)) == S3 | KEYS


def test_a_role_gets_the_default_address():
    assert on_nodes(backup(credentials="instance_role"))["metadata_url"] == METADATA_URL


@pytest.mark.parametrize(
    ("vars_", "message"),
    [
        (backup(), "needs access_key and secret_key.*set credentials to instance_role"),
        (backup(credentials="role"), "far.credentials"),
        (backup(credentials="process"), "needs credential_process"),
        (backup(credentials="instance_role", **KEYS), "does not use access_key and secret_key"),
        (backup(credential_process="/bin/a"), "set credentials to process"),
        (backup(metadata_url="http://a.invalid", **KEYS), "set credentials to instance_role"),
        (backup(credentials="instance_role", metadata_url="http://a.invalid/latest"), "a path"),
        (process("/root/bin/a hunter2"), "cannot see"),
        (process("~/a"), "cannot see"),
        (process("./a"), "absolute path"),
        (process("A=hunter2 /bin/a"), "env NAME=value"),
        (process("a hunter2 | jq"), "into a script"),
        (process("a 'hunter2"), "open quote"),
        (process(["a", "hunter2"]), "one line of text"),
        ({"etcd_proxy": "http://a:hunter2@proxy:3128"}, "set the secret etcd_proxy_login"),
        ({"etcd_proxy": "http://proxy"}, "no port"),
        ({"etcd_proxy": "http://proxy:99999"}, "port is invalid"),
        ({"etcd_proxy": "https://proxy:3128"}, "also serves https"),
        ({"etcd_proxy_login": "hunter2"}, "user:password"),
        ({"etcd_no_proxy": ["minio:9000"]}, "without schemes and ports"),
        ({"etcd_no_proxy": ["10.0.0"]}, "not a domain"),
    ],
)
def test_a_mistake_gets_one_error_without_secrets(vars_, message):
    with pytest.raises(InvalidInventory, match=f"(?s){message}") as caught:
        load(vars_)
    assert len(caught.value.errors) == 1
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize(
    ("exempt", "fields", "is_direct"),
    [
        ("S3.example.com", {}, True),
        (".example.com", {}, True),
        ("*.example.com", {}, True),
        ("ample.com", {}, False),
        ("b.s3.example.com", {}, False),
        ("b.s3.example.com", {"style": "virtual"}, True),
        ("192.0.2.0/25", {"url": "http://192.0.2.127:9000"}, True),
        ("192.0.2.0/25", {"url": "http://192.0.2.128:9000"}, False),
        ("2001:db8::9", {"url": "http://[2001:db8::9]:9000"}, True),
        ("2001:db8::9", {"url": "http://192.0.2.9"}, False),
    ],
)
def test_an_exempt_endpoint_gets_no_proxy(exempt, fields, is_direct):
    target = on_nodes({"etcd_proxy": PROXY, "etcd_no_proxy": [exempt], **backup(**KEYS, **fields)})
    assert target.get("proxy") == (None if is_direct else PROXY)


def test_a_proxy_that_nothing_uses_gets_a_warning():
    (warning,) = load({**ALL_OFF, "etcd_proxy": PROXY}).warnings
    assert "etcd_proxy has no effect" in warning
    assert "etcd_proxy" not in str(load({**ALL_OFF, "etcd_proxy": PROXY, **process("a")}).warnings)


def test_the_inventory_of_a_running_cluster_has_its_source_and_its_proxy():
    vars_ = {"etcd_proxy": PROXY, **process("/bin/a")}
    (cluster,) = load(vars_).clusters
    found = json.loads(settings(cluster, cluster.settings.backup, cluster.voters[0], "owner", ""))
    del found["targets"]["far"]["proxy_login"]
    described = from_running.Description("etcd", {}, {})
    from_running._add_backup(described, found)
    vars_["etcd_backup"]["passphrase"] = False
    assert (described.vars, described.targets) == (vars_, {})
