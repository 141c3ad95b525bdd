"""A slip in a value is named, and following the advice gives the value that was meant."""

import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from dev.bench.inventories import FILE, load, write
from etcd_component import inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.inventory.checks import pasted_values
from etcd_component.model.errors import InvalidInventory
from etcd_component.monitoring.units import alerts_unit
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.monitor import MonitorRecord
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.inventory import samples

pytestmark = pytest.mark.usefixtures("context")
OPEN, CLOSE, APOSTROPHE, DASH = "\u201c", "\u201d", "\u2019", "\u2013"
ONE = "etcd:\n  hosts: {192.0.2.1: {etcd_seq: 1}}\n  vars: {%s}\n"
HOST = "etcd: {hosts: {%s}}\n"
CLIENT = ONE % "etcd_clients: {a: {kind: %s, prefix: %s}}"
ROLE = ONE % "etcd_roles: {a: [{permission: read, %s}]}"
TARGET = ONE % "etcd_backup: {targets: {far: {kind: s3, access_key: a, secret_key: b, %s}}}"
S3 = TARGET % "url: 'https://s3.example.com', bucket: b, %s"


@pytest.fixture
def loaded(tmp_path):
    return lambda text: load(write(tmp_path, {FILE: text}))


@pytest.fixture
def refused(loaded):
    def error_of(text):
        with pytest.raises(InvalidInventory) as invalid:
            loaded(text)
        (error,) = invalid.value.errors
        return error

    return error_of


def key_of(configuration):
    assert configuration.warnings == ()
    return configuration.clusters[0].settings.clients[0].permission.key


@pytest.mark.parametrize(
    "text",
    [
        CLIENT % ("generic", "</tool/>"),
        CLIENT % ("patroni", "</pg/main/>"),
        ONE % "etcd_clients: {a: {kind: vip-manager, key: </pg/main/leader>}}",
        ROLE % "key: </a>",
        ROLE % "range: [/a, </b>]",
        S3 % "prefix: <etcd/>",
        S3 % "region: <eu>",
        S3 % "storage_class: <STANDARD>",
        TARGET % "url: 'https://s3.example.com', bucket: <b>",
        TARGET % "url: <s3.example.com>, bucket: b",
        ONE % "etcd_options: {host-whitelist: [<a.example>]}",
        ONE % "etcd_options: {<max-learners>: 2}",
        ONE % "etcd_accept_demotion: [<main>]",
        ONE % "etcd_cluster: <events>",
        ONE % "etcd_version: <3.7.3>",
        ONE % "etcd_data: </srv/etcd>",
        ONE % "etcd_quota: <4GiB>",
        ONE % "etcd_cert_names: [<a.example>]",
        ONE % "etcd_users: {<a>: {roles: [root]}}",
        HOST % "<192.0.2.1>: {etcd_seq: 1}",
        HOST % "192.0.2.1: {etcd_seq: <1>}",
    ],
)
@pytest.mark.parametrize("quotes", [OPEN + CLOSE, "\u2018\u2019", "\u201e\u201c", "\xab\xbb"])
def test_typographic_quotes_are_named(refused, text, quotes):
    error = refused(text.translate(str.maketrans("<>", quotes)))
    assert "typographic quotes" in error.problem
    assert "straight quotes" in error.fix


def test_straight_quotes_give_the_prefix(loaded):
    assert key_of(loaded(CLIENT % ("generic", '"/tool/"'))) == "/tool/"


@pytest.mark.parametrize("kind", ["generic", "patroni"])
@pytest.mark.parametrize(
    ("prefix", "named"),
    [
        ("'/pg/main/ '", "a space"),
        ("' /pg/main/'", "a space"),
        ("'/pg/main /'", "a space"),
        ("'/pg/main/ /'", "a space"),
        ("/pg/main/\xa0", "no-break space"),
        ("/pg/main/\u200b", "zero width space"),
        (f"/pg/pg{DASH}main/", "en dash"),
        ("/pg\uff0fmain/", "fullwidth solidus"),
        ("'\"/pg/main/\"'", "a quote"),
        ("'`/pg/main/`'", "a quote"),
        ('/pg/main/"', "a quote"),
        ("'/pg/main/,'", "ends with ,"),
        ("\u300c/pg/main/\u300d", "a quote"),
        ("'/pg/a/ /pg/b/'", "several"),
        ("'/pg/a/,/pg/b/'", "several"),
        ("'/pg/a, /pg/b'", "several"),
    ],
)
def test_a_slip_in_a_prefix_is_named(refused, kind, prefix, named):
    error = refused(CLIENT % (kind, prefix))
    assert named in error.problem
    assert error.location.endswith("etcd_clients.a.prefix")


@pytest.mark.parametrize(
    "prefix", ["/m\xfcller/", f"/l{APOSTROPHE}app/", "/my app/", "/\u670d\u52a1/", "/a,b/", "a'b"]
)
def test_unusual_text_is_no_slip(loaded, prefix):
    assert key_of(loaded(CLIENT % ("generic", f'"{prefix}"'))) == prefix


def test_secrets_stay_as_they_are():
    text = f"{OPEN}a long {DASH} secret{CLOSE} "
    users = {"a": {"roles": ["root"], "password": text}}
    (cluster,) = samples.load({"etcd_root_password": text, "etcd_users": users}).clusters
    assert cluster.settings.root_password == cluster.settings.users[0].password == text


def test_a_command_keeps_straight_quotes_and_is_not_shown():
    samples.load(samples.process("/bin/keys --role 'a b'"))
    for line in (f"/bin/keys --token {OPEN}hunter2{CLOSE}", f"/bin/keys {DASH}token hunter2"):
        with pytest.raises(InvalidInventory, match="typographic") as invalid:
            samples.load(samples.process(line))
        assert "hunter2" not in str(invalid.value)


def test_arguments_are_refused_too():
    clients = {"tool": {"kind": "generic", "prefix": f"{OPEN}/tool/{CLOSE}"}}
    arguments = {"nodes": [{"seq": 1, "address": "192.0.2.1"}], "clients": clients}
    with pytest.raises(InvalidInventory, match=r" clients\.tool\.prefix: it has typographic q"):
        load_arguments("etcd", arguments, {}, previous=StackRecord(), offline=True)


def test_the_urls_of_the_monitor_are_checked():
    url = f"http://alert{DASH}1:9093"
    with pytest.raises(InvalidInventory, match=r"alertmanager: .*en dash"):
        samples.load({}, etcd_monitor={"host": "192.0.2.9", "alertmanager": [url]})
    (warning,) = samples.load({}, etcd_runbook_url=url).warnings
    assert "en dash" in warning


@pytest.mark.parametrize("path", [f"a{DASH}b", f"a%20{DASH}b"])
def test_a_stored_url_of_the_monitor_keeps_working(monkeypatch, path):
    monitor = {"host": "192.0.2.9", "alertmanager": [f"http://alerts:9093/{path}"]}
    get = {"inventory": samples.tree({}), "etcd_monitor": monitor}.get
    with monkeypatch.context() as patch:
        patch.setattr(pasted_values, "check_monitor", lambda *_: None)
        unit = alerts_unit(inventory.load(get, {}, offline=True).monitor)
    machines = {"192.0.2.9": SimpleNamespace(files={"alerts.service": unit})}
    previous = StackRecord(monitor=MonitorRecord(machines=machines))
    found = inventory.load(get, {}, previous=previous, offline=True).warnings
    assert sum("is used as it is" in each for each in found) == 1


def with_prefix(prefix, kind="generic"):
    return {"etcd_clients": {"a": {"kind": kind, "prefix": prefix}}}


@pytest.mark.parametrize(
    "variables",
    [
        lambda mark: with_prefix(f"{OPEN}/{mark}/{CLOSE}"),
        lambda mark: with_prefix(f"/pg/{mark}/ /", "patroni"),
        lambda mark: with_prefix(f"/pg/{mark}/leader/", "vip-manager"),
        lambda mark: {"etcd_roles": {"a": [{"permission": "read", "range": ["/", f"/{mark} "]}]}},
        lambda mark: samples.backup(access_key="a", secret_key="b", prefix=f"{mark}/ "),
        lambda mark: samples.process(f"/bin/keys {DASH}{mark}"),
        lambda mark: {"etcd_accept_demotion": [f"{mark}{DASH}1"]},
        lambda mark: {"etcd_options": {"host-whitelist": f"{mark}{DASH}1"}},
        lambda mark: {"etcd_archive_url": f"https://a.example/{mark}{DASH}1.tgz"},
    ],
)
def test_a_stored_value_keeps_working_until_it_changes(monkeypatch, variables):
    with monkeypatch.context() as patch:
        patch.setattr(pasted_values, "check", lambda *_: None)
        (released,) = samples.load(variables("old")).clusters
    if backup := released.settings.backup:
        settings = replace(released.settings, backup=replace(backup, allows_plain=True))
        released = replace(released, settings=settings)
    previous = state_after(recorded(released, before=LastUpdate()))
    kept = samples.load(variables("old"), previous=previous)
    assert kept.clusters[0].all_roles == released.all_roles
    assert sum("is used as it is" in each for each in kept.warnings) == 1
    with pytest.raises(InvalidInventory):
        samples.load(variables("new"), previous=previous)


@pytest.mark.parametrize(
    "operation",
    [{"etcd_restore": {"from": "a.db", "number": 1}}, {"etcd_adopt": "cdf818194e3a8c32"}],
)
def test_a_value_that_other_data_may_have_only_gets_a_warning(operation):
    found = samples.load(with_prefix("/a/ ") | operation).warnings
    assert sum("a space" in each for each in found) == 1


@pytest.mark.parametrize("previous", [None, StackRecord()], ids=["damaged", "lost"])
def test_no_slip_keeps_a_stack_without_its_state_from_the_backups(previous):
    monitor = {"host": "192.0.2.9", "alertmanager": [f"http://alert{DASH}1:9093"]}
    get = {"inventory": samples.tree(with_prefix("/a/ ")), "etcd_monitor": monitor}.get
    found = inventory.load(get, {}, previous=previous, offline=True, needs_ca=False).warnings
    assert sum("is used as it is" in each for each in found) == 2


def test_no_slip_blocks_the_undoing_of_a_destroy_that_has_deleted_the_records():
    record = ClusterRecord("etcd", under_way=frozenset({Operation.DESTROY}))
    get = {"inventory": samples.tree(with_prefix("/a/ "))}.get
    found = inventory.load(get, {}, previous=StackRecord(clusters={"etcd": record}), offline=True)
    assert sum("is used as it is" in each for each in found.warnings) == 1


@pytest.mark.parametrize("key", [f"/a{DASH}b/", f"/kids{APOSTROPHE}/", "/a / b/"])
def test_a_key_that_really_has_such_a_character_can_be_granted(loaded, refused, key):
    assert "range" in refused(CLIENT % ("generic", f'"{key}"')).fix
    (cluster,) = loaded(ROLE % f'range: ["{key}", "{key[:-1]}0"]').clusters
    assert cluster.settings.roles[0].permissions[0].key == key


def test_a_range_may_begin_with_the_first_printable_character(loaded):
    (cluster,) = loaded(ROLE % "range: [' ', '~']").clusters
    assert cluster.settings.roles[0].permissions[0].key == " "


@pytest.mark.parametrize("scope", ["<scope>", "{scope}"])
def test_a_placeholder_is_no_scope(refused, scope):
    assert "placeholder" in refused(CLIENT % ("patroni", f"'/pg/{scope}/'")).problem


def test_bytes_are_not_advised_to_be_quoted():
    with pytest.raises(InvalidInventory, match="decode"):
        samples.load(with_prefix(b"/a/"))


def test_a_zero_width_space_is_deleted_and_does_not_become_indentation(refused):
    assert refused("etcd:\n  hosts: {}\n\u200b  vars: {}\n").fix == "delete all of them"


def test_the_path_of_a_url_without_a_scheme_is_not_dropped(refused):
    assert "prefix: etcd/" in refused(TARGET % "url: s3.example.com/b/etcd, bucket: b").fix


@pytest.mark.parametrize("field", ["prefix: /service/", "key: /leader", "key: /service/"])
def test_a_key_of_vip_manager_needs_a_scope(loaded, field):
    (warning,) = loaded(ONE % f"etcd_clients: {{a: {{kind: vip-manager, {field}}}}}").warnings
    assert "namespace and scope" in warning


@pytest.mark.parametrize(
    ("kind", "prefix", "meant"),
    [
        ("vip-manager", "/service/main/leader", "/service/main/leader"),
        ("vip-manager", "/service/main/leader/", "/service/main/leader"),
        ("vip-manager", "service/main/leader", "/service/main/leader"),
        ("patroni", "/pg/main/leader", "/pg/main/"),
        ("patroni", "/pg/main/config", "/pg/main/"),
        ("patroni", "/pg/main/members/", "/pg/main/"),
        ("patroni", "/pg/main/members/db-1", "/pg/main/"),
        ("patroni", "/pg/main/optime/leader", "/pg/main/"),
        ("patroni", "/pg/main", "/pg/main/"),
        ("patroni", "pg/main", "/pg/main/"),
        ("patroni", "/service/leader", "/service/leader/"),
        ("patroni", "main", "/service/main/"),
        ("patroni", r"\pg\main", "/pg/main/"),
        ("patroni", "/pg/main/#comment", "/pg/main/"),
        ("patroni", "/pg/main/*", "/pg/main/"),
        ("patroni", "/pg/pg-*", "/pg/"),
        ("patroni", "^/pg/main/.*", "/pg/main/"),
        ("generic", "/app-*", "/app-"),
        ("generic", "^/app/.*", "/app/"),
    ],
)
def test_the_advised_prefix_is_the_one_that_was_meant(loaded, refused, kind, prefix, meant):
    fix = refused(CLIENT % (kind, f"'{prefix}'")).fix
    advised = re.search(r"(?<= )/[^\s,;]*", fix)[0]
    assert key_of(loaded(CLIENT % (kind, advised))) == meant


def test_a_scope_may_have_the_name_of_a_key(loaded, refused):
    fix = refused(CLIENT % ("patroni", "/site/pg/history")).fix
    assert key_of(loaded(CLIENT % ("patroni", fix.rpartition(" ")[2]))) == "/site/pg/history/"


def test_the_key_of_vip_manager_is_named_in_its_prefix(refused):
    fix = refused(CLIENT % ("vip-manager", "/service/main/leader")).fix
    assert fix.startswith("delete leader from the prefix")


@pytest.mark.parametrize(
    "key",
    [
        *("/pg/main/leader/", "/pg/main", "/pg/main/", "pg/main/leader", "/pg//main/leader"),
        *("/pg/main/Leader", "'/pg/main/leader,'", "/pg/main/leader/leader"),
    ],
)
def test_the_advised_key_of_vip_manager_is_the_leader_key(loaded, key):
    text = ONE % "etcd_clients: {a: {kind: vip-manager, key: %s}}"
    (warning,) = loaded(text % key).warnings
    assert key_of(loaded(text % warning.rpartition(" ")[2])) == "/pg/main/leader"


def test_a_url_is_no_prefix(refused):
    assert "URL" in refused(CLIENT % ("generic", "'https://a:2379/app/'")).problem


def test_an_alias_as_the_key_is_replaced_by_the_address(loaded, refused):
    text = HOST % "%s: {etcd_seq: 1, ansible_host: 192.0.2.1}"
    error = refused(text % "etcd_1")
    assert "the member's address" in error.problem
    (cluster,) = loaded(text % re.search(r"\d[\d.]+", error.fix)[0]).clusters
    assert cluster.instances[0].node.address == "192.0.2.1"


def test_no_advice_makes_up_a_name(refused):
    assert "DNS" in refused(ONE % "etcd_cert_names: ['a b']").fix
    assert "such as" not in refused(ONE % "etcd_cluster: '${NAME}'").fix
    assert "None" not in refused(ONE % "etcd_cert_names: [a, null]").fix
    assert "leading zero" in refused(HOST % "192.0.2.010: {etcd_seq: 1}").problem


@pytest.mark.parametrize(
    ("text", "number", "fix"),
    [
        (HOST % "192.0.2.1: {etcd_seq: %s}", "01", "write 1"),
        (HOST % "192.0.2.1: {etcd_seq: %s}", "09", "write 9"),
        (HOST % "192.0.2.1: {etcd_seq: %s}", "010", "write 10, or 8 if it is octal"),
        (ONE % "etcd_ca_signing: %s", "01", "write 1"),
        (ONE % "etcd_cert_renew_days: %s", "07", "write 7"),
        (ONE % "etcd_quota: %s", "0999999999", "write 999999999"),
    ],
)
def test_a_leading_zero_is_named_with_the_number(loaded, refused, text, number, fix):
    error = refused(text % number)
    assert ("leading zero" in error.problem, error.fix) == (True, fix)
    loaded(text % re.search(r"\d+", fix)[0])


def test_a_retention_is_not_advised_to_be_shorter(refused):
    assert refused(ONE % "etcd_backup: {keep_daily: 12h}").fix.startswith("write 1,")


@pytest.mark.parametrize("url", ["http:/s3.example.com", "https//s3.example.com", "backups/etcd"])
def test_no_server_is_made_of_a_broken_url(refused, url):
    assert "such as https://s3.example.com" in refused(TARGET % f"url: '{url}', bucket: b").fix


def test_the_path_after_a_bucket_of_amazon_is_the_prefix(refused):
    fix = refused(TARGET % "url: 'https://b.s3.eu-west-1.amazonaws.com/etcd', bucket: b").fix
    assert re.findall(r"(\w+): ([^\s,]+)", fix) == [
        ("url", "https://s3.eu-west-1.amazonaws.com"),
        ("bucket", "b"),
        ("prefix", "etcd/"),
    ]
