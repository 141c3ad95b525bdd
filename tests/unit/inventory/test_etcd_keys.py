"""What follows from a parameter's key in etcd's configuration, also after a promotion."""

import dataclasses
import sys
from pathlib import Path

import pytest
import yaml

import etcd_component
from etcd_component import inventory
from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options, promoted
from etcd_component.inventory.running import running_settings
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.model import Settings, releases
from etcd_component.model.errors import InvalidInventory
from etcd_component.preview.changes.settings import differences
from etcd_component.render import etcd_config
from etcd_component.shared.adoption import settings as flags

HOSTS = {"10.0.0.1": {"etcd_seq": 1}}
NEIGHBOURS = {"bcrypt-cost": 11, "unsafe-no-fsync": False}
"""Options before and after most others, because another order of the file restarts members."""


def trial(key, value_type, example):
    return Parameter.from_option("etcd_trial", value_type, "", key=key, unset="", example=example)


NUMBER = trial("max-txn-ops", types.integer(0, 1000), 256)
RENAMED = trial("corrupt-check-time", types.duration(1, 86400), "90m")
GATE = trial("experimental-enable-lease-checkpoint", types.BOOLEAN, True)
TRIALS = [
    NUMBER,
    RENAMED,
    GATE,
    trial("warning-apply-duration", types.integer(1, 9999, "ms"), 250),
    trial("initial-election-tick-advance", types.BOOLEAN, False),
    trial("tls-min-version", types.choice("TLS1.2", "TLS1.3"), "TLS1.3"),
    trial("cipher-suites", types.list_of(tuple, ""), ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"]),
]
WITH_A_FIELD = [row for row in PARAMETERS.values() if row.key and not row.is_promoted]
each_promotion = pytest.mark.parametrize(
    ("row", "minor"),
    [
        pytest.param(row, minor, id=f"{row.name}-{row.key}-{minor}")
        for row in (*TRIALS, *promoted.parameters())
        for minor in minors.SUPPORTED
        if options.exists(row.key, minor)
    ],
)


@pytest.fixture
def promote(monkeypatch):
    """Make these the only promoted parameters. A test begins with none."""
    modules = [each for name, each in sys.modules.items() if name.startswith("etcd_component.")]
    users = [each for each in modules if vars(each).get("PARAMETERS") is PARAMETERS]

    def declare(*rows):
        kept = [row for row in PARAMETERS.values() if not row.is_promoted]
        for module in users:
            monkeypatch.setattr(module, "PARAMETERS", {row.name: row for row in (*kept, *rows)})

    declare()
    return declare


def load(minor="3.6", **vars_):
    tree = {"etcd": {"hosts": HOSTS, "vars": {"etcd_version": releases.newest(minor), **vars_}}}
    return inventory.load({"inventory": tree}.get, {}, offline=True)


def rendered(minor="3.6", **vars_):
    (cluster,) = load(minor, **vars_).clusters
    return etcd_config(cluster, cluster.instances[0])


def example_as_option(row, minor):
    has_unit = row.type.unit and isinstance(row.example, int)
    value = f"{row.example} {row.type.unit}" if has_unit else row.example
    return {options.name_in(row.key, minor): value}


def test_a_declared_key_exists_and_has_one_parameter():
    keys = [row.key for row in PARAMETERS.values() if row.key]
    assert len(keys) == len({*keys})
    for key in keys:
        assert any(options.exists(key, minor) for minor in minors.SUPPORTED), key


def test_only_the_first_parameters_have_a_field():
    assert len(WITH_A_FIELD) == 9, "declare a new one with Parameter.from_option"
    fields = {each.name for each in dataclasses.fields(Settings)}
    assert not fields & {row.field for row in promoted.parameters()}, "nothing sets this field"


@pytest.mark.parametrize("row", WITH_A_FIELD, ids=lambda row: row.name)
def test_the_key_of_a_field_is_rendered_and_is_no_option(row):
    before, after = yaml.safe_load(rendered()), yaml.safe_load(rendered(**{row.name: row.example}))
    assert [key for key in after if before.get(key) != after[key]] == [row.key]
    with pytest.raises(InvalidInventory, match=f"set {row.name} instead"):
        load(etcd_options={row.key: row.example})


def test_rendering_options_and_adoption_repeat_no_declared_key():
    package = Path(etcd_component.__file__).parent
    for path in (package / "render/configuration.py", options.__file__, running_settings.__file__):
        source = Path(path).read_text()
        repeated = [row.key for row in WITH_A_FIELD if f'"{row.key}"' in source]
        # A field has this name too.
        assert {*repeated} <= {"metrics"}, path


@each_promotion
def test_a_promotion_changes_nothing_for_existing_inventories(promote, row, minor):
    inventories = [{}, {"etcd_options": NEIGHBOURS | example_as_option(row, minor)}]

    def results():
        return [(rendered(minor, **each), load(minor, **each).warnings) for each in inventories]

    before = results()
    promote(row)
    assert results() == before


@each_promotion
def test_the_parameter_the_option_and_both_render_the_same_file(promote, row, minor):
    option, own = example_as_option(row, minor), {row.name: row.example}
    others = {key: value for key, value in NEIGHBOURS.items() if key not in option}
    before = rendered(minor, etcd_options=others | option)
    promote(row)
    assert before != rendered(minor, etcd_options=others)
    assert rendered(minor, etcd_options=others, **own) == before
    assert rendered(minor, etcd_options=others | option, **own) == before


@each_promotion
def test_an_adoption_keeps_what_it_kept_before(promote, row, minor):
    running = flags.from_file(
        yaml.safe_load(rendered(minor, etcd_options=example_as_option(row, minor)))
    )
    before = rendered(minor, **running_settings.parameters(running, minor))
    promote(row)
    assert rendered(minor, **running_settings.parameters(running, minor)) == before


@pytest.mark.parametrize(
    ("row", "running", "proposed"),
    [
        (NUMBER, {"max-txn-ops": "256"}, {"etcd_trial": 256}),
        (NUMBER, {"max-txn-ops": "0"}, {"etcd_trial": 0}),
        (NUMBER, {"max-txn-ops": "1001"}, {"etcd_options": {"max-txn-ops": 1001}}),
        (RENAMED, {"experimental-corrupt-check-time": "1h30m"}, {"etcd_trial": "90m"}),
        (
            RENAMED,
            {"corrupt-check-time": "1.5s"},
            {"etcd_options": {"corrupt-check-time": "1500ms"}},
        ),
    ],
)
def test_an_adoption_proposes_the_parameter_if_it_can_hold_the_value(
    promote, row, running, proposed
):
    usual = running_settings.parameters({}, "3.6")
    promote(row)
    assert running_settings.parameters(running, "3.6") == usual | proposed


@pytest.mark.parametrize("minor", minors.SUPPORTED)
@pytest.mark.parametrize(
    ("row", "option"),
    [
        (NUMBER, {"max-txn-ops": 128}),
        (RENAMED, {"experimental-corrupt-check-time": "1h"}),
        (GATE, {"feature-gates": "LeaseCheckpoint=false"}),
    ],
)
def test_two_different_values_are_refused(promote, row, option, minor):
    promote(row)
    message = r"vars\.etcd_trial: etcd\.vars\.etcd_options sets \S+ to another value; keep only one"
    with pytest.raises(InvalidInventory, match=message):
        load(minor, etcd_trial=row.example, etcd_options=option)


def test_the_option_keeps_values_that_the_parameter_refuses(promote):
    promote(NUMBER)
    assert "max-txn-ops: 1001\n" in rendered(etcd_options={"max-txn-ops": 1001})
    with pytest.raises(InvalidInventory, match="etcd_trial"):
        load(etcd_trial=1001)


def test_a_version_without_the_key_refuses_the_parameter(promote):
    promote(trial("enable-v2", types.BOOLEAN, True))
    with pytest.raises(InvalidInventory, match=r"etcd_trial: etcd 3\.7 has no option enable-v2"):
        load("3.7", etcd_trial=True)


def test_the_preview_names_a_change(promote):
    promote(NUMBER)
    files = rendered(etcd_options={"max-txn-ops": 256}), rendered(etcd_trial=512)
    instance = load().clusters[0].instances[0]
    assert differences(*files, instance, same_minor=True) == ["max-txn-ops 256 -> 512"]


def test_the_checks_of_an_option_name_what_the_user_wrote(promote):
    promote(NUMBER)
    assert "etcd_trial is unsafe" in str(load(etcd_trial=0).warnings)
    assert "options.max-txn-ops is unsafe" in str(load(etcd_options={"max-txn-ops": 0}).warnings)
    promote(trial("listen-metrics-urls", types.string(str, ""), ""))
    with pytest.raises(InvalidInventory, match=r"vars\.etcd_trial: .* uses port 2379 too"):
        load(etcd_trial="http://0.0.0.0:2379")


def test_a_parameter_in_group_vars_may_not_contradict_the_option(promote, tmp_path):
    promote(NUMBER)
    tree = {"etcd": {"hosts": HOSTS, "vars": {"etcd_options": {"max-txn-ops": 256}}}}
    (file := tmp_path / "hosts.yml").write_text(yaml.safe_dump(tree))
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars/all.yml").write_text("etcd_trial: 512")
    with pytest.raises(InvalidInventory, match=r"all\.yml: etcd_trial: .* to another value"):
        inventory.load({"inventoryFile": str(file)}.get, {}, offline=True)
