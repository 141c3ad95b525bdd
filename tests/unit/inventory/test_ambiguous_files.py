"""A login or a parameter has the value that Ansible gives it, or the inventory is refused."""

from types import SimpleNamespace

import pytest

from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.model import Login
from etcd_component.model.errors import InvalidInventory
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.machine import ClaimRecord, Counters
from etcd_component.state.records.stack import StackRecord

ONE = "etcd: {hosts: {a.test: {etcd_seq: 1}}}\n"
WITH_SERVER = """\
etcd:
  hosts: {a.test: {etcd_seq: 1}}
  vars: {etcd_clients: {pg: {kind: patroni, prefix: /pg/main/, hosts: db}}}
"""
ALL = "group_vars/all.yml"
PLACES = [FILE, ALL, "host_vars/a.test"]


@pytest.fixture
def loaded(tmp_path):
    def load(files, previous=None, **settings):
        files = {FILE: files} if isinstance(files, str) else {FILE: ONE, **files}
        settings["inventoryFile"] = str(write(tmp_path, files))
        result = inventory.load(settings.get, {}, offline=True, previous=previous)
        cluster = result.clusters[0]
        deliveries = cluster.settings.deliveries.values()
        return SimpleNamespace(
            names=[each.name for one in result.clusters for each in one.instances],
            settings=cluster.settings,
            login=cluster.instances[0].node.login,
            servers=[server.login for each in deliveries for server in each.servers],
            warnings="\n".join(result.warnings),
        )

    return load


def placed(path, variable):
    return {path: f"{ONE}all:\n  vars:\n    {variable}\n" if path == FILE else variable}


# --- repeated merge keys

ANCHORS = "x: &on {etcd_safeguard: true}\ny: &off {etcd_safeguard: false}\nz: &ntp {ntp: a}\n"


@pytest.mark.parametrize(
    "merges",
    [
        "<<: *off\n<<: *on",
        "<<: *on\n<<: *ntp",  # PyYAML 6.0.5 drops the first line, and 6.0.3 keeps it.
        "<<: [*ntp, *off]\n<<: *on",
        "both: &both {<<: *off, <<: *on}\n<<: *both",
        "both: &both {<<: *on, etcd_safeguard: false}\n<<: [*on, *both]",
        "etcd_backup: {<<: {keep_daily: 90}, <<: {keep_daily: 1}}",
    ],
)
def test_two_merge_lines_that_decide_a_parameter_are_refused(loaded, merges):
    with pytest.raises(InvalidInventory, match=r"line 4|line 5") as refused:
        loaded({ALL: ANCHORS + merges})
    assert ["<< is repeated" in each.problem for each in refused.value.errors] == [True]
    assert "<<: [*first, *second]" in str(refused.value)


@pytest.mark.parametrize(
    "merges",
    [
        "<<: [*on, *off]",
        "<<: *ntp\n<<: *on",
        "<<: *on\n<<: *on",
        "<<: *off\n<<: *ntp\netcd_safeguard: true",
        "other: {<<: *off, <<: *on}\n<<: *on",
    ],
)
def test_merge_lines_with_one_meaning_are_read(loaded, merges):
    assert loaded({ALL: ANCHORS + merges}).settings.safeguard


# --- the two names of a login variable

NAMES = [
    ("ansible_ssh_host", "ansible_host", "b.test", "c.test"),
    ("ansible_ssh_port", "ansible_port", 2222, 2201),
    ("ansible_ssh_user", "ansible_user", "ops", "deploy"),
    ("ansible_ssh_private_key_file", "ansible_private_key_file", "/b", "/c"),
]


@pytest.mark.parametrize(("winner", "other", "first", "second"), NAMES)
@pytest.mark.parametrize("path", [FILE, ALL])
@pytest.mark.parametrize("host", ["a.test", "db.test"])
def test_a_name_that_ansible_prefers_is_not_overridden_by_the_other(
    loaded, path, host, winner, other, first, second
):
    files = {FILE: WITH_SERVER + "db: {hosts: {db.test: }}\n"}
    files[path] = files.get(path, "") + (
        f"all: {{vars: {{{winner}: {first}}}}}" if path == FILE else f"{winner}: {first}"
    )
    with pytest.raises(InvalidInventory, match=rf"{host}: {other}: .*{winner} has another value"):
        loaded({**files, f"host_vars/{host}": f"{other}: {second}"})
    assert loaded({**files, f"host_vars/{host}": f"{winner}: {second}"}).names


def test_the_name_that_ansible_prefers_overrides_the_other(loaded):
    files = {ALL: "ansible_user: ops\nansible_ssh_port: 2222"}
    result = loaded({**files, "host_vars/a.test": "ansible_ssh_user: dba\nansible_port: '2222'"})
    assert (result.login.user, result.login.port, result.warnings) == ("dba", 2222, "")


# --- several lines of a host

OWN = "{a.test: {etcd_seq: 1, ansible_host: b.test}}"
OTHER = "{a.test: {ansible_host: c.test}}"


@pytest.mark.parametrize(
    "text",
    [
        f"etcd: {{hosts: {OWN}}}\nweb: {{hosts: {OTHER}}}",
        f"all: {{children: {{etcd: {{hosts: {OWN}}}}}, hosts: {OTHER}}}",
        f"w: &w {{hosts: {OTHER}}}\netcd: {{hosts: {OWN}}}\nx: {{children: {{w: *w}}}}",
    ],
)
def test_a_later_line_with_another_login_is_refused(loaded, text):
    with pytest.raises(InvalidInventory, match=r'it is "c\.test", but .* is "b\.test"'):
        loaded(text)


def test_an_earlier_line_with_another_login_only_warns(loaded):
    result = loaded(f"web: {{hosts: {OTHER}}}\netcd: {{hosts: {OWN}}}")
    assert result.login.host == "b.test"
    assert "ansible_host is ignored" in result.warnings


def test_the_last_line_of_a_server_wins(loaded):
    child = "children: {db: {hosts: {db.test: {ansible_user: first}}}}"
    text = WITH_SERVER + f"all: {{{child}, hosts: {{db.test: {{ansible_user: last}}}}}}"
    assert [each.user for each in loaded(text).servers] == ["last"]


def test_a_port_counts_only_on_the_first_line_of_a_host(loaded):
    line = "web: {hosts: {'a.test:2222': }}\n"
    assert loaded(line + ONE + line.replace("web", "db")).login.port == 2222
    with pytest.raises(InvalidInventory, match=r"first line.*ansible_port: 2222"):
        loaded(ONE + line)
    assert loaded(ONE + "web: {hosts: {a.test: {ansible_port: 2222}}}").login.port == 2222
    assert loaded(ONE + "x: {hosts: {w: }}\ny: {hosts: {'w:2222': }}").names


# --- logins that only Ansible can evaluate


@pytest.mark.parametrize("path", PLACES)
@pytest.mark.parametrize("value", ["'{{ login }}'", "!vault x"])
@pytest.mark.parametrize(
    ("name", "setting", "field", "given"),
    [
        ("ansible_user", "sshUser", "user", "dba"),
        ("ansible_ssh_port", "sshPort", "port", 2222),
        ("ansible_become", "sshSudo", "sudo", False),
    ],
)
def test_a_login_for_ansible_needs_a_setting(loaded, path, value, name, setting, field, given):
    files = placed(path, f"{name}: {value}")
    with pytest.raises(InvalidInventory, match=rf"{name}: only Ansible .*etcd:{setting}") as info:
        loaded(files)
    assert len(info.value.errors) == 1
    result = loaded(files, **{setting: str(given)})
    assert getattr(result.login, field) == given
    assert f"using etcd:{setting}" in result.warnings


def test_the_setting_also_replaces_what_a_login_for_ansible_overrides(loaded):
    text = WITH_SERVER + "db: {hosts: {db.test: }}\nall: {vars: {ansible_user: overridden}}"
    both = "ansible_user: plain\nansible_ssh_user: '{{ login }}'"
    result = loaded({FILE: text, ALL: both}, sshUser="dba")
    assert [each.user for each in (result.login, *result.servers)] == ["dba", "dba"]


def test_a_login_for_ansible_that_every_host_overrides_is_not_needed(loaded):
    files = {ALL: "ansible_user: '{{ login }}'", "host_vars/a.test": "ansible_user: dba"}
    assert loaded(files).login.user == "dba"


def test_the_setting_does_not_move_a_member_to_another_port(loaded):
    login = Login("a.test", 2201, "root")
    claim = ClaimRecord("", Counters(), "a.test", "/data/etcd", (), False, login)
    member = InstanceRecord("etcd-1", "etcd", claim=claim)
    previous = StackRecord(clusters={"etcd": ClusterRecord("etcd", instances={"etcd-1": member})})
    files = {FILE: ONE + "all: {vars: {ansible_port: 2201}}", ALL: "ansible_port: '{{ port }}'"}
    with pytest.raises(InvalidInventory, match=r"etcd-1 was reached at port 2201"):
        loaded(files, previous, sshPort="22")
    assert loaded(files, previous, sshPort="2201").login.port == 2201
    assert loaded({**files, "host_vars/a.test": "ansible_port: 22"}, previous).login.port == 22


@pytest.mark.parametrize("path", PLACES)
@pytest.mark.parametrize(
    "variable",
    ["ansible_port: ''", "ansible_port: 70000", "ansible_user:", "ansible_host: '{{ address }}'"],
)
def test_an_unusable_login_is_refused_in_every_file(loaded, path, variable):
    with pytest.raises(InvalidInventory, match=variable.partition(":")[0]):
        loaded(placed(path, variable), sshUser="dba", sshPort="22")


# --- values of other programs


@pytest.mark.parametrize("path", PLACES)
@pytest.mark.parametrize("name", ["shipper", "hosts", "etcd_ionice"])
@pytest.mark.parametrize(
    "value",
    [
        "{hosts: [a], hosts: [b]}",
        "{etcd_url: a, etcd_url: b}",
        "!!binary YQ==",
        "[!!set {a, b}, !!omap [a: 1], !!timestamp 2024-01-01]",
        "{[a, b]: c}",
        "{<<: a}",
        "&loop [*loop]",
    ],
)
def test_a_value_of_another_program_may_have_any_form(loaded, path, name, value):
    indent = "    " * (path == FILE)
    files = placed(path, f"{name}: {value}\n{indent}ansible_user: dba")
    assert loaded(files).login.user == "dba"


def test_json_may_escape_any_character(loaded):
    text = r'{"icon": "\ud83d\ude00", "etcd_root_password": "\\ud83d\\ude00 \uD83D\uDE00"}'
    password = loaded({"group_vars/all.json": text}).settings.root_password
    assert password == "\\ud83d\\ude00 \U0001f600"


@pytest.mark.parametrize("name", ["shipper", "etcd_ionice"])
@pytest.mark.parametrize(
    "value",
    [
        "{etcd_safeguard: true, etcd_safeguard: true}",
        "{icon: !!binary YQ==, etcd_safeguard: true}",
        "!!omap [etcd_safeguard: true]",
        "!custom {etcd_safeguard: true}",
        "{a: {etcd_safeguard: true}, a: 1}",
    ],
)
def test_a_parameter_inside_such_a_value_is_reported(loaded, name, value):
    result = loaded({ALL: f"{name}: {value}"})
    assert "so it does not set etcd_safeguard" in result.warnings
    assert not result.settings.safeguard


@pytest.mark.parametrize(
    "text", ["a: &a !!binary YQ==\netcd_zone: *a", "a: &a {x: 1, x: 2}\netcd_options: *a"]
)
def test_such_a_value_is_refused_where_a_parameter_uses_it(loaded, text):
    with pytest.raises(InvalidInventory, match=r"!!binary is not supported|duplicate key 'x'"):
        loaded({ALL: text})


# --- groups that repeat the lines of a cluster

LINES = "{a.test: {etcd_seq: 1}, b.test: {etcd_seq: 2}, c.test: {etcd_seq: 3}}"
PORTS = "etcd_port: 12379, etcd_peer_port: 12380, etcd_data: /data/events"


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("etcd: {hosts: &m LINES}\npg: {hosts: *m}", "etcd"),
        ("pg: {hosts: &m LINES}\ndcs: {hosts: *m, vars: {etcd_cluster: main}}", "main"),
        ("pg: {hosts: LINES}\ndcs: {hosts: LINES}\nweb: {hosts: LINES}", "etcd"),
        ("dcs: {hosts: &m LINES}\npg: {hosts: {<<: *m, d.test: }}", "etcd"),
        ("pg: {hosts: {a.test: {etcd_seq: 1}}}\ndcs: {hosts: LINES}", "etcd"),
        ("all: {hosts: &m LINES, vars: {etcd_cluster: main}}\ndcs: {hosts: *m}", "main"),
        ("dcs: {hosts: &m LINES, vars: {PORTS}}\npg: {hosts: *m}", "etcd"),
    ],
)
def test_a_group_that_repeats_the_lines_is_no_second_cluster(loaded, text, name):
    result = loaded(text.replace("LINES", LINES).replace("PORTS", PORTS))
    assert result.names == [f"{name}-{number}" for number in (1, 2, 3)]


def test_the_variables_of_such_a_group_apply(loaded):
    text = f"etcd: {{hosts: &m {LINES}}}\npg: {{hosts: *m, vars: {{ansible_user: dba}}}}"
    assert loaded(text).login.user == "dba"


@pytest.mark.parametrize("group", ["etcd", "main"])
def test_two_clusters_with_their_own_ports_may_share_their_lines(loaded, group):
    text = f"{group}: {{hosts: &m {LINES}}}\nb: {{hosts: *m, vars: {{etcd_cluster: b, {PORTS}}}}}"
    assert len(loaded(text).names) == 6


@pytest.mark.parametrize(
    "second",
    ["{hosts: *m, vars: {etcd_cluster: b}}", "{hosts: {a.test: {etcd_seq: 2}}}"],
)
def test_a_second_cluster_without_its_own_ports_is_still_refused(loaded, second):
    with pytest.raises(InvalidInventory):
        loaded(f"etcd: {{hosts: &m {LINES}}}\nb: {second}")
