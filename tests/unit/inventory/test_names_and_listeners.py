"""`etcd_cert_names` and `etcd_listen_address`, and a CA without its key."""

import pytest
import yaml

from dev.authority import Authority
from etcd_component import render
from etcd_component.model.errors import InvalidInventory
from etcd_component.preview.changes.settings import differences


@pytest.mark.parametrize(
    ("host", "listen", "peers", "clients"),
    [
        ("10.0.0.1", "0.0.0.0", "0.0.0.0", ["0.0.0.0"]),
        ("10.0.0.1", "::", "[::]", ["[::]"]),
        ("10.0.0.1", "10.0.0.1", "10.0.0.1", ["10.0.0.1", "127.0.0.1"]),
        ("10.0.0.1", "fd00::1", "10.0.0.1", ["10.0.0.1", "[fd00::1]", "127.0.0.1"]),
        ("a.example", "10.0.0.1", "10.0.0.1", ["10.0.0.1", "127.0.0.1"]),
    ],
)
def test_a_member_listens_on_its_own_address_too(cluster, host, listen, peers, clients):
    model = cluster({host: {"etcd_seq": 1, "etcd_listen_address": listen}})
    config = yaml.safe_load(render.etcd_config(model, model.instances[0]))
    assert config["listen-peer-urls"] == f"https://{peers}:2380"
    assert config["listen-client-urls"] == ",".join(f"https://{each}:2379" for each in clients)
    assert config["advertise-client-urls"] == f"https://{host}:2379"


def test_a_preview_names_another_listen_address(cluster):
    hosts = {"10.0.0.1": {"etcd_seq": 1}}
    models = cluster(hosts), cluster(hosts, etcd_listen_address="0.0.0.0")
    texts = (render.etcd_config(each, each.instances[0]) for each in models)
    assert differences(*texts, models[1].instances[0], same_minor=True) == [
        "listen addresses 10.0.0.1,127.0.0.1 -> 0.0.0.0"
    ]


def test_further_names_are_canonical_and_a_hosts_list_replaces_the_clusters(cluster):
    own = {"etcd_seq": 2, "etcd_cert_names": ["*.Example.com", "db_1", "FD00:0::1", "localhost"]}
    first, second = cluster(
        {"10.0.0.1": {"etcd_seq": 1}, "10.0.0.2": own}, etcd_cert_names=["lb.example"]
    ).instances
    assert first.dns_names == ("etcd", "etcd-1", "lb.example", "localhost")
    assert second.dns_names == ("*.example.com", "db_1", "etcd", "etcd-2", "localhost")
    assert second.ip_addresses == ("10.0.0.2", "127.0.0.1", "::1", "fd00::1")


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("etcd_cert_names", {"a": "b"}, "is not a list"),
        ("etcd_cert_names", ["a.example:2379"], "has a port"),
        ("etcd_cert_names", ["a b"], "neither an IP address nor a DNS name"),
        ("etcd_listen_address", "a.example", "is not an IP address"),
        ("etcd_listen_address", "0.0.0.0:2379", "is not an IP address"),
        ("etcd_ca_cert", Authority().pem, "etcd_ca_key is required"),
    ],
    ids=range(6),
)
def test_a_bad_value_is_one_error(cluster, name, value, problem):
    with pytest.raises(InvalidInventory, match=problem) as raised:
        cluster(**{name: value})
    assert len(raised.value.errors) == 1


@pytest.mark.parametrize(("more", "keeps"), [({}, True), ({"etcd_ca_signing": 1}, False)])
def test_an_adopted_cluster_without_the_key_trusts_ca_1_too(cluster, more, keeps):
    settings = cluster(etcd_ca_cert=Authority().pem, etcd_adopt="1f", **more).settings
    assert (settings.authorities, settings.issuer) == (("external", 1), 1)
    assert settings.keeps_certificates is keeps
