"""A voter does not leave its cluster if a learner would keep it from joining again."""

import pytest

from etcd_component.advice.remedy import Action, Edit
from etcd_component.etcd_api.members import Member
from etcd_component.model.resource_types import INSTANCE
from etcd_component.observe import edit
from etcd_component.observe.nodes import unreachable
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.state.last_update import parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting, with_instance
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.states import after_update_to

WITH_LEARNER = with_instance(cluster(4), 4, learner=True)
REJOINING = with_instance(WITH_LEARNER, 3, rejoin=1)
NO_ROOM = Code("too-many-learners", joining="etcd-3", learners="etcd-4")
ROOM_FOR_TWO = setting(options={"max-learners": 2})


def refusals(after, before=WITH_LEARNER):
    return [*run_stages(stack_plan_of(after_update_to(before), after), CheckStage.EDIT).refusals]


def test_a_rejoin_is_refused_with_the_edit_that_makes_room():
    (refusal,) = refusals(REJOINING)
    assert refusal == NO_ROOM
    assert refusal.remedy.steps == (Edit("etcd_learner", value=False, instance="etcd-4"),)


def replacing_a_voter(model):
    state = exported(model)
    (step,) = (each for each in state["deployment"]["resources"] if "3-member" in each["urn"])
    step["urn"] = step["urn"].replace(step["type"], f"{INSTANCE}${step['type']}")
    return in_run(stack_plan_of(parse(state), model), replaced=("**::etcd-3-member",))


def test_the_replacement_of_a_voter_is_refused():
    assert [*run_stages(replacing_a_voter(WITH_LEARNER), CheckStage.EDIT).refusals] == [NO_ROOM]


@pytest.mark.parametrize(
    ("model", "name", "result"),
    [
        (cluster(3), "etcd-4", [NO_ROOM]),
        (cluster(3), "", []),
        (ROOM_FOR_TWO(cluster(3)), "etcd-4", []),
    ],
    ids=["started", "never-started", "higher-limit"],
)
def test_a_learner_that_the_state_lacks_blocks_a_replacement(monkeypatch, model, name, result):
    learner = ObservedMember.from_entry(Member(4, name, ("https://a:2380",), (), is_learner=True))
    monkeypatch.setattr(unreachable, "_query_members", lambda *_: [learner])
    found = [*run_stages(edit.observe(replacing_a_voter(model)), CheckStage.EDIT).refusals]
    assert found == result
    assert all("`etcdctl member remove 4`" in str(each) for each in found)


def test_a_learner_that_leaves_makes_room_too_late():
    (refusal,) = refusals(with_instance(cluster(3), 3, rejoin=1))
    assert refusal == NO_ROOM
    assert [step.action for step in refusal.remedy.steps] == [Action.UNDO_EDIT]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (WITH_LEARNER, with_instance(REJOINING, 4, learner=False)),
        (WITH_LEARNER, with_instance(REJOINING, 4, lost=True)),
        (WITH_LEARNER, with_instance(WITH_LEARNER, 4, rejoin=1)),
        (ROOM_FOR_TWO(WITH_LEARNER), ROOM_FOR_TWO(REJOINING)),
        (REJOINING, REJOINING),
        (cluster(3), REJOINING),
    ],
    ids=["promoted", "lost", "its-own-rejoin", "higher-limit", "earlier-rejoin", "new-learner"],
)
def test_with_room_nothing_is_refused(before, after):
    assert refusals(after, before) == []
