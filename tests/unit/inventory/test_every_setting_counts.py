"""Each declared parameter and field changes what is registered, or gets a message that names it.

The cases come from the declarations, so a new one is tested too.
"""

import copy
import json

import pulumi
import pytest

from etcd_component import BackupArgs, EtcdCluster
from etcd_component.inventory.building import defrag
from etcd_component.inventory.schema import backup_fields
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import SETTINGS, with_configuration
from etcd_component.model.errors import InvalidInventory
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.main_file import run_main_file
from tests.unit.helpers.program.recording import record, recorded
from tests.unit.helpers.state.adopted_states import FORMER, KEYLESS, adopted
from tests.unit.helpers.state.exported import export, state_after
from tests.unit.inventory.samples import ADDRESS, ALL_OFF, load, tree

ALL_ON = {"etcd_backup": {}, "etcd_defrag": {}, "ansible_user": "dba"}
EXAMPLES = {
    **{(name,): each.example for name, each in PARAMETERS.items()},
    **{("etcd_backup", each.name): each.example for each in backup_fields.BACKUP_FIELDS},
    **{("etcd_defrag", each.name): each.example for each in defrag.FIELDS},
    # These examples equal what the cluster below has.
    ("etcd_seq",): 2,
    ("ansible_become",): False,
    ("etcd_ca_signing",): 2,
    ("etcd_backup",): False,
    ("etcd_defrag",): False,
}
NOT_UNDER_MOCKS = {"etcd_adopt", "etcd_auth", "ansible_ssh_private_key_file"}
"""Settings that need a cluster or a key file: see tests/unit/preview and tests/integration/ssh."""


def check(base, path, value):
    vars_, host = copy.deepcopy(base), {}
    level = PARAMETERS[path[0]].level.value
    (vars_[path[0]] if path[1:] else host if level == "host" else vars_)[path[-1]] = value
    try:
        edited = load(vars_, host)
        messages = edited.warnings
    except InvalidInventory as invalid:
        edited, messages = None, [str(invalid)]
    if not any(path[-1] in message for message in messages):
        assert edited, messages
        before = recorded(*load(base).clusters, before=LastUpdate())
        assert record(*edited.clusters, before=LastUpdate()).resources != before.resources


@pytest.mark.usefixtures("context")
@pytest.mark.parametrize("path", [p for p in EXAMPLES if p[0] not in NOT_UNDER_MOCKS], ids=".".join)
def test_a_parameter_has_an_effect_or_a_message(path):
    check(ALL_ON, path, EXAMPLES[path])


@pytest.mark.parametrize(
    "name", [name for name in PARAMETERS if "_arch" in name or "_rm_pkg" in name]
)
def test_the_same_holds_for_a_package(name):
    check(ALL_OFF, (name,), EXAMPLES[name,])


NO_PRUNING = {"kind": "directory", "directory": "/mnt/etcd", "prune": False}


@pytest.mark.usefixtures("context")
@pytest.mark.parametrize(
    ("vars_", "settings", "message"),
    [
        ({"etcd_final_snapshot": True, "etcd_rm_data": False}, {}, "vars.etcd_final_snapshot"),
        ({"etcd_backup": {"keep_last": 9, "targets": {"a": NO_PRUNING}}}, {}, "backup.keep_last"),
        (
            {"etcd_restore": {"from": "etcd-1", "number": 1, "passphrase": "velvet anchor tundra"}},
            {},
            "etcd_restore.passphrase",
        ),
        ({"etcd_root_password": "a"}, {"etcd_root_password": "b"}, "etcd:etcd_root_password"),
        ({"etcd_ca_cert": FORMER.pem, "etcd_ca_trusted": [1]}, {}, "etcd_ca_cert"),
        ({"ansible_user": "a"}, {"sshUser": "b"}, "etcd:sshUser"),
        ({"ansible_ssh_private_key_file": "a"}, {"sshPrivateKey": "b"}, "etcd:sshPrivateKey"),
        (ALL_OFF, {"archiveUrl": "https://mirror/etcd.tar.gz"}, "etcd:archiveUrl"),
        (
            {"etcd_root_password": "a"},
            {"secrets": {"etcd": {"etcd_root_password": "b"}}},
            "vars.etcd_root_password",
        ),
    ],
)
def test_what_another_value_cancels_gets_a_warning(vars_, settings, message):
    (warning,) = load(vars_, **settings).warnings
    assert f"{message} has no effect" in warning


def three_hosts(vars_, *own):
    hosts = {f"10.10.10.{n}": {"etcd_seq": n, **each} for n, each in enumerate(own, 1)}
    return load({}, inventory={"etcd": {"hosts": hosts, "vars": {"etcd_backup": False, **vars_}}})


@pytest.mark.parametrize(
    ("name", "of_group", "of_host"),
    [("etcd_port", 2479, 2579), ("etcd_cert_names", ["lb.example.com"], ["a.example.com"])],
)
def test_a_value_that_every_host_overrides_gets_a_warning(name, of_group, of_host):
    shared, own = {name: of_group}, {name: of_host}
    (warning,) = three_hosts(shared, own, own, own).warnings
    assert warning.startswith(f"etcd.vars.{name} has no effect")
    assert f"etcd.hosts.10.10.10.1.{name}" in warning
    assert three_hosts(shared, own, own, {}).warnings == ()
    assert three_hosts(shared, own, own, shared).warnings == ()


def test_a_default_that_is_written_out_may_be_overridden_by_every_host():
    assert load({"etcd_port": 2379}, {"etcd_port": 2479}).warnings == ()


def test_a_repair_of_all_hosts_names_the_host_that_keeps_a_lower_number():
    (warning,) = three_hosts({"etcd_repair": 2}, {}, {"etcd_repair": 1}, {}).warnings
    assert warning.startswith("etcd.vars.etcd_repair does not repair etcd-2")
    for number in (2, 3):
        assert three_hosts({"etcd_repair": 2}, {}, {"etcd_repair": number}, {}).warnings == ()
        assert load({"etcd_repair": 2}, {"etcd_repair": number}).warnings == ()


def test_an_argument_that_every_node_overrides_gets_a_warning(warnings_of):
    nodes = [{"seq": 1, "address": ADDRESS, "port": 2579}]
    (warning,) = warnings_of(cluster(nodes=nodes, port=2479), {})
    assert "nodes[0].port" in warning
    assert "etcd_" not in warning


def test_an_overridden_secret_names_both_places():
    (warning,) = load({"etcd_root_password": "a"}, etcd_root_password="b").warnings
    assert "etcd.vars.etcd_root_password overrides it" in warning
    assert load({"etcd_root_password": "a"}, etcd_root_password="a").warnings == ()


def test_a_default_that_one_cluster_uses_has_an_effect():
    other = {"hosts": {"b": {"etcd_seq": 1}}, "vars": {"etcd_cluster": "b"}}
    shared = {"vars": {"etcd_archive_url": "https://mirror/etcd.tar.gz"}}
    both = {**tree({**ALL_OFF, "etcd_root_password": "a"}), "other": other, "all": shared}
    assert load({}, inventory=both, etcd_root_password="b").warnings == ()


@pytest.mark.parametrize(
    ("name", "value"), [("etcd_cert_names", ["lb.example.com"]), ("etcd_cert_generation", 2)]
)
def test_what_kept_certificates_do_not_follow_gets_a_warning(name, value):
    vars_, previous = {"etcd_ca_cert": FORMER.pem}, adopted(**KEYLESS)
    before = load(vars_, previous=previous).warnings
    (warning,) = {*load({**vars_, name: value}, previous=previous).warnings} - {*before}
    assert f"{name} has no effect: the members keep their certificates" in warning


def test_another_validity_for_an_existing_ca_gets_a_warning():
    previous = state_after(recorded(*load({"etcd_ca_days": 3000}).clusters, before=LastUpdate()))
    assert load({"etcd_ca_days": 3000}, previous=previous).warnings == ()
    (warning,) = load({"etcd_ca_days": 4000}, previous=previous).warnings
    assert "etcd_ca_days has no effect" in warning
    (warning,) = load({"etcd_ca_days": 9000, "etcd_cert_days": 8000}, previous=previous).warnings
    assert "the CA keeps its 3000 days" in warning


@pytest.mark.usefixtures("context")
@pytest.mark.parametrize(
    ("site", "settings", "message"),
    [
        (
            {"secrets": {"etcd": {"etcd_root_password": "velvet"}}},
            {"secrets": {"etcd": {"etcd_backup": {"passphrase": "hazel anchor tundra"}}}},
            "--path 'etcd:secrets.etcd.etcd_root_password'",
        ),
        (
            {"etcd_monitor": {"host": "m", "alertmanager": ["http://a:9093"]}},
            {"etcd_monitor": {"host": "n"}},
            "etcd_monitor.alertmanager has no effect",
        ),
    ],
)
def test_what_the_stack_drops_of_the_site_file_gets_a_warning(tmp_path, site, settings, message):
    (file := tmp_path / "site.yml").write_text(json.dumps(site))
    environ = {"ETCD_SITE": str(file)}
    (warning,) = load({"etcd_backup": True}, environ=environ, **settings).warnings
    assert message in warning
    assert "velvet" not in warning
    assert load({"etcd_backup": True}, environ=environ).warnings == ()


@pytest.mark.usefixtures("context")
def test_losing_the_sites_passphrase_is_refused_unless_backups_were_unencrypted(tmp_path):
    site = {"secrets": {"etcd": {"etcd_backup": {"passphrase": "velvet anchor tundra"}}}}
    (file := tmp_path / "site.yml").write_text(json.dumps(site))
    environ, on = {"ETCD_SITE": str(file)}, {"etcd_backup": True}
    own = {"secrets": {"etcd": {"etcd_root_password": "a"}}}
    encrypted, unencrypted = (
        state_after(recorded(*load(on, environ=each).clusters, before=LastUpdate()))
        for each in (environ, {})
    )
    for previous in (LastUpdate(), encrypted):
        with pytest.raises(InvalidInventory, match=r"would not be encrypted.*backup\.passphrase'"):
            load(on, environ=environ, previous=previous, **own)
    (warning,) = load(on, environ=environ, previous=unencrypted, **own).warnings
    assert "backups are not encrypted" in warning
    with pytest.raises(InvalidInventory, match=r"not be encrypted.*set etcd_backup to true"):
        load({}, environ=environ, previous=LastUpdate(), **own)
    (kept,) = load({}, environ=environ, previous=encrypted, **own).clusters
    assert kept.settings.backup.is_encrypted
    # To set it would be an error.
    assert not load({"etcd_backup": False}, environ=environ, previous=LastUpdate(), **own).warnings


@pytest.mark.parametrize("name", [*(each.name for each in SETTINGS), "etcd_safeguard"])
def test_a_setting_in_another_namespace_gets_a_warning(name):
    (warning,) = load({}, environ=with_configuration({}, {f"dcs:{name}": "x"})).warnings
    assert warning.startswith(f"dcs:{name} is ignored")


def test_a_program_may_read_the_settings_from_its_own_namespace():
    environ = with_configuration({}, {"dcs:sshUser": "dba", "dcs:region": "x"})
    assert load({}, environ=environ, sshUser="dba").warnings == ()


@pytest.fixture
def warnings_of(monkeypatch):
    def run(program, values):
        monkeypatch.setattr(pulumi.runtime, "get_config", values.get)
        monkeypatch.setattr(pulumi, "get_project", lambda: "dcs")
        mocks = EtcdMocks()
        mocks.run(program)
        return mocks.warnings

    return run


def cluster(**more):
    return lambda: EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": ADDRESS}], **more})


def test_a_program_without_the_engines_variables_finds_the_other_namespace(warnings_of):
    values = {"etcd:inventory": json.dumps(tree({})), "dcs:sshUser": "dba"}
    (warning,) = warnings_of(run_main_file, values)
    assert "Set etcd:sshUser" in warning


def test_each_setting_beside_arguments_gets_a_warning(warnings_of):
    found = warnings_of(cluster(), {f"etcd:{each.name}": "hunter2" for each in SETTINGS})
    assert sorted(text.split()[0] for text in found) == sorted(f"etcd:{s.name}" for s in SETTINGS)
    assert '.require_secret("etcd_root_password")` as the argument `root_password`' in str(found)
    assert "hunter2" not in str(found)


def test_a_setting_that_the_program_passes_on_gets_no_warning(warnings_of):
    values = {"etcd:etcd_root_password": "a", "etcd:sshPort": "2222"}
    assert warnings_of(cluster(root_password="a", ssh={"port": 2222}), values) == []
    assert len(warnings_of(cluster(root_password="b", ssh={"port": 2222}), values)) == 1


@pytest.mark.parametrize(
    "more",
    [
        {"clients": {"app": None}},
        {"users": {"app": None}},
        {"roles": {"app": None}},
        {"options": {"app": None}},
        {"backup": {"targets": {"app": None, "b": NO_PRUNING}}},
    ],
)
def test_an_entry_that_is_none_is_refused(more):
    with pytest.raises(pulumi.RunError, match=r"\.app: it is None.*omit the entry"):
        record(program=cluster(**more), before=LastUpdate())


def test_the_name_of_a_parameter_as_an_argument_is_shown_as_written():
    message = "etcd_safeguard: unknown argument; did you mean safeguard"
    with pytest.raises(pulumi.RunError, match=message):
        record(program=cluster(etcd_safeguard=True), before=LastUpdate())


def test_a_login_that_every_node_overrides_gets_a_warning(warnings_of):
    nodes = [{"seq": 1, "address": ADDRESS, "ssh_user": "a"}]
    (warning,) = warnings_of(cluster(nodes=nodes, ssh={"user": "b"}), {})
    assert warning.startswith("`ssh.user` has no effect: nodes[0].ssh_user overrides it")
    assert warnings_of(cluster(nodes=nodes, ssh={"user": "a"}), {}) == []


def test_a_passphrase_that_is_none_is_an_omission(monkeypatch):
    said = []
    monkeypatch.setattr(pulumi, "warn", said.append)
    unset = record(program=cluster(backup=BackupArgs()), before=LastUpdate())
    none = record(program=cluster(backup={"passphrase": None}), before=LastUpdate())
    assert (none.resources, said) == (unset.resources, [])


def test_a_refusal_comes_with_the_warning_that_explains_it(monkeypatch):
    def update(previous, vars_, **settings):
        values = {"inventory": json.dumps(tree(vars_)), **settings}
        monkeypatch.setattr(pulumi.runtime, "get_config", lambda key: values.get(key[5:]))
        return record(program=run_main_file, before=previous)

    said = []
    monkeypatch.setattr(pulumi, "warn", said.append)
    leaked = {"etcd_root_password": "leaked"}
    previous = parse(export(update(LastUpdate(), leaked), revealed=True))
    with pytest.raises(pulumi.RunError, match="never had a password"):
        update(previous, leaked | {"etcd_root_password_generation": 3}, etcd_root_password="new")
    assert "etcd:etcd_root_password has no effect" in said[-1]
