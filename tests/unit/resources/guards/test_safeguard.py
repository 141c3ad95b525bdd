"""Without `etcd_safeguard`, a cluster in use is protected as a whole, and nothing else is."""

import json
from dataclasses import replace
from pathlib import Path

import pulumi
import pytest

from etcd_component import EtcdCluster
from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.model import Client, Delivery, Permission, Role, User, resource_types
from etcd_component.observe.pulumi_arguments import Invocation
from etcd_component.preview.changes.summary import summarize
from etcd_component.preview.removals import announce_safeguards
from etcd_component.shared.operations.operations import Operation
from etcd_component.state import reading
from etcd_component.state.last_update import parse
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import cluster_at, grow, setting, shrink
from tests.unit.helpers.model.services import with_all_services
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program import recording
from tests.unit.helpers.program.recording import awaited, node, record, recorded
from tests.unit.helpers.state import half_done
from tests.unit.helpers.state.exported import record_of
from tests.unit.helpers.state.operations import ADOPTED, CREATED, EDITS, RECOVERIES
from tests.unit.helpers.state.states import NEW, created, state
from tests.unit.helpers.state.transports import with_openssh

SAFEGUARD = resource_types.SAFEGUARD, "etcd-safeguard"
NOTICES = resource_types.DATA_DIRECTORY, resource_types.FINAL_SNAPSHOT
APP = Client("app", "generic", Permission("readwrite", "prefix", "/app/"))
ROLE = Role("app", (APP.permission,))
USED = setting(clients=(APP,))(CREATED)
FOR_PIGSTY = setting(pigsty_paths=True)(CREATED)
allow, protect = setting(safeguard=False), setting(safeguard=True)


def protected(model, before=NEW):
    resources = recorded(model, before=before, waits=False).resources
    return {key for key, each in resources.items() if each.protect}


@pytest.mark.parametrize(
    "model",
    [USED, setting(roles=(ROLE,), users=(User("app", ("app",)),))(CREATED), ADOPTED, FOR_PIGSTY],
)
def test_only_the_safeguard_of_a_cluster_in_use_is_protected(model):
    assert protected(model) == {SAFEGUARD}
    assert protected(allow(model)) == set()


def test_a_cluster_without_clients_and_users_is_not_protected():
    assert protected(setting(roles=(ROLE,))(CREATED)) == set()
    assert protected(CREATED, created(USED)) == set()


def test_an_adopted_cluster_stays_protected_without_etcd_adopt():
    assert protected(CREATED, created(ADOPTED)) == {SAFEGUARD}


@pytest.mark.parametrize("model", [USED, ADOPTED])
def test_an_unfinished_create_or_adoption_can_be_given_up(model):
    finished = half_done.exported(model)
    for point, unfinished in half_done.interrupted(half_done.EMPTY, finished):
        assert not record_of(unfinished).blocks_destroy, point
    assert record_of(parse(finished)).blocks_destroy


def deleted_by_a_refused_destroy(run):
    """What the engine would delete, except the notices, which do nothing."""
    kept = {SAFEGUARD, (resource_types.CLUSTER, "etcd"), *awaited(run, SAFEGUARD)}
    return {key for key in run.resources.keys() - kept if key[0] not in NOTICES}


@pytest.mark.parametrize(
    "model",
    [
        with_openssh(USED),
        ADOPTED,
        setting(clients=(replace(APP, delivery=Delivery((node("10.10.20.10"),))),))(
            with_all_services()
        ),
        protect(USED),
    ],
)
def test_a_refused_destroy_deletes_nothing(model):
    assert deleted_by_a_refused_destroy(recorded(model, before=NEW, waits=False)) == set()


@pytest.mark.parametrize("operation", [*EDITS, *RECOVERIES])
def test_no_operation_is_harder_or_ends_the_protection(operation):
    edit = (EDITS | RECOVERIES)[operation]
    assert refused(created(USED), edit(USED)) == refused(created(allow(USED)), allow(edit(USED)))
    assert protected(edit(USED), created(USED)) == {SAFEGUARD}
    run = recorded(edit(USED), before=created(USED), waits=False)
    assert deleted_by_a_refused_destroy(run) == set()


def test_the_safeguard_depends_on_nothing_that_an_edit_renames():
    """`--target` on such a resource would damage the state."""
    run = recorded(setting(rm_data=False)(USED), before=created(USED), waits=False)
    renamed = {key for key, each in run.resources.items() if each.aliases}
    assert renamed
    assert renamed.isdisjoint(run.resources[SAFEGUARD].needs)


def test_the_safeguard_does_not_wait_for_a_resource_of_the_program():
    def program():
        args = {
            "nodes": [{"seq": 1, "address": "10.10.10.1"}],
            "users": {"app": {"roles": ["root"]}},
        }
        opts = pulumi.ResourceOptions(parent=EtcdCluster("etcd", args))
        pulumi.ComponentResource("my:index:Note", "note", None, opts)

    run = record(program=program, before=NEW, waits=False)
    assert run.resources[SAFEGUARD].protect
    assert deleted_by_a_refused_destroy(run) == {("my:index:Note", "note")}


def test_a_member_leaves_with_one_edit_but_the_cluster_does_not():
    other = cluster_at("other", {1: 20})
    assert refused(created(USED), shrink(USED)) == []
    (refusal,) = refused(created(USED), other)
    assert refusal == Code("deletion-of-cluster-in-use")
    assert str(refusal) == (
        "cluster etcd: the cluster is missing from the inventory, but protected, because it has"
        " clients, users or etcd_pigsty_paths, or was adopted; restore the deleted lines; to"
        " delete the cluster, first set etcd_safeguard: false and run `pulumi up`"
    )
    assert refused(created(allow(USED)), other) == []
    assert refused(created(protect(USED)), other) == [Code("removal-with-safeguard")]


@pytest.mark.parametrize(
    ("safeguard", "expected"),
    [(None, (True, False)), (True, (True, True)), (False, (False, False))],
)
def test_the_state_tells_the_default_from_true_also_without_an_export(safeguard, expected):
    exported = state_of(recorded(setting(safeguard=safeguard)(USED)))
    answer = {
        each["urn"]: {"type": each["type"], "outputs": each.get("outputs")}
        for each in exported["deployment"]["resources"]
        if not each["type"].startswith("tls:")
    }
    from_engine, *_ = reading.read("organization/etcd/test", lambda _: answer, may_export=False)
    for found in (record_of(parse(exported)), from_engine.cluster("etcd")):
        assert (found.blocks_destroy, found.protected) == expected


def test_the_default_hides_no_unfinished_change_of_the_root_password():
    """Under `true`, an unprotected generation of the password is one that was given up."""
    before = half_done.exported(USED)
    after = half_done.exported(setting(root_password_generation=2)(USED), before)
    stash = [each for each in after["deployment"]["resources"] if "root-password-2" in each["urn"]]
    for each in stash:
        each["outputs"] = json.loads(json.dumps(each["outputs"]).replace("etcd-root", "another"))
    begun = {"deployment": {"resources": [*stash, *before["deployment"]["resources"]]}}
    assert Operation.PASSWORD_ROTATION in record_of(parse(begun)).under_way


def test_false_lifts_the_default_before_any_step_and_runs_none():
    before = recorded(USED, before=created(USED), waits=False)
    lifting = recorded(allow(USED), before=created(USED), waits=False)
    assert not lifting.resources[SAFEGUARD].protect
    assert lifting.resources[SAFEGUARD].needs == set()
    assert lifting.commands == before.commands


def test_a_targeted_update_registers_the_safeguard_after_its_recorded_dependencies(monkeypatch):
    before, run_after = created(USED), recording.run_after
    invoked = Invocation(
        line=PulumiCommandLine.parse(["pulumi", "up", "-t", "**::etcd-1-config"], {})
    )
    monkeypatch.setattr(
        recording, "run_after", lambda previous: replace(run_after(previous), invoked=invoked)
    )
    run = record(allow(USED), before=before, waits=False)
    assert deleted_by_a_refused_destroy(run) == set()


def test_a_join_beside_false_is_not_taken_for_a_removal():
    before = half_done.exported(USED)
    after = half_done.exported(allow(grow(USED)), before)
    after["deployment"]["resources"].sort(key=lambda each: each["type"] != SAFEGUARD[0])
    points = dict(half_done.interrupted(before, after))
    resources = sorted(
        points["after etcd-5-node"].exported.values(), key=lambda each: each["type"] != SAFEGUARD[0]
    )
    assert record_of(parse({"deployment": {"resources": resources}})).under_way == {Operation.GROW}


def test_the_first_update_after_release_0_10_protects_its_cluster(read):
    directory = Path(__file__).parents[3] / "released" / "0.10"
    (model,), _ = read(json.loads((directory / "inventory.json").read_text()))
    before = parse(json.loads((directory / "state.json").read_text()))
    assert not record_of(before).blocks_destroy
    assert protected(with_openssh(model), before) == {SAFEGUARD}


@pytest.mark.parametrize(
    ("model", "reason"),
    [
        (USED, "has clients or users"),
        (ADOPTED, "is adopted"),
        (FOR_PIGSTY, "has etcd_pigsty_paths"),
    ],
)
def test_the_preview_announces_the_protection_once(model, reason):
    (sentence,) = announce_safeguards(stack_plan_of(NEW, model).clusters)
    assert sentence == (
        f"cluster etcd: a destroy is refused after this update, because the cluster {reason};"
        " etcd_safeguard: false would allow it"
    )
    assert [*announce_safeguards(stack_plan_of(created(model), model).clusters)] == []


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        (USED, allow(USED), "etcd_safeguard is turned off"),
        (protect(USED), USED, "no longer protects the members, but a destroy is still refused"),
        (USED, CREATED, "without clients and users, a destroy is no longer refused"),
        (USED, USED, "No changes"),
    ],
)
def test_the_preview_says_what_is_no_longer_protected(before, after, words):
    assert words in summarize(stack_plan_of(state(recorded(before)), after)).text
