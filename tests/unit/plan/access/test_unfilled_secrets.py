"""A secret that is an unfilled reference is refused, unless it may be in use already."""

import json
from dataclasses import replace

import pulumi
import pytest

from etcd_component import EtcdCluster
from etcd_component.inventory.values import age_keys
from etcd_component.model import Restore, User
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.decoding.stack import from_export
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting, with_instance
from tests.unit.helpers.plan.checking import in_run, refused
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.states import NEW, created
from tests.unit.inventory.samples import ADDRESS, PROXY, S3, load

REFERENCE = "${FROM_THE_PIPELINE}"


def bucket(**keys):
    target = S3 | {"access_key": "a", "secret_key": "s"} | keys
    return {"etcd_backup": {"passphrase": False, "targets": {"far": target}}}


PLACES = {
    "etcd_root_password": {"etcd_root_password": REFERENCE},
    "etcd_users.a.password": {"etcd_users": {"a": {"roles": ["root"], "password": REFERENCE}}},
    "etcd_clients.a.password": {
        "etcd_clients": {"a": {"kind": "generic", "prefix": "/a/", "password": REFERENCE}}
    },
    "etcd_backup.passphrase": {"etcd_backup": {"passphrase": REFERENCE}},
    "etcd_backup.targets.far.access_key": bucket(access_key=REFERENCE),
    "etcd_backup.targets.far.secret_key": bucket(secret_key=REFERENCE),
    "etcd_proxy_login": {"etcd_proxy": PROXY, "etcd_proxy_login": f"me:{REFERENCE}", **bucket()},
}


@pytest.fixture(autouse=True)
def cheap_keys(monkeypatch):
    monkeypatch.setattr(age_keys, "_COST", 2**4)


def model(vars_):
    (loaded,) = load(vars_).clusters
    return loaded


def verdicts(plan):
    checked = run_stages(plan, CheckStage.EDIT)
    return [
        "refused" if each.is_refusal else "warned"
        for each in (*checked.refusals, *checked.warnings)
        if each.code == "secret-unfilled"
    ]


@pytest.mark.parametrize("place", PLACES)
def test_a_new_one_is_refused_once_and_not_shown(place):
    configuration = load(PLACES[place])
    (refusal,) = refused(NEW, *configuration.clusters)
    assert refusal == Code("secret-unfilled")
    assert str(refusal) == (
        f"cluster etcd: {place} is a reference or a placeholder that nothing fills in, so its text"
        " would be the secret; set the real value as a secret, or change the secret if this is its"
        " real value"
    )
    assert configuration.warnings == ()


def test_a_real_password_that_looks_like_one_passes_once_it_is_changed():
    (refusal,) = refused(NEW, model({"etcd_root_password": "${Vn8e}"}))
    assert "change the secret if this is its real value" in str(refusal)
    assert not refused(NEW, model({"etcd_root_password": "r4Vn8eTq2w"}))


@pytest.mark.parametrize("place", PLACES)
def test_one_that_the_state_has_only_gets_a_warning(place):
    same = model(PLACES[place])
    other = model(json.loads(json.dumps(PLACES[place]).replace("PIPELINE", "OTHER_PIPELINE")))
    assert verdicts(stack_plan_of(created(same), same)) == ["warned"]
    assert verdicts(stack_plan_of(created(same), other)) == ["refused"]


def test_the_passphrase_of_an_ssh_key_counts():
    node = cluster().instances[0].node
    node = replace(node, login=replace(node.login, private_key_passphrase=REFERENCE))
    same = with_instance(cluster(), 1, node=node)
    assert verdicts(stack_plan_of(NEW, same)) == ["refused"]
    assert verdicts(stack_plan_of(created(same), same)) == ["warned"]


def test_a_stack_file_with_such_secrets_restores_its_backups_without_a_state():
    restore = {"etcd_restore": {"from": "latest", "number": 1}}
    restoring = model(PLACES["etcd_backup.passphrase"] | PLACES["etcd_root_password"] | restore)
    assert verdicts(stack_plan_of(NEW, restoring)) == ["warned", "warned"]
    assert restoring.settings.restore.keys == (age_keys.derive(REFERENCE),)


def test_a_restore_brings_only_the_passphrase_that_its_backup_has():
    def restoring(source):
        restore = {"etcd_restore": {"from": source, "number": 1}}
        return model(PLACES["etcd_backup.passphrase"] | restore)

    def after_search(*keys):
        found = restoring("latest")
        located = replace(found.settings.restore, keys=keys, seed="etcd-1")
        plan = stack_plan_of(NEW, setting(restore=located)(found))
        return [each.code for each in run_stages(plan, CheckStage.OBSERVED).refusals]

    assert verdicts(stack_plan_of(created(model({})), restoring("etcd-1"))) == ["refused"]
    assert (after_search(), after_search(age_keys.derive(REFERENCE))) == (["secret-unfilled"], [])


def test_a_recovery_excuses_only_a_secret_whose_record_may_be_missing():
    kept, new = User("kept", (), "${KEPT}"), User("new", (), "${NEW}")
    state = from_export(exported(cluster(users=(User("kept", ()),))))
    destroyed = replace(state.cluster("etcd"), under_way=frozenset({Operation.DESTROY}))
    half_destroyed = replace(state, clusters={"etcd": destroyed})
    assert verdicts(stack_plan_of(half_destroyed, cluster(users=(kept,)))) == ["warned"]
    assert verdicts(stack_plan_of(half_destroyed, cluster(users=(new,)))) == ["refused"]
    survivor, backup = Restore(1, survivor="etcd-1"), Restore(1, backup="latest")
    assert verdicts(stack_plan_of(state, cluster(users=(new,), restore=survivor))) == ["refused"]
    assert verdicts(stack_plan_of(state, cluster(users=(new,), restore=backup))) == ["warned"]
    assert verdicts(stack_plan_of(state, cluster(root_password="${A}", restore=backup))) == [
        "refused"
    ]


def test_an_adoption_may_log_in_with_one_but_sets_none():
    adopting = cluster(adopt="abc", root_password=REFERENCE, users=(User("a", (), "${A}"),))
    assert verdicts(stack_plan_of(NEW, adopting)) == ["refused", "warned"]


def test_a_destroy_that_runs_the_program_passes():
    plan = stack_plan_of(NEW, cluster(root_password=REFERENCE))
    assert verdicts(in_run(plan, is_update=False)) == []


@pytest.mark.parametrize("text", ["{{ vault_root }}", REFERENCE])
def test_a_program_is_refused_in_its_own_terms(text):
    def program():
        nodes = [{"seq": 1, "address": ADDRESS}]
        EtcdCluster("etcd", {"nodes": nodes, "root_password": pulumi.Output.secret(text)})

    with pytest.raises(pulumi.RunError, match="`root_password` is a reference or a placeholder"):
        record(program=program, before=NEW)
