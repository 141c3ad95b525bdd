"""Without `etcd_backup`, a new cluster has backups, and an existing one stays as it is."""

import json
from dataclasses import replace

import pytest

from etcd_component import EtcdCluster, inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.model import Backup, InvalidInventory, resource_types
from etcd_component.model.resource_names import authentication
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.resources.review.planning import first_plan
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import parse
from etcd_component.state.records.adoption import AdoptionRecord
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded, run_after
from tests.unit.helpers.state.exported import stack_of, state_after
from tests.unit.helpers.state.states import NEW, after
from tests.unit.helpers.state.stored_by_0_1 import RELEASED

NODES = [{"seq": 1, "address": "10.10.10.10"}]


def from_yaml(previous, **variables):
    named = {f"etcd_{name}": value for name, value in variables.items()}
    group = {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": named}
    get = {"inventory": {"etcd": group}}.get
    return inventory.load(get, {}, previous=previous, offline=True).clusters[0]


def from_arguments(previous, **arguments):
    values = {"nodes": NODES, **arguments}
    return load_arguments("etcd", values, {}, previous=previous, offline=True).clusters[0]


@pytest.fixture(params=[from_yaml, from_arguments])
def backup_of(request):
    return lambda previous, **values: request.param(previous, **values).settings.backup


def changed(state, **fields):
    stack = stack_of(state)
    return replace(stack, clusters={"etcd": replace(stack.cluster("etcd"), **fields)})


def interrupted(backup, without):
    """The state of a create that ended before these steps, and before its outputs."""
    state = state_after(
        recorded(cluster(1, backup=backup)), without=lambda each: each.name.endswith(without)
    )
    return changed(state, declared={})


@pytest.mark.parametrize("previous", [StackRecord(), UNAVAILABLE])
def test_a_new_cluster_has_backups_unless_it_declines_them(backup_of, previous):
    assert backup_of(previous) == backup_of(previous, backup=True) == Backup()
    assert backup_of(previous, backup=False) is None


def test_a_new_cluster_beside_an_existing_one_has_backups(backup_of):
    assert backup_of(stack_of(state_after(recorded(cluster(1, "other"))))) == Backup()


def test_an_existing_cluster_stays_as_it_is(backup_of):
    assert backup_of(stack_of(after(1))) is None
    assert backup_of(stack_of(after(1, backup=Backup()))) == Backup()
    assert backup_of(stack_of(after(1, backup=Backup())), backup=False) is None


@pytest.mark.parametrize("release", [f"0.{minor}" for minor in range(2, 12)])
def test_a_stack_of_a_former_release_stays_as_it_is(release):
    stored = json.loads((RELEASED / release / "state.json").read_text())
    assert from_yaml(stack_of(parse(stored))).settings.backup == Backup()

    resources = stored["deployment"]["resources"]
    resources[:] = (each for each in resources if "-backup" not in each["urn"])
    for each in resources:
        if each["type"] == resource_types.CLUSTER:
            each["outputs"]["desired"]["backup"] = {}
    previous = stack_of(parse(stored))
    assert from_yaml(previous).settings.backup is None
    assert previous.cluster("etcd").is_backup_undecided


def test_a_cluster_stays_as_it_is_if_its_state_lacks_the_outputs(backup_of):
    assert backup_of(changed(after(1), declared={})) is None
    assert backup_of(changed(after(1), declared={}, is_migrating=True)) is None
    assert backup_of(changed(after(1, backup=Backup()), declared={})) == Backup()


@pytest.mark.parametrize("begun_with", [None, Backup()])
def test_an_interrupted_create_continues_with_backups(backup_of, begun_with):
    previous = interrupted(begun_with, ("-backup", "-certified"))
    assert previous.cluster("etcd").under_way == {Operation.CREATE}
    assert backup_of(previous) == Backup()


def test_a_create_that_lacks_only_its_users_and_timers_keeps_its_choice(backup_of):
    assert backup_of(interrupted(Backup(), "-backup")) == Backup()
    assert backup_of(interrupted(None, "-backup")) is None


def test_an_edit_that_failed_before_its_user_existed_can_be_taken_back(backup_of):
    state = state_after(recorded(cluster(1, backup=Backup())), without="-backup")
    assert backup_of(changed(state, declared=stack_of(after(1)).cluster("etcd").declared)) is None


@pytest.mark.parametrize("backup", [None, Backup()])
def test_a_destroy_that_is_taken_back_brings_back_what_was(backup_of, backup):
    deleted = ("-backup", "-backup-first", "-member", "-rollout", authentication("etcd"))
    state = state_after(
        recorded(cluster(1, backup=backup)), without=lambda each: each.name.endswith(deleted)
    )
    assert stack_of(state).cluster("etcd").under_way == {Operation.DESTROY}
    assert backup_of(stack_of(state)) == backup


def test_an_adoption_turns_no_backups_on(backup_of):
    assert backup_of(StackRecord(), adopt="1f") is None
    assert backup_of(changed(NEW, adoption=AdoptionRecord(has_begun=True))) is None


def test_only_a_cluster_with_backups_can_restore_the_latest():
    restore = {"from": "latest", "number": 1}
    assert from_yaml(StackRecord(), restore=restore).settings.restore.backup == "latest"
    with pytest.raises(InvalidInventory, match="is looked for in no target"):
        from_yaml(stack_of(after(1)), restore=restore)


def test_the_default_directory_must_outlive_the_data(backup_of):
    with pytest.raises(InvalidInventory, match=r"would be inside.*use another data directory"):
        backup_of(StackRecord(), data="/var/backups/etcd")


def test_mocks_show_the_backups_of_a_new_cluster():
    mocks = EtcdMocks()
    mocks.run(lambda: EtcdCluster("etcd", {"nodes": NODES}))
    assert "etcd-1-backup" in {each.name for each in mocks.resources}


@pytest.mark.parametrize(("state", "has_backups"), [(lambda: NEW, True), (after, False)])
def test_the_update_decides_again_for_a_model_that_was_loaded_without_the_state(state, has_backups):
    guessed = from_yaml(UNAVAILABLE, version="3.6.14")
    (plan,) = first_plan(inventory.Configuration((guessed,), ()), run_after(state())).clusters
    assert bool(plan.cluster.settings.backup) is has_backups


def warnings(state, **variables):
    model = from_yaml(stack_of(state), **variables)
    found = run_stages(stack_plan_of(state, model), CheckStage.ADVICE).warnings
    return [each for each in found if each == Code("backups-undecided")]


def test_the_update_asks_a_cluster_without_backups_for_true_or_false():
    (warning,) = warnings(after(1))
    assert "no backups are taken; set etcd_backup to true, or to false if" in str(warning)
    assert not warnings(after(1), backup=False)
    assert not warnings(after(1), backup=True)
    assert not warnings(NEW)


def test_the_state_tells_false_from_an_omission():
    for is_default in (True, False):
        state = after(1, backup_is_default=is_default)
        assert stack_of(state).cluster("etcd").is_backup_undecided is is_default
    assert not stack_of(after(1, backup=Backup())).cluster("etcd").is_backup_undecided
    assert not stack_of(NEW).cluster("etcd").is_backup_undecided
