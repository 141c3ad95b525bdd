"""What a user wrote for etcd or for the login has its effect, or gets an error or a warning."""

import pytest

from dev.bench.inventories import FILE, load, write
from etcd_component.model.errors import InvalidInventory

HOST = "etcd:\n  hosts:\n    a:\n      etcd_seq: 1\n"
VARS = HOST + "  vars:\n"


@pytest.fixture
def loaded(tmp_path):
    return lambda text: load(write(tmp_path, {FILE: text}))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HOST + "      vars:\n        etcd_safeguard: true", "a.vars: vars is below a host"),
        (HOST + "      b: {etcd_seq: 2}", "a.b: this host is below another host"),
        (HOST + "    vars:\n      etcd_safeguard: true", "vars is at the depth of a host"),
        (HOST + "    etcd_port: 1", "etcd_port is at the depth of a host"),
        (HOST + "    events: {hosts: {b: {etcd_seq: 1}}}", "events is at the depth of a host"),
        (HOST + "vars:\n  etcd_safeguard: true", "vars is at the depth of a group"),
        (HOST + "etcd_safeguard: true", "etcd_safeguard is at the depth of a group"),
        (VARS + "    hosts: {b: {etcd_seq: 2}}", "does not set etcd_seq"),
        (VARS + "    etcd_safeguard:\xa0true", "no-break space"),
        (VARS + "    b: {etcd_seq: 2}", "so it is no member"),
        (
            HOST + "      etcd_port: 3379\nmoved: {hosts: {a: {etcd_port: 4379}}}",
            "moved.hosts.a.etcd_port: it is 4379, but .*etcd.hosts.a.etcd_port is 3379",
        ),
        (VARS + "    etcd_roles: {r: [{permission: read, range: ['/{{ e }}/a', /z]}]}", "Jinja"),
        (VARS + "    etcd_options: {cipher-suites: ['{{ suite }}']}", "Jinja"),
        (VARS + "    etcd_cert_names: [!vault x]", "only Ansible can read !vault"),
        (VARS + "    etcd_root_password: '{% if a %}b{% endif %}'", "Jinja"),
    ],
)
def test_what_would_change_the_cluster_is_refused(loaded, text, message):
    with pytest.raises(InvalidInventory, match=message) as invalid:
        loaded(text)
    assert len(invalid.value.errors) == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HOST + "      vars: {ansible_user: b}", "does not set ansible_user"),
        (VARS + "    tags:\n      etcd_safeguard: true", "does not set etcd_safeguard"),
        (VARS + "    motd: |\n      hi\n      etcd_safeguard: true", "does not set etcd_safeguard"),
        (VARS + "    etcd_options: {}\n    max-txn-ops: 1", "if it belongs to etcd_options"),
        (VARS + "    etcd_backup: {}\n    every: 2h", "if it belongs to etcd_backup"),
        (VARS + "    etcd_clients: {}\n    pg: {kind: patroni}", "if it belongs to etcd_clients"),
        (VARS + "    sshUser: admin", "it is a setting of the stack"),
        (VARS + "    safeguard: true", "did you mean etcd_safeguard?"),
        (VARS + "    \u201cetcd_safeguard\u201d: true", "write `etcd_safeguard: VALUE`"),
        (HOST + "all: {vars: {ansible_user=admin}}", "write `ansible_user: VALUE`"),
        (HOST + "  children: {more: {hosts: {b: }}}", "more.hosts.b is no member"),
        (HOST + "all: {hosts: {'[c:a]': {ansible_user: b}}}", "its range has no hosts"),
        (HOST + "all: {hosts: {a: {ansible_ssh_common_args: -J b}}}", "common_args is ignored"),
        (HOST + "g: {hosts: a, vars: {ansible_become_method: doas}}", "with plain sudo"),
        (HOST + "      ansible_connection: local", "always reached over SSH"),
        (HOST + "      etcd_init: existing", "etcd_init is ignored"),
        (HOST + "g: {hosts: a, vars: {etcd_init: existing}}", "etcd_init is ignored"),
        ("g: {hosts: {a: {ansible_port: 2}}}\n" + HOST + "      ansible_port: 1", "it is 2, but"),
        ("g: {hosts: {a: {etcd_port: 2}}}\n" + HOST + "      etcd_port: 1", "it is 2, but"),
    ],
)
def test_what_has_no_effect_gets_a_warning(loaded, text, message):
    (warning,) = loaded(text).warnings
    assert message in warning


@pytest.mark.parametrize(
    "text",
    [
        VARS + "    pg_version: 16\n    pg_version: 17",
        HOST + "pg: {vars: {a: 1}}\nall: {children: {pg: {vars: {a: 2}}}}",
        HOST + "      etcd_port: 1\ng: {hosts: {a: {etcd_port: '1'}}}",
        VARS + "    ansible_connection: ssh\n    ansible_become_user: root",
        HOST + "etcd_backup: {hosts: {etcd_data: {ansible_host: b}}}",
        HOST + "all: {children: etcd}",
    ],
)
def test_what_ansible_reads_in_the_same_way_loads_without_a_warning(loaded, text):
    assert loaded(text).warnings == ()


@pytest.mark.parametrize("key", ["n7:2222", "n[1:5000]:2222"])
def test_a_port_after_a_host_of_another_group_is_that_of_ssh(loaded, key):
    plan = loaded(f"all: {{hosts: {{'{key}': }}}}\netcd: {{hosts: {{n7: {{etcd_seq: 1}}}}}}")
    assert plan.nodes["etcd-1"].login.port == 2222


def test_unsafe_text_is_taken_as_it_is(loaded):
    plan = loaded(VARS + "    etcd_root_password: !unsafe 'a{{b}}'")
    assert plan.clusters[0].settings.root_password == "a{{b}}"


def test_contradicting_lines_do_not_show_a_secret(loaded):
    text = (
        HOST + "      etcd_root_password: hunter1\ng: {hosts: {a: {etcd_root_password: hunter2}}}"
    )
    with pytest.raises(InvalidInventory, match=r"g.hosts.a.etcd_root_password") as invalid:
        loaded(text)
    assert "hunter" not in str(invalid.value)
