"""The inventory: clusters, values of parameters, configuration errors and warnings."""

import dataclasses
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from dev.authority import Authority, unlocked
from etcd_component import inventory
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located
from etcd_component.model import Cluster, releases
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from tests.unit.inventory.samples import group

Read = Callable[..., tuple[tuple[Cluster, ...], tuple[str, ...]]]
Errors = Callable[..., tuple[ConfigurationError, ...]]
MakeCluster = Callable[..., Cluster]

THREE = """
    etcd:
      hosts:
        10.10.10.10: { etcd_seq: 1 }
        10.10.10.11: { etcd_seq: 2 }
        10.10.10.12: { etcd_seq: 3 }
      vars:
        etcd_cluster: etcd
"""


def numbered(*addresses: Any, **more: Any) -> dict[Any, Any]:
    """Hosts with `etcd_seq` from 1."""
    return {address: {"etcd_seq": seq, **more} for seq, address in enumerate(addresses, 1)}


# --- clusters


def test_a_group_of_three_hosts_is_a_cluster_of_three_members(read: Read) -> None:
    (cluster,), _ = read(THREE)
    assert cluster.name == "etcd"
    assert [instance.name for instance in cluster.instances] == ["etcd-1", "etcd-2", "etcd-3"]
    assert [instance.node.address for instance in cluster.instances] == [
        "10.10.10.10",
        "10.10.10.11",
        "10.10.10.12",
    ]


def test_defaults_are_those_of_pigsty(cluster: MakeCluster) -> None:
    model = cluster()
    (instance,) = model.instances
    assert model.name == "etcd"
    assert (instance.data_dir, instance.client_port, instance.peer_port, instance.learner) == (
        "/data/etcd",
        2379,
        2380,
        False,
    )
    settings = model.settings
    assert settings.version == releases.default()
    assert (settings.election_timeout, settings.heartbeat_interval) == (1000, 100)
    assert (settings.quota_bytes, settings.compaction_retention) == (8 * 1024**3, "24h")
    assert (settings.safeguard, settings.rm_data, settings.rm_pkg) == (None, True, False)
    assert settings.root_password is None
    assert settings.archive_url_for("amd64") == (
        f"https://github.com/etcd-io/etcd/releases/download/v{settings.version}"
        f"/etcd-v{settings.version}-linux-amd64.tar.gz"
    )
    assert settings.archive_sha256 == releases.published_checksums()[settings.version]


def test_a_group_without_etcd_seq_is_not_a_cluster(read: Read) -> None:
    clusters, _ = read(THREE + "\n    infra: {hosts: {10.10.10.9: {infra_seq: 1}}}\n    empty:\n")
    assert [cluster.name for cluster in clusters] == ["etcd"]


def test_groups_below_all_children_inherit_its_variables(read: Read) -> None:
    (cluster,), _ = read(
        """
        all:
          vars: { etcd_port: 1, etcd_peer_port: 2, etcd_election_timeout: 2000 }
          children:
            etcd:
              hosts: { 10.10.10.10: { etcd_seq: 1, etcd_peer_port: 4 } }
              vars: { etcd_cluster: meta, etcd_port: 3 }
        """
    )
    (instance,) = cluster.instances
    assert (cluster.name, cluster.settings.election_timeout) == ("meta", 2000)
    assert (instance.client_port, instance.peer_port) == (3, 4)


def test_a_host_inherits_variables_from_its_other_groups(read: Read) -> None:
    (cluster,), _ = read(
        """
        all:
          hosts: { 10.10.10.10: { ansible_user: dba } }
          children:
            infra: { hosts: { 10.10.10.10: { infra_seq: 1, ansible_host: 192.0.2.1 } } }
            etcd: { hosts: { 10.10.10.10: { etcd_seq: 1, ansible_port: 2222 } } }
        """
    )
    login = cluster.instances[0].node.login
    assert (login.user, login.host, login.port, login.sudo) == ("dba", "192.0.2.1", 2222, True)
    assert cluster.instances[0].client_url == "https://10.10.10.10:2379"


def test_the_group_all_can_be_a_cluster(read: Read) -> None:
    (cluster,), _ = read("all: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {etcd_cluster: meta}}")
    assert cluster.name == "meta"


def test_clusters_can_share_a_node(read: Read) -> None:
    clusters, _ = read(
        """
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        events:
          hosts: {10.10.10.10: {etcd_seq: 1}}
          vars: {etcd_cluster: events, etcd_port: 1, etcd_peer_port: 2, etcd_data: /data/events}
        """
    )
    assert [cluster.unit for cluster in clusters] == ["etcd.service", "etcd-events.service"]


def test_the_order_of_the_yaml_does_not_matter(read: Read, errors: Errors) -> None:
    def shuffled(value: Any, order: random.Random) -> Any:
        if not isinstance(value, dict):
            return value
        items = [(key, shuffled(child, order)) for key, child in value.items()]
        order.shuffle(items)
        return dict(items)

    good = yaml.safe_load(THREE) | {
        "all": {"vars": {"etcd_metrics": "basic"}, "hosts": {"10.10.10.11": {"ansible_port": 23}}},
        "events": group(numbered("10.10.10.20"), etcd_cluster="events")["etcd"],
    }
    bad = group(numbered("10.10.10.10", "bad_name", "0.0.0.0"), etcd_port=2380, etcd_foo=1)
    bad["other"] = group(numbered("10.10.10.10"))["etcd"]
    for seed in range(20):
        order = random.Random(seed)
        assert read(shuffled(good, order)) == read(good)
        assert errors(shuffled(bad, order)) == errors(bad)


def test_instances_are_sorted_by_seq(cluster: MakeCluster) -> None:
    model = cluster({"c": {"etcd_seq": 10}, "a": {"etcd_seq": 9}, "b": {"etcd_seq": 1}})
    assert [instance.name for instance in model.instances] == ["etcd-1", "etcd-9", "etcd-10"]


# --- values


@pytest.mark.parametrize(
    ("name", "configured", "expected"),
    [
        ("election_timeout", "2000", 2000),
        ("election_timeout", 2000.0, 2000),
        ("quota", 1073741824, 1024**3),
        ("quota", "2GiB", 2 * 1024**3),
        ("quota", "512 MiB", 512 * 1024**2),
        ("compaction_retention", "90m", "90m"),
        ("compaction_retention", 12, "12h"),
        ("compaction_retention", "0", "0h"),
        ("snapshot_count", 50000, 50000),
        ("metrics", "basic", "basic"),
        ("log_level", "warn", "warn"),
        ("version", "v3.6.13", "3.6.13"),
        ("safeguard", "yes", True),
        ("safeguard", "False", False),
        ("rm_data", "off", False),
        ("rm_pkg", 1, True),
        ("cert_days", 30, 30),
        ("options", {"max-txn-ops": 1024}, {"max-txn-ops": 1024}),
        ("root_password", "with space and {brace}", "with space and {brace}"),
    ],
)
def test_a_setting_is_read(cluster: MakeCluster, name: str, configured: Any, expected: Any) -> None:
    field = {"quota": "quota_bytes"}.get(name, name)
    vars_ = {f"etcd_{name}": configured} | (
        {"etcd_cert_renew_days": 10} if name == "cert_days" else {}
    )
    assert getattr(cluster(**vars_).settings, field) == expected


AUTHORITY = Authority()
PEM_CERT, PEM_KEY = AUTHORITY.pem, unlocked(AUTHORITY.key)


def test_an_external_ca_has_certificate_and_key(cluster: MakeCluster) -> None:
    settings = cluster(etcd_ca_cert=PEM_CERT, etcd_ca_key=PEM_KEY).settings
    assert (settings.ca_cert, settings.ca_key) == (PEM_CERT, PEM_KEY)


BOTH = {"etcd_ca_cert": PEM_CERT, "etcd_ca_key": PEM_KEY}


@pytest.mark.parametrize(
    ("vars_", "trusted", "signer"),
    [
        ({}, (1,), 1),
        ({"etcd_ca_trusted": [2]}, (2,), 2),
        ({"etcd_ca_trusted": [2, 1], "etcd_ca_signing": 1}, (1, 2), 1),
        ({"etcd_ca_trusted": ["1", "2"], "etcd_ca_signing": "2"}, (1, 2), 2),
        (BOTH, ("external",), "external"),
        ({**BOTH, "etcd_ca_trusted": [1]}, (1,), 1),
        (
            {**BOTH, "etcd_ca_trusted": [1, "external"], "etcd_ca_signing": "external"},
            ("external", 1),
            "external",
        ),
        (
            {
                "etcd_ca_cert": PEM_CERT,
                "etcd_ca_trusted": ["external", 1],
                "etcd_ca_signing": 1,
            },
            ("external", 1),
            1,
        ),
    ],
)
def test_trusted_cas_are_sorted_and_one_signs(
    cluster: MakeCluster, vars_: dict[str, Any], trusted: Any, signer: Any
) -> None:
    settings = cluster(**vars_).settings
    assert (settings.authorities, settings.signer) == (trusted, signer)


@pytest.mark.parametrize(
    ("vars_", "location", "problem"),
    [
        ({"etcd_ca_trusted": []}, "etcd_ca_trusted", "it is empty"),
        ({"etcd_ca_trusted": True}, "etcd_ca_trusted", "true is not a list"),
        ({"etcd_ca_trusted": ""}, "etcd_ca_trusted", "is not a list"),
        ({"etcd_ca_trusted": [1, "1"]}, "etcd_ca_trusted", "has a duplicate CA"),
        ({"etcd_ca_trusted": [0]}, "etcd_ca_trusted", "0 is neither a number from 1"),
        ({"etcd_ca_trusted": [True]}, "etcd_ca_trusted", "true is neither a number"),
        ({"etcd_ca_trusted": ["other"]}, "etcd_ca_trusted", "nor external"),
        (
            {"etcd_ca_trusted": [1, 2]},
            "etcd_ca_trusted",
            "etcd_ca_signing is required with several trusted CAs (1, 2)",
        ),
        ({"etcd_ca_signing": 2}, "etcd_ca_signing", "CA 2 is not trusted, only 1"),
        (
            {"etcd_ca_trusted": [1, 2], "etcd_ca_signing": 3},
            "etcd_ca_signing",
            "CA 3 is not trusted, only 1, 2",
        ),
        (
            {"etcd_ca_trusted": ["external"]},
            "etcd_ca_trusted",
            "etcd_ca_cert is required for the CA external",
        ),
        ({"etcd_ca_key": PEM_KEY}, "etcd_ca_key", "etcd_ca_key is set without etcd_ca_cert"),
        (
            {
                "etcd_ca_cert": PEM_CERT,
                "etcd_ca_trusted": ["external", 1],
                "etcd_ca_signing": "external",
            },
            "etcd_ca_cert",
            "etcd_ca_key is required while this CA signs",
        ),
    ],
)
def test_invalid_ca_settings_are_reported_once(
    errors: Errors, vars_: dict[str, Any], location: str, problem: str
) -> None:
    hosts = {"10.10.10.10": {"etcd_seq": 1}}
    (error,) = errors({"etcd": {"hosts": hosts, "vars": vars_}})
    assert error.location == f"etcd.vars.{location}"
    assert problem in error.problem


HEX = "0123456789abcdef" * 4


@pytest.mark.parametrize(
    ("configured", "sums"),
    [
        (HEX.upper(), {"amd64": HEX, "arm64": HEX}),
        ({"arm64": HEX}, {"arm64": HEX}),
    ],
)
def test_a_configured_checksum_overrides_the_published_checksums(
    cluster: MakeCluster, configured: Any, sums: Any
) -> None:
    model = cluster(etcd_version="3.6.999", etcd_archive_sha256=configured)
    assert model.settings.archive_sha256 == sums


@pytest.mark.parametrize("install", ["package", "preinstalled"])
def test_packages_need_no_checksum(cluster: MakeCluster, install: str) -> None:
    settings = cluster(etcd_install=install, etcd_version="3.6.999").settings
    assert (settings.install, settings.archive_sha256) == (install, {})


def test_the_path_of_an_uploaded_archive_is_relative_to_the_inventory(
    cluster: MakeCluster, tmp_path: Path
) -> None:
    (tmp_path / f"etcd-{releases.default()}-arm64").touch()
    settings = cluster(
        numbered("10.10.10.1", etcd_arch="arm64"),
        etcd_install="upload",
        etcd_archive_file="etcd-{version}-{arch}",
    ).settings
    assert settings.archive_file_for("arm64") == f"{tmp_path}/etcd-{releases.default()}-arm64"


def test_the_inventory_overrides_the_defaults_of_the_stack(
    read: Read, context: BuildContext
) -> None:
    defaults = {
        "etcd_archive_url": Located("https://mirror/{arch}", "etcd:archiveUrl"),
        "etcd_root_password": Located("shared", "etcd:etcd_root_password"),
    }
    (own, shared), _ = read(
        {
            "a": group(etcd_cluster="a", etcd_root_password="own", etcd_archive_url="https://own")[
                "etcd"
            ],
            "b": group(numbered("10.10.10.20"), etcd_cluster="b")["etcd"],
        },
        context=dataclasses.replace(context, defaults=defaults),
    )
    assert (own.settings.root_password, shared.settings.root_password) == ("own", "shared")
    assert own.settings.archive_url == "https://own"
    assert shared.settings.archive_url == "https://mirror/{arch}"


@pytest.mark.parametrize(
    ("configured", "address"),
    [
        ("FD00:0:0::1", "fd00::1"),
        ("fd00::1", "fd00::1"),
        ("Node-1.Example.COM", "node-1.example.com"),
        ("10.10.10.10", "10.10.10.10"),
    ],
)
def test_addresses_are_canonical(cluster: MakeCluster, configured: str, address: str) -> None:
    assert cluster(numbered(configured)).instances[0].node.address == address


def test_a_single_member_can_use_loopback(cluster: MakeCluster) -> None:
    assert cluster(numbered("127.0.0.1")).instances[0].node.address == "127.0.0.1"


def test_a_host_can_be_a_learner(cluster: MakeCluster) -> None:
    model = cluster(numbered("10.10.10.1") | {"10.10.10.2": {"etcd_seq": 2, "etcd_learner": True}})
    assert [instance.learner for instance in model.instances] == [False, True]


def test_an_invalid_ssh_host_is_reported_without_a_host_key_error(
    read: Read, context: BuildContext
) -> None:
    checked = dataclasses.replace(context.login_settings, check_host_keys=True)
    with pytest.raises(InvalidInventory) as invalid:
        read(
            group({"10.10.10.1": {"etcd_seq": 1, "ansible_host": "host 1"}}),
            context=dataclasses.replace(context, login_settings=checked),
        )
    (error,) = invalid.value.errors
    assert error.location == "etcd.hosts.10.10.10.1.ansible_host"


def test_alternative_names_of_ansible_variables_are_read(cluster: MakeCluster) -> None:
    model = cluster({"a": {"etcd_seq": 1, "ansible_ssh_host": "b", "ansible_ssh_user": "c"}})
    assert model.instances[0].node.login.host == "b"
    assert model.instances[0].node.login.user == "c"


@pytest.mark.parametrize(
    ("first", "second"),
    [("ansible_host", "ansible_ssh_host"), ("ansible_ssh_user", "ansible_user")],
)
def test_alternative_names_of_a_variable_must_have_the_same_value(
    errors: Errors, cluster: MakeCluster, first: str, second: str
) -> None:
    # The second value is invalid too, but perhaps only the first has to be corrected.
    (error,) = errors(group({"a": {"etcd_seq": 1, first: "b", second: "-"}}))
    assert error.location == f"etcd.hosts.a.{second}"
    assert error.problem == f"etcd.hosts.a.{first} has another value"
    cluster({"a": {"etcd_seq": 1, first: "b", second: "b"}})


# --- errors


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("etcd_cluster", "etcd_main", "is not a DNS name"),
        ("etcd_cluster", "Etcd", "is not a DNS name"),
        ("etcd_cluster", "-etcd", "is not a DNS name"),
        ("etcd_cluster", "a..b", "is not a DNS name"),
        ("etcd_cluster", "x" * 51, "has 51 characters"),
        ("etcd_cluster", "localhost", "localhost is the name of every machine"),
        ("etcd_cluster", True, "the name of the cluster, not a switch"),
        ("etcd_cluster", "", "it is empty"),
        ("etcd_cluster", None, "it has no value"),
        ("etcd_cluster", "{{ name }}", "only Ansible can evaluate a Jinja expression"),
        ("etcd_port", 0, "0 is not between 1 and 65535"),
        ("etcd_port", 65536, "65536 is not between 1 and 65535"),
        ("etcd_port", "0x94b", '"0x94b" is not a whole number'),
        ("etcd_port", "010", "010 has a leading zero"),
        ("etcd_port", 23.5, "23.5 is not a whole number"),
        ("etcd_port", True, "true is not a whole number"),
        ("etcd_learner", "maybe", "is neither true nor false"),
        ("etcd_init", "now", "is not one of new, existing"),
        ("etcd_version", 3.6, '"3.6" is a minor version, not a release'),
        ("etcd_version", "3.4.23", "end of life"),
        ("etcd_version", "3.6.999", "the checksum of etcd 3.6.999 is unknown"),
        ("etcd_install", "docker", "is not one of archive, upload, package, preinstalled"),
        ("etcd_install", "package", "etcd_version is required with etcd_install: package"),
        (
            "etcd_install",
            "preinstalled",
            "etcd_version is required with etcd_install: preinstalled",
        ),
        ("etcd_install", "upload", "etcd_archive_file is required with etcd_install: upload"),
        ("etcd_archive_url", "ftp://a/b", "is not an http or https URL"),
        ("etcd_archive_url", "/srv/etcd.tgz", "is not an http or https URL"),
        (
            "etcd_archive_url",
            "https://me:secret@a/b",
            "it has an @; a login in the URL would be printed",
        ),
        ("etcd_archive_url", "https://a/{os}", "has an unknown placeholder"),
        ("etcd_archive_sha256", "abc", "is not a SHA-256"),
        ("etcd_archive_sha256", {"s390x": HEX}, "has no keys, or others than amd64 and arm64"),
        ("etcd_archive_sha256", {}, "has no keys, or others than amd64 and arm64"),
        ("etcd_election_timeout", 50001, "50001 ms is not between 10 and 50000"),
        ("etcd_election_timeout", 499, "(499 ms) is less than 5 heartbeat intervals (100 ms)"),
        ("etcd_heartbeat_interval", 201, "(1000 ms) is less than 5 heartbeat intervals (201 ms)"),
        ("etcd_quota", "8GB", "is not a size"),
        ("etcd_quota", "1MiB", "is not between 16MiB and 100GiB"),
        ("etcd_quota", -1, "is not a size"),
        ("etcd_compaction_retention", "1month", "is not a duration"),
        ("etcd_compaction_retention", -1, "is not a duration"),
        ("etcd_snapshot_count", 1, "1 is not between 100 and 10000000"),
        ("etcd_metrics", "all", "is not one of basic, extensive"),
        ("etcd_log_level", "trace", "is not one of debug, info, warn"),
        ("etcd_options", ["a"], "it is a list, not a mapping"),
        ("etcd_options", {"no-such-key": 1}, "etcd 3.7 has no such option"),
        # These would allow a login without a password, or replace the list of revoked certificates.
        (
            "etcd_options",
            {"client-transport-security": {"client-cert-auth": True}},
            "managed by this",
        ),
        ("etcd_options", {"client-cert-auth": True}, "etcd 3.7 has no such option"),
        ("etcd_options", {"ClientTLSInfo": {"CRLFile": ""}}, "etcd 3.7 has no such option"),
        ("etcd_root_password", "", "it is empty"),
        ("etcd_root_password", 12345678, "it is not text"),
        ("etcd_root_password", "é" * 37, "it has 74 bytes"),
        ("etcd_root_password", "a\nb", "it has a line break"),
        ("etcd_root_password", "a\ud83db", "a non-printable character"),
        ("etcd_root_password", "a\0b", "a non-printable character"),
        ("etcd_ca_cert", PEM_CERT, "etcd_ca_key is required while this CA signs"),
        ("etcd_ca_key", PEM_KEY, "etcd_ca_key is set without etcd_ca_cert"),
        ("etcd_ca_cert", PEM_KEY, "it is not a certificate in PEM form"),
        ("etcd_ca_key", PEM_CERT, "it is not a private key in PEM form"),
        ("etcd_ca_key", PEM_KEY.replace("PRIVATE", "ENCRYPTED PRIVATE"), "the key is encrypted"),
        ("etcd_cert_days", 365, "valid for 365 days and renewed 365 days before they expire"),
        ("etcd_cert_renew_days", 1825, "renewed 1825 days before"),
        ("etcd_ca_days", 1824, "the CA is valid for 1824 days, its certificates for 1825"),
        ("etcd_data", "data/etcd", "is not an absolute path"),
        ("etcd_data", "/", "is used by other programs"),
        ("etcd_data", "/data", "is used by other programs"),
        ("etcd_data", "/data/", "is used by other programs"),
        ("etcd_data", "/var/lib", "is used by other programs"),
        ("etcd_data", "/etc/etcd", "is a system directory"),
        ("etcd_data", "/usr/local/etcd", "is a system directory"),
        ("etcd_data", "/run/etcd", "is a system directory, or is emptied at a reboot"),
        ("etcd_data", "/var/tmp/etcd", "emptied at a reboot"),
        ("etcd_data", "/data/../etc", "contains .."),
        ("etcd_data", "/data/my etcd", "characters other than letters"),
        ("etcd_peer_port", 2379, "etcd_port and etcd_peer_port are both 2379"),
        ("etcd_seq", 1, "etcd_seq is set for all hosts"),
        ("ansible_user", "-oProxyCommand=x", "is not a user name"),
        ("ansible_port", "ssh", "is not a whole number"),
    ],
)
def test_an_invalid_value_is_reported(errors: Errors, name: str, value: Any, problem: str) -> None:
    (error,) = errors(group(**{name: value}))
    assert problem in error.problem
    assert error.location.startswith("etcd.") or error.location == "etcd"
    assert error.fix


@pytest.mark.parametrize("location", ["vars", "hosts.10.10.10.10"])
@pytest.mark.parametrize(
    ("configured", "suggestion"),
    [
        ("etcd_sequence", "etcd_seq"),
        ("etcd_elction_timeout", "etcd_election_timeout"),
        ("etcd_data_dir", "etcd_data"),
        ("ectd_seq", "etcd_seq"),
        ("etcdd_port", "etcd_port"),
        ("etcd-port", "etcd_port"),
        ("ETCD_PORT", "etcd_port"),
        ("ansible_hosts", "ansible_host"),
    ],
)
def test_a_misspelt_parameter_gets_a_suggestion(
    errors: Errors, location: str, configured: str, suggestion: str
) -> None:
    tree = group({"10.10.10.10": {"etcd_seq": 1}})
    (tree["etcd"]["vars"] if location == "vars" else tree["etcd"]["hosts"]["10.10.10.10"])[
        configured
    ] = 1
    assert errors(tree) == (
        ConfigurationError(
            f"etcd.{location}.{configured}", "unknown parameter", f"did you mean {suggestion}?"
        ),
    )


def test_variables_of_other_modules_are_ignored(read: Read) -> None:
    others = [
        "node_cluster",
        "node_data",
        "pg_seq",
        "pg_port",
        "pg_etcd_password",
        "redis_port",
        "minio_cluster",
        "minio_data",
        "infra_seq",
        "vip_address",
        "nginx_port",
        "patroni_port",
        "haproxy_services",
        "repo_url_packages",
        "ansible_python_interpreter",
        "ansible_user_id",
    ]
    _, warnings = read(
        {
            "all": {"vars": dict.fromkeys(others, "{{ anything }}")},
            **group(numbered("10.10.10.10", pg_role="primary")),
        }
    )
    assert warnings == ()


@pytest.mark.parametrize(
    ("host", "problem"),
    [
        (10, "10 is not an address"),
        (10.1, "10.1 is not an address"),
        ("10.10.10", "is not an IPv4 address"),
        ("10.10.10.256", "is not an IPv4 address"),
        ("10.10.10.010", "has a leading zero"),
        ("10.10.10.10:22", "has a port"),
        ("10.10.10.[10:12]", "is a range of hosts"),
        ("[10.0.0.1]", "has brackets"),
        ("fe80::1%eth0", "has a zone"),
        ("fe80::1", "is a link-local address"),
        ("169.254.1.1", "is a link-local address"),
        ("fd00:::1", "is not an IPv6 address"),
        ("::ffff:10.0.0.1", "is an IPv4-mapped address"),
        ("0.0.0.0", "is the unspecified address"),
        ("::", "is the unspecified address"),
        ("224.0.0.1", "is a multicast address"),
        ("ff02::1", "is a multicast address"),
        ("255.255.255.255", "is reserved"),
        ("node_1", "is neither an IP address nor a DNS name"),
        ("-node", "is neither an IP address nor a DNS name"),
        ("a" * 64, "is neither an IP address nor a DNS name"),
        ("node..lab", "is neither an IP address nor a DNS name"),
    ],
)
def test_an_invalid_address_is_refused(errors: Errors, host: Any, problem: str) -> None:
    (error,) = errors(group(numbered(host)))
    assert error.location == f"etcd.hosts.{host}"
    assert problem in error.problem


@pytest.mark.parametrize("host", ["127.0.0.1", "127.1.1.1", "::1", "localhost"])
def test_several_members_cannot_use_loopback(errors: Errors, host: str) -> None:
    (error,) = errors(group(numbered(host, "10.10.10.11", "10.10.10.12")))
    assert error.problem == "other members cannot reach a loopback address"


@pytest.mark.parametrize(
    ("seq", "problem"),
    [
        (0, "0 is not between 1"),
        (-1, "-1 is not between 1"),
        ("one", '"one" is not a whole number'),
        ("01", "01 has a leading zero"),
        (1.5, "1.5 is not a whole number"),
        (True, "true is not a whole number"),
        (None, "it has no value"),
    ],
)
def test_etcd_seq_is_a_positive_integer(errors: Errors, seq: Any, problem: str) -> None:
    (error,) = errors(group({"10.10.10.10": {"etcd_seq": seq}}))
    assert error.location == "etcd.hosts.10.10.10.10.etcd_seq"
    assert problem in error.problem


def test_every_host_of_a_cluster_needs_an_etcd_seq(errors: Errors) -> None:
    (error,) = errors("etcd: {hosts: {10.10.10.10: {etcd_seq: 1}, 10.10.10.11: }}")
    assert error.location == "etcd.hosts.10.10.10.11.etcd_seq"
    assert "etcd_seq is missing" in error.problem


def test_etcd_seq_is_unique_in_a_cluster(errors: Errors) -> None:
    (error,) = errors(group({"a": {"etcd_seq": 1}, "b": {"etcd_seq": "1"}, "c": {"etcd_seq": 2}}))
    assert error == ConfigurationError(
        "etcd.hosts.b.etcd_seq", "a has the number 1 too", "use a unique number, such as 3"
    )


def test_addresses_are_unique_in_a_cluster_in_canonical_form(errors: Errors) -> None:
    (error,) = errors(group(numbered("fd00::1", "FD00:0::1")))
    assert error.location == "etcd.hosts.fd00::1"
    assert error.problem == "etcd.hosts.FD00:0::1 has the same address"


def test_members_of_a_cluster_cannot_share_a_machine(errors: Errors) -> None:
    hosts = numbered("10.10.10.1", "10.10.10.2", "10.10.10.3")
    hosts["10.10.10.2"]["ansible_host"] = "10.10.10.1"
    (error,) = errors(group(hosts))
    assert error.location == "etcd.hosts.10.10.10.2"
    assert "two members of a cluster cannot share a machine" in error.problem


@pytest.mark.parametrize(
    ("more", "parameters"),
    [
        ({}, ["etcd_data", "etcd_peer_port", "etcd_port"]),
        ({"etcd_port": 2380, "etcd_peer_port": 2381}, ["etcd_data", "etcd_port"]),
        ({"etcd_port": 3379, "etcd_peer_port": 3380}, ["etcd_data"]),
        ({"etcd_port": 3379, "etcd_peer_port": 3380, "etcd_data": "/data/etcd/b"}, ["etcd_data"]),
        ({"etcd_port": 3379, "etcd_data": "/data/b"}, ["etcd_peer_port"]),
        ({"etcd_port": 3379, "etcd_peer_port": 3380, "etcd_data": "/data/etcd-b"}, []),
    ],
)
@pytest.mark.parametrize("overlap", ["same address", "same login"])
def test_clusters_on_one_machine_need_separate_ports_and_directories(
    errors: Errors, more: dict[str, Any], parameters: list[str], overlap: str
) -> None:
    second = {"10.10.10.10": {"etcd_seq": 1}}
    if overlap == "same login":
        second = {"10.10.10.99": {"etcd_seq": 1, "ansible_host": "10.10.10.10"}}  # type: ignore[dict-item]
    tree = {**group(), "second": group(second, etcd_cluster="second", **more)["etcd"]}
    locations = [error.location for error in errors(tree)]
    (host,) = second
    assert locations == [f"second.hosts.{host}.{location}" for location in parameters]


def test_cluster_names_are_unique(errors: Errors) -> None:
    (error,) = errors({**group(), "more": group(numbered("10.10.10.20"))["etcd"]})
    assert error.location == "more.vars.etcd_cluster"
    assert error.problem == "the cluster at etcd is named etcd too"


def test_a_cluster_cannot_have_the_name_of_an_instance(errors: Errors) -> None:
    more = group(numbered("10.10.10.20"), etcd_cluster="etcd-1")["etcd"]
    (error,) = errors({**group(), "more": more})
    assert error.location == "more.vars.etcd_cluster"
    assert "the instance at etcd.hosts.10.10.10.10 is named etcd-1 too" in error.problem


def test_a_cluster_parameter_of_a_single_host_must_match_its_cluster(errors: Errors) -> None:
    same = group(numbered("10.10.10.10", etcd_cluster="a", etcd_metrics="basic"), etcd_cluster="a")
    assert errors(same) == ()
    same["etcd"]["hosts"]["10.10.10.11"] = {"etcd_seq": 2}
    (error,) = errors(same)
    assert error == ConfigurationError(
        "etcd.hosts.10.10.10.10.etcd_metrics",
        "etcd_metrics is set for one host, but applies to the whole cluster",
        "move it to etcd.vars",
    )


@pytest.mark.parametrize(
    ("marks", "fix"),
    [
        (["etcd_learner"], "remove etcd_learner from at least one"),
        (["etcd_lost"], "delete its etcd_lost; otherwise add a new host with a new etcd_seq, and"),
        (["etcd_lost", "etcd_learner"], "remove etcd_learner from etcd-2, and set etcd_restore"),
    ],
)
def test_a_cluster_needs_a_voter(errors: Errors, marks: list[str], fix: str) -> None:
    hosts = {f"10.10.10.{seq}": {"etcd_seq": seq, mark: True} for seq, mark in enumerate(marks, 1)}
    (error,) = errors(group(hosts))
    assert error.problem.startswith("the cluster has no voter")
    assert fix in error.fix


def test_the_host_key_of_a_lost_machine_is_not_checked(read: Read, context: BuildContext) -> None:
    checked = dataclasses.replace(
        context, login_settings=dataclasses.replace(context.login_settings, check_host_keys=True)
    )
    with pytest.raises(InvalidInventory) as invalid:
        read(
            group({**numbered("10.10.10.1"), "10.10.10.2": {"etcd_seq": 2, "etcd_lost": 1}}),
            context=checked,
        )
    assert [error.location for error in invalid.value.errors] == ["etcd.hosts.10.10.10.1"]


def test_an_upload_needs_the_archive_of_every_architecture(errors: Errors, tmp_path: Path) -> None:
    (tmp_path / "etcd-amd64").write_bytes(b"archive")
    hosts = numbered("10.10.10.1") | {"10.10.10.2": {"etcd_seq": 2, "etcd_arch": "arm64"}}
    file = f"{tmp_path}/etcd-{{arch}}"
    (error,) = errors(group(hosts, etcd_install="upload", etcd_archive_file=file))
    assert error.problem == f"file {tmp_path}/etcd-arm64 not found"


def test_an_archive_path_that_is_too_long_is_reported_as_not_found(errors: Errors) -> None:
    file = f"/srv/{'x' * 300}"
    (error,) = errors(group(etcd_install="upload", etcd_archive_file=file))
    assert error.problem == f"file {file} not found"


def test_one_learner_is_allowed_by_default(errors: Errors, cluster: MakeCluster) -> None:
    hosts = {
        **numbered("10.10.10.1"),
        "10.10.10.2": {"etcd_seq": 2, "etcd_learner": True},
        "10.10.10.3": {"etcd_seq": 3, "etcd_learner": True},
    }
    (error,) = errors(group(hosts))
    assert error.problem == "2 learners; etcd 3.7 allows 1"
    assert "{max-learners: 2}" in error.fix
    assert cluster(hosts, etcd_options={"max-learners": 2}).quorum == 1


@pytest.mark.parametrize(
    "tree",
    [{}, {"etcd": None}, {"etcd": {"hosts": {"10.10.10.10": None}}}, {"all": {"children": {}}}],
)
def test_an_inventory_without_a_cluster_is_refused(errors: Errors, tree: Any) -> None:
    (error,) = errors(tree)
    assert error.problem == "no host has an etcd_seq, so there is no cluster"
    assert "etcd_seq: 1" in error.fix


@pytest.mark.parametrize(
    ("tree", "location", "problem"),
    [
        ("etcd: {hosts: [10.10.10.10]}", "etcd.hosts", "it is a list, not a mapping"),
        ("etcd: 10.10.10.10", "etcd", "it is text, not a mapping"),
        ("etcd: {hosts: {a: 1}}", "etcd.hosts.a", "it is a number, not a mapping"),
        ("etcd: {10.10.10.10: {etcd_seq: 1}}", "etcd.10.10.10.10", "unknown key of a group"),
        ("all: {children: [etcd]}", "all.children", "it is a list, not a mapping"),
    ],
)
def test_an_invalid_structure_is_reported(
    errors: Errors, tree: str, location: str, problem: str
) -> None:
    assert (location, problem) in [(error.location, error.problem) for error in errors(tree)]


def test_variables_of_a_host_must_not_contradict_each_other(errors: Errors) -> None:
    tree = {
        **group(),
        "a": {"hosts": {"10.10.10.10": {"ansible_port": 22}}},
        "b": {"hosts": {"10.10.10.10": {"ansible_port": 23}}},
    }
    (error,) = errors(tree)
    assert error.location == "etcd.hosts.10.10.10.10.ansible_port"
    assert "a.hosts.10.10.10.10.ansible_port and b.hosts.10.10.10.10.ansible_port" in error.problem
    tree["etcd"]["hosts"]["10.10.10.10"]["ansible_port"] = 24
    assert errors({"a": tree["a"], "b": tree["b"], "etcd": tree["etcd"]}) == ()


def test_all_configuration_errors_are_reported_together(read: Read) -> None:
    with pytest.raises(InvalidInventory) as invalid:
        read(
            """
            all:
              vars: { etcd_root_password: 12345 }
              children:
                etcd:
                  hosts:
                    10.10.10.10: { etcd_seq: 1, etcd_cluster: other }
                    10.10.10.11: { etcd_seq: 1 }
                    10.10.10.300: { etcd_seq: 3 }
                    10.10.10.13:
                    10.10.10.14: { etcd_sq: 5 }
                    "fd00::1": { etcd_seq: x, etcd_port: 2380 }
                  vars:
                    etcd_cluster: Etcd
                    etcd_heartbeat_interval: 500
                    etcd_data: /etc
                    etcd_options: { election-timeout: 1, no-such: 1 }
                    etcd_version: 3.6
            """
        )
    heading, *lines = str(invalid.value).splitlines()
    assert heading == "15 configuration errors; no changes were made:"
    assert lines == [f"  {number}. {error}" for number, error in enumerate(invalid.value.errors, 1)]
    assert [
        error.location.removeprefix("all.children.etcd.") for error in invalid.value.errors
    ] == [
        "hosts.10.10.10.10.etcd_cluster",
        "hosts.10.10.10.11.etcd_seq",
        "hosts.10.10.10.13.etcd_seq",
        "hosts.10.10.10.14.etcd_seq",
        "hosts.10.10.10.14.etcd_sq",
        "hosts.10.10.10.300",
        "hosts.fd00::1.etcd_peer_port",
        "hosts.fd00::1.etcd_seq",
        "vars.etcd_cluster",
        "vars.etcd_data",
        "vars.etcd_heartbeat_interval",
        "vars.etcd_options.election-timeout",
        "vars.etcd_options.no-such",
        "vars.etcd_version",
        "all.vars.etcd_root_password",
    ]


SECRET = "hunter2-and-more"


@pytest.mark.parametrize("name", ["etcd_root_password", "etcd_ca_cert", "etcd_ca_key"])
@pytest.mark.parametrize(
    "value",
    [
        f"{SECRET}\n",
        [SECRET],
        {"k": SECRET},
        f"{SECRET} ENCRYPTED\n",
        SECRET * 9,
        f"{{{{{SECRET}}}}}",
    ],
)
def test_no_error_contains_a_secret(errors: Errors, name: str, value: Any) -> None:
    reported = errors({"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {name: value}}})
    assert reported
    assert SECRET not in str(reported)


def test_no_warning_contains_a_secret(read: Read) -> None:
    _, warnings = read(group(etcd_root_password="Etcd.Root"))
    assert warnings
    assert "Etcd.Root" not in "".join(warnings)


def test_invalid_vars_are_not_printed(errors: Errors) -> None:
    text = f"etcd_root_password: {SECRET}"
    reported = errors({"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": text}})
    assert [error.location for error in reported] == ["etcd.vars"]
    assert SECRET not in str(reported)


# --- warnings


@pytest.mark.parametrize(
    ("voters", "messages"),
    [
        (1, []),
        (2, ["2 voters have a quorum of 2 and tolerate 0 failures, as 1 with a quorum of 1 do"]),
        (3, []),
        (4, ["4 voters have a quorum of 3 and tolerate 1 failure, as 3 with a quorum of 2 do"]),
        (5, []),
        (7, []),
        (8, ["as 7 with a quorum of 4 do", "every write waits for 5 of them"]),
        (9, ["9 voters have a quorum of 5 and tolerate 4 failures, but every write waits for 5"]),
    ],
)
def test_an_inefficient_number_of_voters_gets_a_warning(
    read: Read, voters: int, messages: list[str]
) -> None:
    hosts = numbered(*(f"10.10.10.{n}" for n in range(1, voters + 1)))
    _, warnings = read(group(hosts, etcd_backup=False))
    assert len(warnings) == len(messages)
    assert all(part in warning for part, warning in zip(messages, warnings, strict=True))


@pytest.mark.parametrize(
    ("vars_", "message"),
    [
        ({"etcd_init": "existing"}, "etcd_init is ignored"),
        ({"etcd_root_password": "Etcd.Root"}, "Pigsty's published default"),
        ({"etcd_quota": "16GiB"}, "a quota of 16 GiB is more than the 8 GiB"),
        (
            {"etcd_options": {"experimental-memory-mlock": True}},
            "experimental-memory-mlock has another name in etcd 3.7; using memory-mlock: True",
        ),
        ({"ansible_ssh_common_args": "-J gate"}, "etcd:sshBastion"),
        ({"ansible_ssh_common_args": "-o ProxyCommand=tunnel"}, "etcd:sshTransport set to openssh"),
        ({"ansible_private_key": "x"}, "agent, or with the built-in transport set the secret"),
        ({"ansible_become_password": "x"}, "give the password with -K"),
    ],
)
def test_a_risky_or_ignored_setting_gets_one_warning(
    read: Read, vars_: dict[str, Any], message: str
) -> None:
    (cluster,), (warning,) = read({"all": {"vars": vars_}, **group()})
    assert message in warning
    assert cluster.instances


# --- files


def test_a_pigsty_inventory_is_read_unchanged(yaml_file: Callable[..., Path], read: Read) -> None:
    file = yaml_file(
        """
        all:
          children:
            infra: { hosts: { 10.10.10.10: { infra_seq: 1 } } }
            etcd: { hosts: { 10.10.10.10: { etcd_seq: 1 } }, vars: { etcd_cluster: etcd } }
            pg-meta:
              hosts: { 10.10.10.10: { pg_seq: 1, pg_role: primary } }
              vars: { pg_cluster: pg-meta, pg_users: [{ name: dbuser, password: "{{ secret }}" }] }
          vars:
            version: v4.0.0
            admin_ip: 10.10.10.10
            ansible_user: vagrant
            region: default
            node_tune: oltp
            repo_modules: infra,node,pgsql
            etcd_root_password: Etcd.Root
            vaulted: !vault |
              $ANSIBLE_VAULT;1.1;AES256
            plain: !unsafe "{{ x }}"
        """
    )
    (cluster,), warnings = read(inventory.read_file(file), source=str(file))
    assert cluster.instances[0].node.login.user == "vagrant"
    assert len(warnings) == 1


def test_locations_contain_the_file(yaml_file: Callable[..., Path], errors: Errors) -> None:
    file = yaml_file("etcd: {hosts: {10.10.10.10: {etcd_seq: 010}}}")
    (error,) = errors(inventory.read_file(file), source="pigsty.yml")
    assert error.location == "pigsty.yml: etcd.hosts.10.10.10.10.etcd_seq"
    assert "010 has a leading zero" in error.problem


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        ("etcd_root_password: !vault abc", "only Ansible can read !vault"),
        ('etcd_root_password: "{{ lookup(1) }}"', "Jinja"),
        ("etcd_cluster: true", "the name of the cluster, not a switch"),
        ("etcd_port: 0x10", '"0x10" is not a whole number'),
        ("etcd_port: 1:30", '"1:30" is not a whole number'),
    ],
)
def test_values_that_only_ansible_or_yaml_1_1_can_read_are_refused(
    yaml_file: Callable[..., Path], errors: Errors, content: str, problem: str
) -> None:
    file = yaml_file(f"etcd: {{hosts: {{a: {{etcd_seq: 1}}}}, vars: {{{content}}}}}")
    (error,) = errors(inventory.read_file(file))
    assert problem in error.problem
