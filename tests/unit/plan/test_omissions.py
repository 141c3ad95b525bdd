"""A default never replaces a recorded choice, if that would destroy or expose something."""

import dataclasses
from functools import cache

import pytest

from etcd_component import inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.model import InvalidInventory
from etcd_component.plan.build import plan_stack
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.preview.changes.summary import summarize
from etcd_component.render import backup as backup_files
from etcd_component.render import desired_state
from etcd_component.resources.review.planning import first_plan
from etcd_component.state.records.stack import UNAVAILABLE
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import recorded, run_after
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.states import state

PASSPHRASE = "five words of my own"
LONG = {"keep_daily": 90, "passphrase": PASSPHRASE}
NODE = {"kind": "directory", "directory": "/var/backups/etcd"}
S3 = {"kind": "s3", "url": "https://s3.example", "bucket": "b", "access_key": "A"}
OFFSITE = S3 | {"secret_key": "S"}
TOOL = {"kind": "generic", "prefix": "/tool/"}
OMITTED = Code("choice-omitted")


def load(previous=UNAVAILABLE, address="10.10.10.10", settings=(), **variables):
    named = {f"etcd_{name}": value for name, value in variables.items()}
    group = {"hosts": {address: {"etcd_seq": 1}}, "vars": named}
    get = {"inventory": {"etcd": group}, **dict(settings)}.get
    return inventory.load(get, {}, previous=previous, offline=True)


def applied(**variables):
    return stack_of(state(recorded(load(**variables).clusters[0])))


@cache
def with_long_backups():
    return applied(backup=LONG)


def review(previous, **variables):
    return checked(stack_plan_of(previous, *load(previous, **variables).clusters))


def checked(plan):
    return run_stages(plan, CheckStage.EDIT)


def refusals(previous, **variables):
    return [str(each) for each in review(previous, **variables).refusals if each == OMITTED]


def test_an_update_without_the_mapping_is_refused_with_three_ways_out():
    (text,) = refusals(with_long_backups())
    assert "(keep_daily and encryption)" in text
    assert "its mapping" in text
    assert "etcd_backup: false, which takes no more backups, and keeps all" in text
    assert "OLDER BACKUPS ARE DELETED in local at once" in text
    assert "no longer encrypted" in text
    assert PASSPHRASE not in text


@pytest.mark.parametrize("way_out", [LONG, False, True])
def test_each_way_out_passes(way_out):
    assert not review(with_long_backups(), backup=way_out).refusals


def test_default_backups_need_no_parameter():
    assert not review(applied(backup=True)).refusals


def test_arguments_are_judged_alike():
    previous, values = with_long_backups(), {"nodes": [{"seq": 1, "address": "10.10.10.10"}]}
    loaded = load_arguments("etcd", values, {}, previous=previous, offline=True)
    assert OMITTED in checked(stack_plan_of(previous, *loaded.clusters)).refusals


def test_a_model_that_was_loaded_without_the_state_is_judged_alike():
    before = state(recorded(load(backup=LONG, rm_data=False).clusters[0]))
    plan = checked(first_plan(load(), run_after(before)))
    assert [each.code for each in plan.refusals] == ["choice-omitted"] * 2
    assert plan.clusters[0].cluster.settings.backup.keep_daily == 90


@pytest.mark.parametrize(
    "backup",
    [
        LONG,
        {"passphrase": PASSPHRASE, "password_generation": 2, "targets": {"offsite": OFFSITE}},
        {"passphrase": False, "every": "2h", "targets": {"offsite": OFFSITE | {"prune": False}}},
        {"targets": {"disk": NODE | {"directory": "/srv/backups"}}},
    ],
)
def test_a_recovery_passes_and_installs_the_same_settings(backup):
    def installed(model):
        text = backup_files.settings(model, model.settings.backup, model.voters[0], "id", "word")
        return text, desired_state.cluster_document(model), model.settings.backup.key

    plan = review(applied(backup=backup), repair=1)
    assert not plan.refusals
    assert OMITTED in plan.warnings
    assert installed(plan.clusters[0].cluster) == installed(load(backup=backup).clusters[0])


def test_a_restore_decrypts_with_the_recorded_key():
    plan = review(with_long_backups(), restore={"from": "latest", "number": 1})
    assert OMITTED not in plan.refusals
    key = load(backup=LONG).clusters[0].settings.backup.key
    assert [each.identity for each in plan.clusters[0].restore.wanted.keys] == [key.identity]


def test_even_a_recovery_is_refused_if_the_state_lacks_the_keys_of_a_target():
    before = applied(backup=LONG | {"targets": {"offsite": OFFSITE}})
    record = dataclasses.replace(before.cluster("etcd"), installed_backup={})
    (text,) = refusals(dataclasses.replace(before, clusters={"etcd": record}), repair=1)
    assert "the state lacks the keys of offsite" in text


def test_a_destroy_is_not_refused():
    plan = stack_plan_of(with_long_backups(), *load(with_long_backups()).clusters)
    assert not checked(in_run(plan, is_update=False)).refusals


def test_secrets_of_the_missing_mapping_do_not_stop_a_command():
    secrets = {"secrets": {"etcd": {"etcd_backup": {"passphrase": PASSPHRASE}}}}
    assert refusals(with_long_backups(), settings=secrets)
    assert not refusals(with_long_backups(), settings=secrets, backup=True)
    with pytest.raises(InvalidInventory, match="has no etcd_backup"):
        load(applied(backup=True), settings=secrets)


def test_a_stored_passphrase_outlives_its_backups():
    stored = {"passphrase": PASSPHRASE, "targets": {"offsite": {"secret_key": "S"}}}
    secrets = {"secrets": {"etcd": {"etcd_backup": stored}}}
    plan = review(with_long_backups(), settings=secrets, backup=False)
    assert not plan.refusals
    assert plan.clusters[0].cluster.settings.backup is None


@pytest.mark.parametrize("backup", [False, True])
def test_no_advice_deletes_the_passphrase_of_an_unset_parameter(backup):
    secrets = {"secrets": {"etcd": {"etcd_backup": {"passphrase": PASSPHRASE}}}}
    with pytest.raises(InvalidInventory, match="etcd_backup: false") as refusal:
        load(applied(backup=backup), settings=secrets)
    assert "config rm" not in str(refusal.value)


def test_the_ways_out_say_that_stored_backups_need_their_passphrase():
    assert "Keep the passphrase" in refusals(with_long_backups())[0]
    assert "passphrase" not in refusals(applied(backup={"keep_daily": 90}))[0]


def target(**fields):
    return {"backup": {"passphrase": PASSPHRASE, "targets": {"to": fields}}}


@pytest.mark.parametrize(
    ("before", "omitted", "explicit"),
    [
        ({"backup": {"keep_daily": 90}}, {"backup": "1h"}, {"backup": {"keep_daily": 7}}),
        ({"backup": "daily"}, {"backup": {}}, {"backup": "1h"}),
        ({"backup": {"passphrase": PASSPHRASE}}, {"backup": {}}, {"backup": {"passphrase": False}}),
        (target(**OFFSITE), {"backup": {"passphrase": PASSPHRASE}}, target(**NODE)),
        (target(**NODE, prune=False), target(**NODE), target(**NODE, prune=True)),
        (target(**OFFSITE, lock_days=9), target(**OFFSITE), target(**OFFSITE, lock_days=0)),
        ({"safeguard": True}, {}, {"safeguard": False}),
        ({"pigsty_paths": True}, {}, {"pigsty_paths": False}),
        ({"rm_data": False}, {}, {"rm_data": True}),
        ({"compaction_retention": "72h"}, {}, {"compaction_retention": "24h"}),
        ({"compaction_retention": 0}, {}, {"compaction_retention": "24h"}),
        (
            {"clients": {"tool": TOOL | {"permission": "read"}}},
            {"clients": {"tool": TOOL}},
            {"clients": {"tool": TOOL | {"permission": "readwrite"}}},
        ),
        (
            {"cert_logins": True, "clients": {"tool": TOOL | {"login": "certificate"}}},
            {"cert_logins": True, "clients": {"tool": TOOL}},
            {"cert_logins": True, "clients": {"tool": TOOL | {"login": "password"}}},
        ),
        (
            {"address": "a.example", "listen_address": "10.10.10.10"},
            {"address": "a.example"},
            {"address": "a.example", "listen_address": "0.0.0.0"},
        ),
    ],
)
def test_an_omission_is_refused_and_a_recovery_keeps_the_choice(before, omitted, explicit):
    previous = applied(**before)
    assert len(refusals(previous, **omitted)) == 1
    assert not refusals(previous, **before)
    assert not refusals(previous, **explicit)
    recovery = review(previous, repair=1, **omitted)
    assert not recovery.refusals
    assert summarize(recovery).text == summarize(review(previous, repair=1, **before)).text


@pytest.mark.parametrize(
    "before",
    [{"compaction_retention": "1h"}, {"safeguard": False}, {"final_snapshot": False}],
)
def test_a_harmless_default_applies(before):
    assert not refusals(applied(**before))


def test_omitted_recipients_are_not_called_a_passphrase():
    recipient = load(backup=LONG).clusters[0].settings.backup.key.recipient
    (text,) = refusals(applied(backup={"recipients": [recipient]}), backup={})
    assert "set etcd_backup.recipients as before" in text
    assert "set etcd_backup.passphrase: false" in text


def test_a_retention_without_effect_can_be_deleted():
    unpruned = {"targets": {"a": NODE | {"prune": False}}}
    previous = applied(backup=unpruned | {"keep_daily": 90, "every": "daily"})
    assert not refusals(previous, backup=unpruned)
    assert len(refusals(previous, backup={"targets": {"a": NODE}})) == 3


def test_a_login_by_certificate_ends_with_the_setting_that_allows_it():
    previous = applied(cert_logins=True, clients={"tool": TOOL | {"login": "certificate"}})
    assert not refusals(previous, cert_logins=False, clients={"tool": TOOL})


def test_a_default_that_keeps_more_backups_applies():
    assert not refusals(applied(backup={"keep_daily": 2}), backup={})


@pytest.mark.parametrize(
    ("name", "entries"),
    [
        ("clients", {"tool": TOOL}),
        ("users", {"admin": {"roles": ["root"]}}),
        ("roles", {"app": [{"permission": "read", "prefix": "/app/"}]}),
    ],
)
def test_only_an_empty_mapping_removes_all_access(name, entries):
    previous = applied(**{name: entries})
    (text,) = refusals(previous)
    assert f"etcd_{name} is not set" in text
    assert refusals(previous, repair=1)
    assert not refusals(previous, **{name: {}})
    values = {"nodes": [{"seq": 1, "address": "10.10.10.10"}], name: {}}
    loaded = load_arguments("etcd", values, {}, previous=previous, offline=True)
    assert OMITTED not in checked(stack_plan_of(previous, *loaded.clusters)).refusals


def test_the_users_of_timers_are_not_declared_users():
    assert not refusals(applied(defrag=True), backup=False)


@pytest.mark.parametrize(
    ("field", "chosen", "default"),
    [("retention", "2y", "90d"), ("listen", "10.10.10.20:8428", "127.0.0.1:8428")],
)
def test_the_monitor_keeps_its_choices(field, chosen, default):
    def monitor(previous=UNAVAILABLE, **fields):
        return load(previous, settings={"etcd_monitor": {"host": "10.10.10.20", **fields}})

    before = monitor(**{field: chosen})
    previous = stack_of(state(recorded(*before.clusters, monitor=before.monitor)))
    omitted = monitor(previous)
    assert omitted.monitor == before.monitor
    assert OMITTED in checked(plan_stack(previous, omitted, 0)).refusals
    explicit = monitor(previous, **{field: default})
    assert OMITTED not in checked(plan_stack(previous, explicit, 0)).refusals


def test_a_monitor_does_not_open_a_port_that_was_closed_beside_it():
    def watched(previous=UNAVAILABLE, **variables):
        return load(previous, settings={"etcd_monitor": {"host": "10.10.10.20"}}, **variables)

    def stack_after(loaded):
        return stack_of(state(recorded(*loaded.clusters, monitor=loaded.monitor)))

    def is_refused(previous, **variables):
        return OMITTED in checked(plan_stack(previous, watched(previous, **variables), 0)).refusals

    closed = stack_after(watched(exporter_port=0))
    assert is_refused(closed)
    assert watched(closed).clusters[0].instances[0].exporter_port == 0
    assert not is_refused(closed, repair=1)
    assert not is_refused(closed, exporter_port=0)
    assert not is_refused(closed, exporter_port=2381)
    assert not is_refused(stack_after(watched(exporter_port=9100)))
    assert not is_refused(applied())


@pytest.mark.parametrize(
    ("before", "after", "clause"),
    [
        ({"keep_daily": 90}, True, "ARE DELETED in local at once"),
        (
            {"keep_daily": 90},
            {"keep_daily": 7, "targets": {"a": NODE, "b": NODE | {"directory": "/srv/b"}}},
            "ARE DELETED in a at the next backup",
        ),
        ({"targets": {"a": NODE | {"prune": False}}}, True, "in local at the next backup"),
        (False, True, "ARE DELETED at the first backup"),
    ],
)
def test_a_preview_says_when_backups_are_deleted(before, after, clause):
    assert clause in summarize(review(applied(backup=before), backup=after)).text


def test_nothing_is_deleted_in_a_target_that_is_not_pruned():
    unpruned = {"targets": {"a": NODE | {"prune": False}}}
    plan = review(applied(backup=unpruned), backup=unpruned | {"keep_daily": 1})
    assert "DELETED" not in summarize(plan).text
