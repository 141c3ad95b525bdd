"""A destroy that has stopped half way, and every edit that may follow it."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Edit, steps
from etcd_component.model import Instance, Restore, User
from etcd_component.observe.connections import logins
from etcd_component.observe.nodes import machines
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.machines import readiness
from etcd_component.plan.members import removals
from etcd_component.plan.observations import NO_CLAIM, NO_DATA
from etcd_component.preview.removals import describe_leaving
from etcd_component.resources.review import observation
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.diagnosis.failures import Kind, failure
from etcd_component.state.last_update import parse
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen, refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state import destroying
from tests.unit.helpers.state.destroying import THREE, created, only_nodes_left
from tests.unit.helpers.state.exported import record_of, stack_of
from tests.unit.helpers.state.stored_by_0_2 import STATE as STATE_OF_0_2
from tests.unit.preview.summaries import summary

OLD, NEW = "10.10.10.10", "10.10.10.99"
MOVED = with_instance(THREE, 1, node=node(NEW))
RENUMBERED = replace(THREE, instances=(*THREE.instances[1:], Instance("etcd", 4, node(OLD))))
TAKEN_BACK = "Cluster etcd: an unfinished destroy is taken back: "


@pytest.fixture(scope="module")
def states():
    return destroying.stopped_anywhere(created())


@pytest.fixture(scope="module")
def failed():
    """The machine of etcd-3 was off."""
    return destroying.stopped_before(created(), "etcd-3-guard")


def test_an_instance_is_a_member_until_its_node_is_uninstalled(states):
    for deleted, state in states.items():
        installed = {each.name for each in THREE.instances if state.step(each.name, "node")}
        assert record_of(state).members == installed, deleted


def test_the_destroy_is_under_way_from_the_first_step_of_a_member_to_the_last(states):
    names = [*states]
    for deleted in names[names.index("etcd-3-rollout") :]:
        assert record_of(states[deleted]).under_way == {Operation.DESTROY}, deleted


def test_members_of_release_0_2_stay_members_too():
    deleted = ("-access", "-certified", "-rollout", "-member", "-bootstrap", "-tls", "-config")
    resources = STATE_OF_0_2["deployment"]["resources"]
    left = [each for each in resources if not each["urn"].endswith(deleted)]
    assert record_of(parse({"deployment": {"resources": left}})).present == [
        "etcd-1",
        "etcd-2",
        "etcd-3",
    ]


def test_a_member_that_has_failed_to_join_is_no_unfinished_destroy():
    steps = {("command:remote:Command", f"etcd-3-{step}") for step in ("member", "rollout")}
    state = destroying.without(created(), steps)
    assert Operation.DESTROY not in record_of(state).under_way
    assert record_of(state).members == {"etcd-1", "etcd-2"}


def test_members_stay_members_while_an_update_fails_to_take_the_destroy_back(failed):
    update = record(THREE, before=failed, waits=False)
    unreached = ("etcd-3-member", "-rollout", "etcd-access")
    state = destroying.without(
        update, {key for key in update.resources if key[1].endswith(unreached)}
    )
    assert record_of(state).members == {"etcd-1", "etcd-2", "etcd-3"}


@pytest.mark.parametrize("deleted", ["etcd-1-rollout", "etcd-1-member", "etcd-3-guard"])
def test_a_new_address_moves_the_member_and_uninstalls_nothing(states, deleted):
    update = record(MOVED, before=states[deleted])
    assert update.command("etcd-1-node").inputs["triggers"] == [OLD]
    assert f"--moved-from {OLD}" in update.command("etcd-1-node").inputs["update"]
    assert "etcd-1-move" in update.commands
    assert update.stash("etcd-bootstrap").ignore_changes == ("input",)
    assert f"etcd-1 (to {NEW}) moves with its data" in summary(states[deleted], MOVED)


@pytest.mark.parametrize(
    ("edited", "error"),
    [
        (with_instance(THREE, 1, data_dir="/srv/etcd"), "etcd_data cannot move it"),
        (RENUMBERED, "the number of a member cannot change"),
        (with_instance(THREE, 1, learner=True), "cannot demote a voter"),
        (cluster(3, name="other"), "a cluster cannot be renamed"),
    ],
)
def test_edits_that_would_erase_a_member_are_refused_as_ever(failed, edited, error):
    assert error in str(removals.refuse_unsafe(stack_plan_of(failed, edited))[0])


def test_a_member_whose_line_is_deleted_leaves_before_it_is_uninstalled(failed):
    two = replace(THREE, instances=THREE.instances[1:])
    update = record(two, before=failed)
    leave = update.command("etcd-1-leave")
    assert "etcd-node leave --cluster etcd --name etcd-1 --owner" in leave.inputs["create"]
    assert OLD in str(leave.inputs["connection"])
    assert {"etcd-2-member", "etcd-3-member"} <= leave.depends_on
    # That step ends the unfinished destroy, after which no update would make the member leave.
    assert "etcd-1-leave" in update.command("etcd-access").depends_on
    assert next(describe_leaving(stack_of(failed), [plan_of(failed, two)])).startswith(
        f"etcd-1 ({OLD}) leaves cluster etcd"
    )


def test_an_uninstalled_member_whose_line_is_deleted_is_removed_by_another():
    grown = recorded(THREE, waits=False, before=destroying.without(created(cluster(2)), ()))
    state = destroying.stopped_before(grown, "etcd-1-node")
    founders = state.outputs["pulumi:index:Stash", "etcd-bootstrap"]
    assert "etcd-3" not in str(founders)
    update = record(cluster(1), before=state)
    assert "--lost etcd-3=https://10.10.10.12:2380" in update.command("etcd-3-former").script


def test_nodes_are_guarded_again_before_their_resources_can_be_replaced(failed):
    update = record(THREE, before=failed)
    assert "etcd-1-reguard" in update.command("etcd-1-node").depends_on
    assert "guard --cluster etcd --name etcd-1" in update.command("etcd-1-reguard").script

    taken_back = record(THREE, before=failed, waits=False)
    later = record(THREE, before=destroying.without(taken_back, ()))
    assert later.command("etcd-1-reguard").ignore_changes == ("*",)

    again = record(THREE, before=destroying.stopped_before(taken_back, "etcd-3-guard"))
    first, second = (each.command("etcd-1-reguard").inputs["stdin"] for each in (update, again))
    assert first != second


def test_a_lost_member_is_removed_and_a_new_one_joins(failed):
    edited = with_instance(cluster(4), 3, lost=True)
    assert "etcd-3-lost" in record(edited, before=failed).commands
    said = summary(failed, edited)
    assert "etcd-3 (10.10.10.12) is removed from the cluster by another member" in said
    assert "etcd-4 (10.10.10.13) joins" in said


def test_the_preview_of_a_plain_update_names_no_other_change():
    raised = Instance("etcd", 2, node("10.10.10.11"), learner=True, rejoin=2, repair=1)
    model = replace(THREE, instances=(THREE.instances[0], raised, THREE.instances[2]))
    state = destroying.stopped_before(created(model), "etcd-3-guard")
    assert summary(state, model) == (
        f"{TAKEN_BACK}etcd-1, etcd-2 and etcd-3 keep their data, and restart only if their files or"
        " their version change."
    )
    assert "etcd-2 is promoted" in summary(state, with_instance(model, 2, learner=False))


def test_another_version_is_described_and_checked(failed):
    assert "are upgraded from etcd 3.6.14 to 3.7.1" in summary(failed, cluster(3, version="3.7.1"))
    old = destroying.stopped_before(created(cluster(3, version="3.5.33")), "etcd-3-guard")
    (error,) = refused(old, cluster(3, version="3.7.1"), stage=CheckStage.PREDICTION)
    assert "cannot change etcd 3.5.33 to 3.7.1" in str(error)


@pytest.mark.parametrize(
    ("deleted", "said"),
    [
        ("etcd-1-node", "whose data was deleted joins only with a higher etcd_rejoin"),
        ("etcd-2-node", "the others have no quorum, so restore the data of one (etcd_restore)"),
        ("etcd-3-node", "are installed again as a new, empty cluster"),
    ],
)
def test_the_preview_says_what_becomes_of_uninstalled_members(states, deleted, said):
    assert said in summary(states[deleted], THREE)


def test_a_second_destroy_says_that_it_keeps_a_final_snapshot(states):
    assert "a final snapshot stays" in next(describe_leaving(stack_of(states["etcd-3-guard"])))
    without = destroying.stopped_anywhere(created(cluster(1, final_snapshot=False)))
    assert "no final snapshot is taken" in next(describe_leaving(stack_of(without["etcd-1-guard"])))


def test_an_earlier_move_is_not_announced_again():
    moved = recorded(MOVED, waits=False, before=destroying.without(created(), ()))
    assert "moves" not in summary(destroying.stopped_before(moved, "etcd-3-guard"), MOVED)


def test_a_user_cannot_be_removed_by_the_update_that_takes_the_destroy_back():
    model = cluster(3, users=(User("app", ()),))
    state = destroying.stopped_before(created(model), "etcd-3-guard")
    assert refused(state, model, stage=CheckStage.EDIT) == []
    (error,) = refused(state, THREE, stage=CheckStage.EDIT)
    assert "user app cannot be removed in an update that takes back" in str(error)


def test_members_whose_credentials_are_deleted_are_not_taken_for_a_new_cluster():
    state = only_nodes_left(created())
    assert record_of(state).under_way == {Operation.DESTROY}
    (error,) = refused(state, THREE, stage=CheckStage.PRECONDITION)
    assert "has deleted root's password from the state, but not uninstalled etcd-1," in str(error)


def test_nodes_of_a_cluster_that_was_never_finished_are_guarded_again():
    recording = created()
    gone = ("-rollout", "-access", "-certified", "-member", "etcd-1-guard")
    state = destroying.without(
        recording, {key for key in recording.resources if key[1].endswith(gone)}
    )
    update = record(MOVED, before=state)
    assert "etcd-1-reguard" in update.command("etcd-1-node").depends_on
    assert "etcd-2-reguard" not in update.commands


def test_the_nodes_give_up_a_restore_whose_steps_the_destroy_has_deleted():
    restoring = cluster(3, restore=Restore(1, "etcd-1", survivor="etcd-1"))
    begun = recorded(restoring, waits=False, before=destroying.without(created(), ()))
    gone = ("-rollout", "-access", "-member", "-restored")
    steps = {key for key in begun.resources if key[1].endswith(gone) or "-restore-" in key[1]}
    update = record(THREE, before=destroying.without(begun, steps))
    assert "--restored 1" in update.command("etcd-1-member").script


def test_an_outdated_login_is_named_before_a_member_is_to_leave(failed, monkeypatch):
    monkeypatch.setattr(logins, "problem", lambda _: failure("Permission denied", kind=Kind.DENIED))
    assert refusal_to_leave(failed, THREE) == ""
    two = replace(THREE, instances=THREE.instances[1:])
    assert "`etcd-cluster relogin`" in refusal_to_leave(failed, two)


def test_a_node_that_may_be_uninstalled_gets_the_agent_and_its_claim_again(states, failed):
    """The uninstall has deleted the upload, and may have run without being recorded."""

    def steered(update):
        (copy,) = (each for key, each in update.resources.items() if key[1] == "etcd-2-agent")
        commands = (update.command(f"etcd-2-{step}") for step in ("login", "node"))
        return [copy.inputs.get("triggers"), *("logging" in each.inputs for each in commands)]

    update = record(THREE, before=states["etcd-1-node"])
    assert steered(update) == [[1], True, True]
    assert steered(record(THREE, before=destroying.without(update, ()))) == steered(update)


@pytest.mark.parametrize(("deleted", "founds"), [("etcd-2-node", False), ("etcd-3-node", True)])
def test_uninstalled_members_form_a_new_cluster_only_if_none_is_left(states, deleted, founds):
    join = record(THREE, before=states[deleted]).command("etcd-1-member")
    assert ("--founders" in join.inputs["create"]) == founds


def test_a_refused_destroy_leaves_the_check_that_only_a_whole_destroy_skips(failed):
    recording = created()
    layer = {name: at for at, keys in enumerate(destroying.layers(recording)) for _, name in keys}
    for name in ("etcd-1", "etcd-2", "etcd-3"):
        assert "removal-check" in failed.step(name, "removal-check").text("delete")
        check = recording.command(f"{name}-removal-check")
        assert (check.deleted_with, check.inputs.get("create")) == ("etcd-owner", None)
        assert f"{name}-node" in check.depends_on
        assert layer[f"{name}-member"] < layer[f"{name}-guard"] < layer[check.name]
        assert layer[check.name] + 1 == layer["etcd-1-node"]


def test_a_machine_that_keeps_a_released_agent_gets_no_removal_check():
    released = parse(STATE_OF_0_2)
    update = record(with_instance(THREE, 3, lost=True), before=released)
    assert "etcd-2-removal-check" in update.commands
    assert "etcd-3-removal-check" not in update.commands


def refusal_to_leave(state, model):
    plan = run_stages(
        observation.try_leaving_logins(stack_plan_of(state, model)), CheckStage.UNDO_DESTROY
    )
    return "".join(map(str, plan.refusals))


def refusals_if_erased(model, *names):
    """What an update says if the destroy has erased these members without recording it."""
    stack = stack_plan_of(destroying.stopped_before(created(model), "etcd-1-guard"), model)
    answers = {
        each: Answer(each.node.login, output=f"{NO_CLAIM} {NO_DATA}" if each.name in names else "")
        for each in machines.list_to_ask(stack)
    }
    return [*readiness.refuse_unusable(having_seen(stack, machines=answers))]


def test_an_erased_only_member_needs_its_final_snapshot_and_no_rejoin():
    (refusal,) = refusals_if_erased(cluster(1), "etcd-1")
    assert "final snapshot with the highest revision" in str(refusal)
    assert Edit("etcd_restore", {"from": "./final.db", "number": 1}) in steps(refusal.remedy)


def test_erased_members_rejoin_only_if_the_others_have_a_quorum():
    assert refusals_if_erased(THREE) == []
    (refusal,) = refusals_if_erased(THREE, "etcd-3")
    assert "set etcd_rejoin: 1" in str(refusal)
    (refusal,) = refusals_if_erased(THREE, "etcd-1", "etcd-3")
    assert Edit("etcd_restore", {"from": "etcd-2", "number": 1}) in steps(refusal.remedy)


def test_a_member_that_rejoins_is_not_said_to_keep_its_data(failed):
    assert "etcd-1 and etcd-2 keep their data" in summary(failed, with_instance(THREE, 3, rejoin=1))
