"""No cluster grows past the limit on users and roles, and one that is past it goes on."""

import pytest

from etcd_component.model import Client, Permission, Restore, Role, User
from etcd_component.model.defrag import Defrag
from etcd_component.plan.access import size_limit
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.states import after

CLIENT = Client("tool", "generic", Permission("read", "prefix", "/tool/"))


@pytest.fixture(autouse=True)
def _limit_of_two(monkeypatch):
    monkeypatch.setattr(size_limit, "MAX_DECLARED", 2)


def users(count):
    return tuple(User(f"u{number}", (), "a password") for number in range(count))


def roles(count):
    return tuple(Role(f"r{number}", ()) for number in range(count))


def test_the_limit_holds_for_users_and_for_roles():
    assert not refused(after(1), cluster(1, users=users(2), roles=roles(2)))
    assert refused(after(1), cluster(1, roles=roles(3))) == [Code("too-many-users", kind="role")]


def test_a_client_counts_and_the_user_of_a_timer_does_not():
    assert not refused(after(1), cluster(1, users=users(2), defrag=Defrag()))
    (refusal,) = refused(after(1, users=users(2)), cluster(1, users=users(2), clients=(CLIENT,)))
    assert str(refusal).endswith(
        "it would have 3 users, with those of its clients, and the limit is 2; declare fewer, or"
        " declare the new ones for a cluster in another stack"
    )


@pytest.mark.parametrize("count", [2, 3, 4])
def test_a_cluster_past_the_limit_may_shrink_stay_and_grow(count):
    assert not refused(after(1, users=users(3)), cluster(1, users=users(count), roles=roles(3)))


def test_a_restore_is_not_refused():
    restore = Restore(1, "latest", backup="latest")
    assert not refused(after(1), cluster(1, users=users(3), restore=restore))


def test_a_repair_brings_no_users():
    repairing = with_instance(cluster(3, users=users(3)), 1, repair=1)
    assert refused(after(3), repairing) == [Code("too-many-users")]
