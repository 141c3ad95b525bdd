"""A spelling with one meaning is accepted by the loader and by the JSON Schema; lengths."""

import jsonschema
import pytest
import yaml

from dev.reference import schemas
from etcd_component import inventory
from etcd_component.inventory.building import monitor
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.model.errors import InvalidInventory, InvalidValue

pytestmark = pytest.mark.usefixtures("context")
SCHEMA = jsonschema.Draft7Validator(schemas.inventory())
AGE, HEX = "age1" + "q" * 58, "a1" * 32


def loaded(variables):
    tree = yaml.safe_load("etcd: {hosts: {192.0.2.1: {etcd_seq: 1}}}")
    tree["etcd"]["vars"] = yaml.safe_load(variables)
    SCHEMA.validate(tree)
    configuration = inventory.load({"inventory": tree}.get, {}, offline=True)
    return configuration.clusters, configuration.warnings


@pytest.mark.parametrize(
    ("line", "usual", "others"),
    [
        ("etcd_no_proxy: %s", "[a.io, '::1']", ["'.a.io,::1,'", "a.io [::1]", "['a.io, ::1']"]),
        ("etcd_no_proxy: %s", "[]", ["''"]),
        ("etcd_proxy: %s", "http://proxy:3128", ["proxy:3128", "HTTP://proxy:3128/"]),
        ("etcd_zone: %s", "'1'", ["1"]),
        ("etcd_leader_zone: %s", "'1.2'", ["1.2"]),
        ("etcd_cluster: %s", "'7'", ["7"]),
        ("ansible_user: %s", "'1001'", ["1001"]),
        ("etcd_listen_address: %s", "'::'", ["'[::]'"]),
        ("etcd_cert_names: %s", "[a.io, 192.0.2.9]", ["a.io., 192.0.2.9", "DNS:a.io,IP:192.0.2.9"]),
        ("etcd_revoked: %s", "[0A1B]", ["0A1B", "serial=0A1B", "['0x0a1b']"]),
        ("etcd_revoked: %s", "['55770067919477794']", ["'55770067919477794'"]),
        ("etcd_ca_trusted: %s", "[1]", ["1", "'1'"]),
        ("etcd_snapshot_count: %s", "100000", ["'100_000'"]),
        ("etcd_safeguard: %s", "true", ["enabled", "t"]),
        ("etcd_no_proxy: %s", "[a.io, b.io]", ["a.io;b.io"]),
        ("etcd_arch: %s", "amd64", ["x64"]),
        ("etcd_log_level: %s", "error", ["err"]),
        ("etcd_log_level: %s", "warn", ["WARNING"]),
        ("etcd_archive_sha256: {%s}", f"amd64: {HEX}", [f"x86_64: 'sha256:{HEX}'"]),
        ("etcd_backup: {recipients: %s}", f"[{AGE}]", [AGE]),
        ("etcd_defrag: {min_free_percent: %s}", "30", ["30%"]),
        ("etcd_defrag: {window: '1:00-2:00', time_zone: %s}", "UTC", ["utc"]),
        ("etcd_users: {a: {roles: %s}}", "[root]", ["root"]),
        ("etcd_roles: {a: %s}", "[{permission: read, key: '1'}]", ["{permission: ro, key: 1}"]),
        ("etcd_roles: {a: [{permission: %s, key: a}]}", "readwrite", ["read-write", "RW"]),
        ("etcd_clients: {a: {kind: %s, prefix: /a/}}", "vip-manager", ["vip_manager"]),
        ("etcd_options: {log-outputs: %s}", "[stderr]", ["stderr"]),
        ("etcd_options: {cors: %s}", "'a,b'", ["[a, b]"]),
        ("etcd_options: {tls-min-version: %s}", "TLS1.3", ["1.3"]),
        ("etcd_options: {feature-gates: %s}", "LeaseCheckpoint=true", ["{LeaseCheckpoint: yes}"]),
    ],
)
def test_it_loads_like_the_usual_spelling(line, usual, others):
    for other in others:
        assert loaded(line % other) == loaded(line % usual)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("etcd_users: {a: {roles: 'root, app'}}", "role app does not exist"),
        ("etcd_users: {a: {roles: [5]}}", "role 5 does not exist"),
        ("etcd_clients: {a: {kind: vip_manager, prefix: /a}}", "end it with a slash"),
        ("etcd_revoked: ''", "is not a list"),
        ("etcd_revoked: 0A 1B", "is not a serial number"),
    ],
)
def test_another_spelling_evades_no_check(line, message):
    with pytest.raises(InvalidInventory, match=message):
        loaded(line)


@pytest.mark.parametrize(
    ("read", "entry"),
    [
        (PARAMETERS["etcd_no_proxy"].type.read, "host{}.example.com"),
        (PARAMETERS["etcd_cert_names"].type.read, "host{}.example.com"),
        (PARAMETERS["etcd_revoked"].type.read, "a{:031}"),
        (monitor.FIELDS["alertmanager"], "http://host{}:9093"),
    ],
)
def test_a_list_must_fit_on_a_command_line(read, entry):
    entries = [*map(entry.format, range(5000))]
    assert len(read(entries[:2000])) == 2000
    with pytest.raises(InvalidValue, match="bytes of one command line"):
        read(entries)


@pytest.mark.parametrize(
    ("name", "start"),
    [("etcd_data", "/data/"), ("ansible_user", "")],
)
def test_a_text_must_fit_too(name, start):
    read = PARAMETERS[name].type.read
    assert read(start.ljust(4096, "a"))
    with pytest.raises(InvalidValue, match="4,097 bytes"):
        read(start.ljust(4097, "a"))


def test_a_url_is_refused_only_if_it_cannot_fit():
    read = PARAMETERS["etcd_archive_url"].type.read
    assert read("https://a.io/".ljust(8000, "a"))
    with pytest.raises(InvalidValue, match="140,000 bytes"):
        read("https://a.io/".ljust(140_000, "a"))


def test_the_prefix_of_patroni_is_checked_in_any_spelling_of_the_kind():
    with pytest.raises(InvalidInventory, match="/pg/a2"):
        loaded("etcd_clients: {a: {kind: Patroni, prefix: /pg/a}}")
