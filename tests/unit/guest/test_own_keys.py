"""A fault in a client's own settings is reported with its key, and the place that has it."""

import pytest
import yaml

from etcd_component.shared.protocol.delivery import LOOK, RELOAD
from tests.unit.guest.database_server import OWN, connected

KEY, UNIT = "/pg/main/leader", "vip-manager.service"
ADDRESS = {"ip": "10.0.0.9", "netmask": 24, "interface": "eth0"}


@pytest.fixture
def vip(etcd):
    return etcd.bundle("vip", "vip-manager", KEY)


def problem(server, bundle, **fields):
    (program,) = server.visit(bundle, **fields).programs
    return program.problem


def install_patroni(server, names, **environment):
    server.install("patroni.yml", **environment)
    return server.write("patroni.yml", OWN + names)


def install_vip_manager(server, settings, *flags, **environment):
    server.install("vip.yml", UNIT)
    server.units[0] = server.units[0]._replace(environment=environment)
    server.units[0].argv.extend(flags)
    return server.write("vip.yml", yaml.safe_dump(settings))


@pytest.mark.parametrize("keys", ["/pg/main/", "/main/"])
@pytest.mark.parametrize("value", ['""', "''", "{}", "[]"])
def test_an_empty_namespace_is_named_whatever_the_prefix(server, etcd, keys, value):
    file = install_patroni(server, f"namespace: {value}\nscope: main\n")
    bundle, right = etcd.bundle(keys=keys), keys.removesuffix("main/")
    advice = problem(server, bundle, config=file)
    assert f"with an empty `namespace`. Fix: set `namespace` in {file}" in advice
    assert f'"{right}"' in advice
    file.write_text(f"{OWN}namespace: {right}\nscope: main\n")
    connected(server.visit(bundle, config=file))


@pytest.mark.parametrize("key", ["scope", "name"])
def test_another_empty_name_is_not_called_missing(server, etcd, key):
    file = install_patroni(server, f"namespace: pg\nscope: main\n{key}: ''\n")
    assert f"empty `{key}`. Fix: set `{key}` in {file}" in problem(server, etcd.bundle())


@pytest.mark.parametrize("names", ["namespace: off\nscope: main", "namespace: pg\nscope: 1.10"])
def test_a_name_that_is_no_string_is_not_blamed_on_the_prefix(server, etcd, names):
    file = install_patroni(server, names)
    text = file.read_text()
    advice = problem(server, etcd.bundle(), config=file)
    assert "Fix: quote" in advice
    assert "`prefix`" not in advice
    assert file.read_text() == text


@pytest.mark.parametrize(
    ("names", "environment", "named"),
    [
        ("namespace: '{{ ns }}'\nscope: main", {}, '`namespace` in FILE is "{{ ns }}"'),
        ("namespace: pg\nscope: 'main '", {}, '`scope` in FILE is "main "'),
        ("Namespace: pg\nscope: main", {}, "`namespace` in FILE is not set"),
        ("scope: main\netcd3: {namespace: ''}", {}, '`namespace` in FILE is ""'),
        ("namespace: a\nscope: b", {}, '`namespace` in FILE is "a" and `scope` in FILE is "b"'),
        (
            "namespace: pg\nscope: main",
            {"PATRONI_SCOPE": "old"},
            '`PATRONI_SCOPE` in patroni.service is "old"',
        ),
        (
            "scope: main\netcd3: {namespace: pg}",
            {"PATRONI_NAMESPACE": "old"},
            '`PATRONI_NAMESPACE` in patroni.service is "old"',
        ),
    ],
)
def test_other_keys_name_the_setting_that_leads_to_them(server, etcd, names, environment, named):
    file = install_patroni(server, names, **environment)
    advice = problem(server, etcd.bundle(), config=file)
    assert f"because {named.replace('FILE', str(file))}, but" in advice
    assert "`prefix` or `hosts`" in advice


def test_a_patroni_that_has_run_is_not_advised_to_take_other_keys(server, etcd):
    install_patroni(server, "namespace: pg\nscope: old\n")
    assert "changed by mistake" not in problem(server, etcd.bundle())
    server.start()
    assert "only if it was changed by mistake" in problem(server, etcd.bundle())


def test_a_variable_that_moves_the_keys_at_the_next_start_is_named(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    server.start()
    server.units[0].environment["PATRONI_SCOPE"] = "main"
    connected(server.visit(bundle, config=file))
    server.units[0].environment["PATRONI_NAMESPACE"] = "other"
    advice = problem(server, bundle, config=file)
    assert "would use /other/main/ after a restart" in advice
    assert '`PATRONI_NAMESPACE` in patroni.service is "other"' in advice


@pytest.mark.parametrize("database", ["PATRONI_CITUS_DATABASE", "PATRONI_CITUS_DATABASES"])
def test_a_variable_that_changes_the_citus_group_at_the_next_start_is_named(server, etcd, database):
    file = server.one_file(bundle := etcd.bundle())
    environment = server.units[0].environment
    environment |= {database: "citus", "PATRONI_CITUS_GROUP": "0"}
    server.start()
    environment["PATRONI_CITUS_GROUP"] = "1"
    advice = problem(server, bundle, config=file)
    assert "would use /pg/main/1/ after a restart" in advice
    assert "because patroni.service now differs in `PATRONI_CITUS_GROUP`. Fix" in advice


@pytest.mark.parametrize("missing", [["ip"], ["netmask"], ["interface"], [*ADDRESS]])
@pytest.mark.parametrize("is_null", [False, True])
def test_each_missing_setting_of_the_address_is_named(server, vip, missing, is_null):
    settings = {key: value for key, value in ADDRESS.items() if key not in missing}
    file = install_vip_manager(server, settings | dict.fromkeys(missing if is_null else ()))
    assert problem(server, vip).endswith(f"Fix: add `{'`, `'.join(missing)}` to {file}")
    file.write_text(yaml.safe_dump(server.load(file) | ADDRESS))
    connected(server.visit(vip))


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("ip", ""),
        ("ip", "10.0.0.9/24"),
        ("ip", "{{ vip }}"),
        ("netmask", "255.255.255.0"),
        ("netmask", "/24"),
        ("interface", ""),
        ("interface", ["eth0"]),
    ],
)
def test_an_unusable_setting_of_the_address_is_named(server, vip, key, value):
    file = install_vip_manager(server, ADDRESS | {key: value})
    assert f"Fix: set `{key}` in {file} to" in problem(server, vip)


def test_the_address_may_have_former_names_or_come_from_the_unit(server, vip):
    install_vip_manager(server, {"Iface": "eth0.7"}, "--ip", "fd00::9", VIP_MASK="-1")
    connected(server.visit(vip))


def test_an_empty_flag_beats_the_address_in_the_file(server, vip):
    install_vip_manager(server, ADDRESS, "--ip=")
    assert f"an empty `ip`. Fix: set `--ip` in {UNIT}" in problem(server, vip)


@pytest.mark.parametrize("name", ["trigger-key", "key"])
def test_another_trigger_key_is_named_as_the_file_spells_it(server, vip, name):
    file = install_vip_manager(server, ADDRESS | {name: "pg/main/leader"})
    assert f'because `{name}` in {file} is "pg/main/leader", but' in problem(server, vip)


@pytest.mark.parametrize("key", ["", f"{KEY}/", "/pg/other/leader"])
def test_a_trigger_key_of_the_unit_is_named(server, vip, key):
    install_vip_manager(server, ADDRESS, f"--trigger-key={key}")
    assert f"`--trigger-key` in {UNIT}" in problem(server, vip)


def test_a_vip_manager_that_would_not_start_again_is_not_restarted(server, etcd, vip):
    file = install_vip_manager(server, ADDRESS)
    server.visit(vip)
    server.start()
    text = file.read_text()
    file.write_text(text.replace("ip: 10.0.0.9\n", ""))
    renewed = etcd.renewed(vip)
    assert not server.visit(renewed, RELOAD, restart=True).programs[0].was_reloaded
    assert "add `ip`" in problem(server, renewed, mode=LOOK)
    file.write_text(text)
    assert server.visit(renewed, RELOAD, restart=True).programs[0].was_reloaded
