"""Clients with roles, with the prefixes of other programs, and with logins by certificate."""

import re
from pathlib import Path

import pytest
import yaml

from etcd_component.model import User
from etcd_component.render.client_files import ClientBundle, config_files
from tests.unit.inventory.samples import APP, group

K8S = {"kind": "kubernetes"}
TOOL = {"kind": "generic", "prefix": "/tool/", "login": "certificate"}
PAGE = (Path(__file__).parents[3] / "docs/clients/connect-clients.md").read_text()


def test_each_program_of_the_manual_gets_its_prefix_as_written(cluster):
    entries = [*map(yaml.safe_load, re.findall(r"\| `(\{ kind: .*?\})`", PAGE))]
    assert {"/apisix", "by-dev/", "cilium/"} <= {entry.get("prefix") for entry in entries}
    for entry in entries:
        (client,) = cluster(etcd_cert_logins=True, etcd_clients={"a": entry}).settings.clients
        assert client.permission.key.removesuffix("leader") == entry.get("prefix", "")


def test_roles_add_to_a_prefix_or_replace_it(cluster):
    clients = {"a": TOOL | {"roles": ["app"]}, "b": {"kind": "generic", "roles": ["a"]}, "c": K8S}
    model = cluster(**APP, etcd_cert_logins=True, etcd_clients=clients, etcd_backup=False)
    assert model.all_users == (
        User("a+cert", ("a", "app")),
        User("b", ("a", "b")),
        User("c+cert", ("c", "root")),
    )
    assert [role.name for role in model.all_roles if role.permissions] == ["a", "app"]


@pytest.mark.parametrize(
    ("clients", "problem"),
    [
        ({"a": TOOL | {"kind": "patroni"}}, "Patroni cannot log in by certificate"),
        ({"a": TOOL | {"password": "secret"}}, "has no password"),
        ({"a": K8S | {"password_generation": 2}}, "has no password_generation"),
        ({"a": K8S | {"login": "password"}}, "cannot log in with a password"),
        ({"a": K8S | {"prefix": "/registry/"}}, "takes no prefix"),
        ({"a": K8S | {"roles": ["root"]}}, "takes no roles"),
        ({"a": TOOL | {"roles": ["absent"]}}, "role absent does not exist"),
        ({"a": TOOL | {"roles": ["k8s"]}, "k8s": K8S}, "role k8s grants nothing"),
        ({"a": {"kind": "generic", "roles": []}}, "needs a prefix"),
        ({"a": {"kind": "patroni", "roles": ["root"]}}, "needs a prefix"),
        ({"a": {"kind": "generic", "roles": ["root"], "permission": "read"}}, "but no prefix"),
        ({"a": {"kind": "patroni", "prefix": "/pg/main"}}, "matches /pg/main2"),
        ({"a+cert": {"kind": "generic", "prefix": "/a/"}}, "not a valid name"),
        ({"a" * 60: K8S}, "60 characters"),
    ],
)
def test_a_mistake_gets_one_error(errors, clients, problem):
    (error,) = errors(group(etcd_cert_logins=True, etcd_clients=clients))
    assert problem in error.problem


@pytest.mark.parametrize("setting", [{}, {"etcd_cert_logins": "prepare"}])
@pytest.mark.parametrize("client", [K8S, TOOL])
def test_a_login_by_certificate_needs_the_setting(errors, client, setting):
    (error,) = errors(group(etcd_clients={"a": client}, **setting))
    assert error.fix.startswith(
        "leave this client out" if setting else "set etcd_cert_logins: true"
    )


def test_an_invalid_setting_is_reported_alone(errors):
    (error,) = errors(group(etcd_clients={"a": K8S}, etcd_cert_logins="perhaps"))
    assert error.fix == "write true, false or prepare"


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, []),
        ({"etcd_backup": True}, ["hold the Secrets"]),
        ({"etcd_compaction_retention": "9m"}, ["drops history"]),
        ({"etcd_compaction_retention": "10m"}, []),
        ({"etcd_clients": {"k8s": K8S, "tool": TOOL}}, ["a cluster of its own"]),
        ({"etcd_clients": {"a": TOOL | {"prefix": "/too"}, "b": TOOL}}, ["includes the keys of b"]),
        ({"etcd_clients": {"a": TOOL | {"prefix": "/tool"}, "b": TOOL}}, []),
    ],
)
def test_warnings(read, variables, expected):
    usual = {"etcd_clients": {"k8s": K8S}, "etcd_backup": False}
    _, warnings = read(group(etcd_cert_logins=True, **usual | variables))
    assert all(part in warning for part, warning in zip(expected, warnings, strict=True))


def test_the_default_backups_of_kubernetes_get_the_warning_about_its_secrets(read):
    _, (warning,) = read(group(etcd_cert_logins=True, etcd_clients={"k8s": K8S}))
    assert "hold the Secrets" in warning


def test_the_files_of_kubernetes_have_all_endpoints_and_no_password(cluster):
    hosts = {"10.0.0.1": {"etcd_seq": 1}, "10.0.0.2": {"etcd_seq": 2}}
    model = cluster(hosts, etcd_cert_logins=True, etcd_clients={"k8s": K8S})
    files = dict(config_files(ClientBundle.for_client(*model.settings.clients, model, *[""] * 4)))
    assert yaml.safe_load(files["k3s.yaml"]) == {
        "datastore-endpoint": "https://10.0.0.1:2379,https://10.0.0.2:2379",
        "datastore-cafile": "/etc/etcd-client/k8s/ca.crt",
        "datastore-certfile": "/etc/etcd-client/k8s/client.crt",
        "datastore-keyfile": "/etc/etcd-client/k8s/client.key",
    }
    external = yaml.safe_load(files["kubeadm.yaml"])["etcd"]["external"]
    assert external["endpoints"] == [*model.client_urls]
    assert "unset ETCDCTL_USER ETCDCTL_PASSWORD" in files["etcdctl.env"]
