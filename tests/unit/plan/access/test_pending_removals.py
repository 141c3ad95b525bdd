"""The engine deletes last, so a user can outlast the outputs that no longer list it."""

from etcd_component.model import Permission, Role, User
from etcd_component.plan import conflicts
from etcd_component.plan.access.types import AccessEntry
from etcd_component.preview.changes.clients import notices
from etcd_component.state.last_update import parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.demotions import POSSIBLE, planned, verdict
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import begun, exported

ROLE = Role("writer", (Permission("readwrite", "prefix", "/pg/"),))
WITH_USER = cluster(1, roles=(ROLE,), users=(User("app", ("writer",)),))


def before_the_deletions(before, after):
    old = exported(before)
    return parse(begun(old, exported(after, old)))


def test_the_next_preview_names_the_removal_again():
    plan = plan_of(before_the_deletions(WITH_USER, cluster(1)), cluster(1))
    assert plan.access.removed == (AccessEntry("role", "writer"), AccessEntry("user", "app"))
    shown = notices(plan, is_preview=True)
    assert any("users are removed (app)" in each.text for each in shown)
    assert [*conflicts.refuse_conflicts(plan)] == []


def test_a_new_password_for_root_waits_for_the_removal():
    state = before_the_deletions(WITH_USER, cluster(1))
    plan = plan_of(state, cluster(1, root_password=None, root_password_generation=2))
    assert [*conflicts.refuse_conflicts(plan)] == [Code("access-with-password-change")]


def test_a_removal_that_is_taken_back_removes_nothing():
    plan = plan_of(before_the_deletions(WITH_USER, cluster(1)), WITH_USER)
    assert (plan.access.removed, plan.access.dropped) == ((), ())


def test_finishing_the_removal_of_patronis_user_warns_of_the_demotion():
    state = before_the_deletions(WITH_USER, cluster(1))
    assert verdict(planned(WITH_USER, cluster(1), previous=state)) == POSSIBLE
