"""A setting of the former tool gets a warning wherever it applies to a member."""

import json

import pytest
import yaml

from dev.bench.inventories import FILE, load, write

pytestmark = pytest.mark.usefixtures("context")
ONE = "etcd: {hosts: {192.0.2.1: {etcd_seq: 1}}, vars: {%s}}\n"
PROXY = "http://me:hunter2@proxy.example.com:3128"
OURS = "etcd_proxy: 'http://proxy.example.com:3128'"
ALL = "all: {vars: {%s}}"
PLACES = [
    ALL,
    "all: {hosts: {192.0.2.1: {%s}}}",
    "all: {children: {etcd: {hosts: {192.0.2.1: {etcd_seq: 1, %s}}}}}",
    "pg: {hosts: {'192.0.2.[1:3]': {%s}}}",
    "pg: {hosts: {192.0.2.1: }, vars: {%s}}",
    "dcs: {children: {etcd: }, vars: {%s}}",
    "group_vars/all/site.yml",
    "group_vars/etcd.json",
    "host_vars/192.0.2.1.yml",
]


@pytest.fixture
def warnings(tmp_path):
    def of(place, setting, ours=""):
        if "%s" in place:
            files = {FILE: ONE % ours + place % setting}
        else:
            dump = json.dumps if place.endswith("json") else yaml.safe_dump
            files = {FILE: ONE % ours, place: dump(yaml.safe_load(f"{{{setting}}}"))}
        return [each for each in load(write(tmp_path, files)).warnings if "ignored" in each]

    return of


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(
    ("setting", "advice"),
    [
        ("zone: a", "zone is ignored: did you mean etcd_zone?"),
        ("node_labels: {topology.kubernetes.io/zone: a}", "etcd_zone"),
        ("private_ip: 192.0.2.9", "Write 192.0.2.9 as the key"),
        (f"HTTPS_PROXY: '{PROXY}'", "etcd_proxy is set"),
        (f"proxy_env: {{http_proxy: '{PROXY}', no_proxy: a}}", "etcd_proxy_login"),
        ("election_timeout: 5000", "etcd_election_timeout"),
        ("cert_validity: 365d", "etcd_cert_days"),
        ("ca_create: false", "a new CA is generated"),
        ("cert_management: none", "a new CA is generated"),
        ("tls_cert_generate: false", "a new CA is generated"),
        ("files_repo: 'https://mirror.example.com'", "etcd_archive_url"),
    ],
)
def test_it_gets_one_warning(warnings, place, setting, advice):
    (warning,) = warnings(place, setting)
    assert advice in warning
    assert "hunter2" not in warning


@pytest.mark.parametrize(
    ("place", "setting", "ours"),
    [
        (ALL, "version: v3.5.0, admin_ip: 192.0.2.9, region: china, cert_validity: 7300d", ""),
        (ALL, "proxy_env: {no_proxy: 'localhost,mirrors.*', http_proxy: }, ca_create: true", ""),
        (ALL, "etcd_port: 2379, no_proxy: localhost, dcs_exists: false", ""),
        (ALL, f"https_proxy: '{PROXY}'", OURS),
        (ALL, f"https_proxy: '{PROXY}'", "https_proxy: ''"),
        (ALL, f"https_proxy: '{PROXY}'", "etcd_install: package, etcd_version: 3.6.16"),
        (ALL, "cert_management: script, tls_cert_generate: true", ""),
        (ALL, "zone: a", "etcd_zone: a"),
        (ALL, "ip: 5, proxy_env: [a], environment: prod, placement: !vault x", ""),
        ("pg: {hosts: {192.0.2.1: }, vars: {%s}}", "backup: true", ""),
        ("pg: {hosts: {192.0.2.2: {%s}}}", "zone: a, private_ip: 192.0.2.9", ""),
    ],
)
def test_what_changes_nothing_for_etcd_gets_none(warnings, place, setting, ours):
    assert warnings(place, setting, ours) == []


def test_what_counts_only_in_some_inventories(warnings):
    assert "etcd_no_proxy" in warnings(ALL, "proxy_env: {no_proxy: a}", OURS)[0]
    other = "all: {vars: {%s}, children: {etcd: {hosts: {192.0.2.2: {etcd_seq: 2, dc: b}}}}}"
    assert len(warnings(other, "dc: a")) == 2
    assert "etcd_quota" in warnings("group_vars/etcd.yml", "quota: 4GiB")[0]


def test_a_machine_with_two_instances(warnings):
    second = "etcd_cluster: b, etcd_port: 3379, etcd_peer_port: 3380, etcd_data: /data/b"
    group = (ONE % second).replace("etcd:", "b:")
    assert len(warnings(group + PLACES[1], "zone: a, ip: 192.0.2.9")) == 2


def test_a_pattern_in_no_proxy_is_named(warnings):
    (warning,) = warnings(ALL, "etcd_no_proxy: 'localhost,*.pigsty,mirrors.*'", OURS)
    assert '"mirrors.*" is ignored' in warning
