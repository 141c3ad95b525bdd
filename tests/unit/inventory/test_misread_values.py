"""Valid values that were meant as something else, and values that collide."""

import json
from dataclasses import replace

import pytest
import yaml

from dev.bench.inventories import FILE, load, write
from etcd_component import inventory
from etcd_component.inventory import stack_file
from etcd_component.model.errors import InvalidInventory
from etcd_component.model.login import Transport
from etcd_component.ssh.settings.config import HostConfig
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import stack_of, state_after

pytestmark = pytest.mark.usefixtures("context")
ONE = "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {%s}}\n"
ROLE = ONE % "etcd_roles: {app: [{permission: read, %s}]}"
HOST = "etcd: {hosts: {10.0.0.1: {etcd_seq: 1, %s}}}"
BLOCK = "etcd:\n  hosts: {10.0.0.1: {etcd_seq: 1}}\n  vars:\n    %s\n    %s\n"
METRICS = ONE % "etcd_options: {listen-metrics-urls: '%s'}, etcd_exporter_port: 2381"


@pytest.fixture
def loaded(tmp_path):
    return lambda text: load(write(tmp_path, {FILE: text}))


def inline(text, **settings):
    previous = settings.pop("previous", None)
    get = {"inventory": yaml.safe_load(text), **settings}.get
    return inventory.load(get, {}, offline=True, previous=stack_of(previous))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (ONE % "etcd_root_password: x,y", "etcd_root_password is followed by a key"),
        (ONE % "etcd_root_password: x,pg_y", "etcd_root_password is followed by a key"),
        (ONE % "etcd_snapshot_count: 100,000", "etcd_snapshot_count is followed by a key"),
        (ROLE % "prefix: /app/*", 'Write the prefix "/app/"'),
        (ROLE % "key: '^/app/.*'", 'Write the prefix "/app/"'),
        (ROLE % "prefix: /app/*/conf", "Write it without a wildcard"),
        (ONE % "etcd_clients: {v: {kind: vip-manager, key: /pg/*}}", "Write it without a wildcard"),
        (ONE % "etcd_revoked: [B]" + "all: {vars: {etcd_revoked: [A]}}", "all.vars.etcd_revoked"),
        (ONE % "etcd_cluster: etcd, root_password: a", "did you mean etcd_root_password"),
        (ONE % "etcd_cluster: etcd, backup: true", "did you mean etcd_backup"),
        (ONE % "etcd_cluster: etcd, clients: {pg: {kind: patroni}}", "did you mean etcd_clients"),
        (HOST % "rejoin: 1", "did you mean etcd_rejoin"),
        (HOST % "ip: 10.0.0.2/24, access_ip: 10.0.0.3", "Write 10.0.0.2 as the key"),
        ("etcd: {hosts: {a.example: {etcd_seq: 1, ip: 10.0.0.1}}}", "etcd_listen_address: 10.0"),
        (ROLE % "key: /app/", "does not include the keys below it"),
        (ROLE % "prefix: '/${ENV}/'", "placeholder"),
        (ONE % "etcd_clients: {pg: {kind: patroni, prefix: /pg/*/}}", "no wildcards"),
        (ONE % "etcd_textfile_dir: /data/etcd/metrics", "is inside etcd_data"),
        ("etcd: {hosts: {a: {etcd_seq: 1, ip: 10.0.0.1}}}", "Write 10.0.0.1 as the key"),
        ("etcd: {hosts: {a: {etcd_seq: 1, ansible_host: 10.0.0.1}}}", "If it is only an alias"),
        (
            ONE % "etcd_backup: {every: 2h}" + "all: {vars: {etcd_backup: {keep_last: 9}}}",
            "all.vars.etcd_backup has no effect",
        ),
    ],
)
def test_a_likely_mistake_gets_a_warning(loaded, text, message):
    (warning,) = loaded(text).warnings
    assert message in warning


@pytest.mark.parametrize(
    "text",
    [
        ONE % "etcd_root_password: 'a$b{c}%d<e>', pg_shard: ''",
        ONE % "etcd_cluster: etcd, pg_shard: ",
        ONE % "etcd_revoked: ['12345678', '12:34567890123456789012']",
        METRICS % "http://127.0.0.1:2381",
        ONE % "etcd_data: /opt/etcd/data",
        BLOCK % ("etcd_root_password: a", "proxy_env:"),
        BLOCK % ("ansible_user: dba", "tags:"),
        ONE % "etcd_root_password: 'a', tags: ",
        ONE % "etcd_cluster: etcd, region: ''",
        ONE % "" + "all: {vars: {root_password: of-the-machines}}",
        ONE % "etcd_revoked: [A, B]" + "all: {vars: {etcd_revoked: [A]}}",
        *(HOST % f"bind_address: {each}" for each in ("0.0.0.0", "127.0.0.1", "eth0", "''")),
        HOST % "ip6: 'fd00::1'",
        HOST % "ip: 10.0.0.1/24",
        "etcd: {hosts: {'fd00::1': {etcd_seq: 1, ip6: 'FD00:0::1'}}}",
        "etcd: {hosts: {a.example: {etcd_seq: 1, ip: 10.0.0.1, etcd_listen_address: 10.0.0.1}}}",
        "etcd: {hosts: {10.0.0.1: {etcd_seq: 1, ip: 10.0.0.1, access_ip: 10.0.0.2}}}",
        "etcd: {hosts: {a: {etcd_seq: 1, ansible_host: 10.0.0.1, etcd_listen_address: 10.0.0.1}}}",
    ],
)
def test_a_similar_value_gets_none(loaded, text):
    assert loaded(text).warnings == ()


@pytest.mark.parametrize(
    "secret",
    ["$SOMETHING_OR_OTHER", "%SOMETHING_OR_OTHER%", "<fill this in later>", "$one_thing_or_other"],
)
def test_a_doubtful_placeholder_gets_a_warning_in_every_place_of_a_secret(secret):
    text = ONE % "etcd_users: {a: {roles: [root], password: '%s'}}, etcd_backup: true" % secret
    secrets = {"etcd": {"etcd_backup": {"passphrase": secret}}}
    found = inline(text, etcd_root_password=secret, secrets=secrets).warnings
    assert [warning.partition(" looks like a placeholder")[0] for warning in found] == [
        "etcd.vars.etcd_backup.passphrase",
        "etcd.vars.etcd_users.a.password",
        "etcd:etcd_root_password",
    ]


def test_a_comma_is_found_after_pulumi_has_sorted_the_keys(tmp_path):
    text = ONE % "etcd_root_password: x,a"
    (tmp_path / "Pulumi.prod.yaml").write_text(f"config: {{etcd:inventory: {{{text}}}}}")
    passed = json.loads(json.dumps(yaml.safe_load(text), sort_keys=True).replace("null", '""'))
    get = stack_file.as_written({"inventory": passed}.get, "prod", tmp_path)
    (warning,) = inventory.load(get, {}, offline=True).warnings
    assert "etcd_root_password is followed by a key" in warning


def test_a_comma_in_the_secrets_of_the_stack_gets_a_warning():
    secrets = yaml.safe_load("etcd: {etcd_root_password: x,hunter2}")
    (warning,) = inline(ONE % "", secrets=secrets).warnings
    assert "has a comma" in warning
    assert "hunter2" not in warning


def test_a_setting_outside_config_gets_a_warning(tmp_path):
    (tmp_path / "Pulumi.prod.yaml").write_text("config: {}\netcd:sshUser: dba")
    (warning,) = stack_file.warnings("prod", tmp_path)
    assert "etcd:sshUser is ignored, because it is not below `config:`" in warning


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (METRICS % "http://0.0.0.0:2381", "etcd_exporter_port of etcd-1 uses port 2381 too"),
        (METRICS % "http://localhost:2379", "etcd_port of etcd-1 uses port 2379 too"),
        (METRICS % "https://10.10.10.10:2380", "etcd_peer_port of etcd-1 uses port 2380 too"),
        (ONE % "etcd_data: /var/lib/etcd-node", "overlaps with /var/lib/etcd-node"),
        (ONE % "etcd_data: /var/lib/etcd-node/etcd/data", "overlaps with /var/lib/etcd-node"),
        (ONE % "etcd_data: /opt/etcd/clusters/etcd", "etcd's programs"),
        (ONE % "etcd_data: /opt/etcd/versions", "etcd's programs"),
        (ONE % "etcd_data: /var/backups, etcd_backup: false", "final snapshots"),
        (ONE % "etcd_data: /opt/etcd", "etcd's programs"),
        (ONE % "etcd_backup: {passphrase: {secure: AAAB}}", "goes into etcd:secrets"),
        (ONE % "etcd_root_password: {'fn::secret': a}", "goes into etcd:secrets"),
        (ONE % "etcd_clients: {a: {kind: generic, prefix: /*}}", "write one such as /app/"),
        (ONE % "etcd_cluster: [a]", "write a single value"),
        (ONE % "etcd_clients: {pg: {kind: patroni, prefix: /pg/*}}", "wildcards; write /pg/$"),
    ],
)
def test_what_cannot_work_is_refused_with_advice_that_does(loaded, text, message):
    with pytest.raises(InvalidInventory, match=message) as invalid:
        loaded(text)
    assert len(invalid.value.errors) == 1


def test_the_default_port_of_node_metrics_and_the_monitor_count_too():
    text = ONE % "etcd_options: {listen-metrics-urls: 'http://0.0.0.0:%d'}"
    for port, host in ((2381, "m"), (8428, "10.10.10.10")):
        with pytest.raises(InvalidInventory, match=f"uses port {port} too"):
            inline(text % port, etcd_monitor={"host": host})


@pytest.mark.parametrize("ours", ["/var/lib/etcd-node", "/opt/etcd/clusters", "/opt/etcd/versions"])
def test_an_unused_subdirectory_of_one_of_ours_only_gets_a_warning(ours):
    (warning,) = inline(ONE % f"etcd_data: {ours}/data").warnings
    assert f"overlaps with {ours}" in warning


def test_a_member_that_runs_in_one_of_our_directories_only_gets_a_warning():
    previous = state_after(recorded(*inline(ONE % "").clusters, before=LastUpdate()))
    (warning,) = inline(ONE % "etcd_data: /opt/etcd", previous=previous).warnings
    assert "overlaps with /opt/etcd/clusters" in warning


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ("etcd_data: /var/lib/etcd-monitor", "keeps a monitor's metrics"),
        ("etcd_data: /var/lib/etcd-monitor/etcd", "keeps a monitor's metrics"),
        ("etcd_data: /var/backups/etcd/data", "keeps backups"),
    ],
)
def test_data_in_a_directory_of_the_monitor_or_of_backups_gets_a_warning(variables, message):
    (warning,) = (each for each in inline(ONE % variables).warnings if "overlaps" in each)
    assert message in warning


def with_metrics_at(host, size=2, **settings):
    hosts = {f"10.0.0.{seq}": {"etcd_seq": seq} for seq in range(1, size + 1)}
    options = {"listen-metrics-urls": f"https://127.0.0.1:2382,https://{host}:2381"}
    group = {"hosts": hosts, "vars": {"etcd_options": options}}
    return inline(yaml.safe_dump({"etcd": group}), **settings)


def about_metrics(configuration):
    return [each for each in configuration.warnings if "listen-metrics-urls" in each]


@pytest.mark.parametrize(("host", "size"), [("0.0.0.0", 2), ("[::]", 2), ("10.0.0.1", 1)])
def test_metrics_may_listen_where_all_members_can(host, size):
    assert about_metrics(with_metrics_at(host, size)) == []


def test_metrics_at_the_address_of_one_member_are_refused_unless_they_are_installed():
    with pytest.raises(InvalidInventory, match=r"10\.0\.0\.1 is not the address of etcd-2,"):
        with_metrics_at("10.0.0.1")
    options = with_metrics_at("10.0.0.1", 1).clusters[0].settings.options
    (model,) = with_metrics_at("0.0.0.0").clusters
    released = replace(model, settings=replace(model.settings, options=options))
    previous = state_after(recorded(released, before=LastUpdate()))
    assert len(about_metrics(with_metrics_at("10.0.0.1", previous=previous))) == 1
    with pytest.raises(InvalidInventory, match="not the address of etcd-2 and etcd-3"):
        with_metrics_at("10.0.0.1", 3, previous=previous)


def test_metrics_at_an_address_that_no_member_is_known_to_have_get_a_warning():
    (warning,) = about_metrics(with_metrics_at("172.17.0.1"))
    assert "172.17.0.1 is not the address of etcd-1 and etcd-2" in warning


def test_an_inventory_that_ansible_has_flattened_loads(loaded):
    shared = "etcd_cluster: events, etcd_quota: 2GiB"
    text = (
        f"db: {{hosts: {{a: {{etcd_seq: 1, {shared}}}, pg: {{{shared}}}}}}}\n"
        f"etcd: {{hosts: {{a: , b: {{etcd_seq: 2, {shared}}}}}}}"
    )
    (cluster,) = loaded(text).clusters
    assert [each.name for each in cluster.instances] == ["events-1", "events-2"]
    assert cluster.settings.quota_bytes == 2 * 1024**3
    with pytest.raises(InvalidInventory, match="applies to the whole cluster"):
        loaded(text.replace("2GiB", "4GiB", 1))


def test_a_flattened_inventory_takes_the_secrets_of_the_stack():
    secrets = {"etcd": {"etcd_root_password": "new"}}
    (cluster,) = inline(HOST % "etcd_root_password: '{{ vaulted }}'", secrets=secrets).clusters
    assert cluster.settings.root_password == "new"


def test_lines_that_name_different_clusters_are_not_joined(loaded):
    own = "etcd_cluster: events, etcd_port: 12379, etcd_peer_port: 12380, etcd_data: /srv/events"
    text = HOST % "" + f"\nother: {{hosts: {{10.0.0.1: {{etcd_seq: 1, {own}}}}}}}"
    assert [each.name for each in loaded(text).clusters] == ["etcd", "events"]


@pytest.mark.parametrize("transport", ["builtin", "openssh"])
@pytest.mark.parametrize(("host_name", "warnings"), [("10.0.0.1", 1), ("a", 0)])
def test_an_alias_of_the_ssh_configuration_gets_a_warning_with_each_transport(
    context, read, monkeypatch, transport, host_name, warnings
):
    def configured(host, **_):
        return HostConfig(host, host_name, 22, None)

    monkeypatch.setattr("etcd_component.ssh.settings.config.read_host_config", configured)
    settings = replace(context.login_settings, transport=Transport(transport))
    if settings.uses_openssh:
        settings = replace(settings, private_key=None)
    text = "etcd: {hosts: {a: {etcd_seq: 1}}}"
    _, found = read(text, context=replace(context, login_settings=settings))
    assert sum("If it is only an alias" in each for each in found) == warnings
