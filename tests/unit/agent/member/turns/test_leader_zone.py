"""The leadership moves to its zone only if it is elsewhere, and only to a healthy voter."""

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.turns import leader_zone
from etcd_component.agent.runtime import preferred_leaders
from tests.unit.agent.fake_etcd import session
from tests.unit.helpers.codes import Code

ZONE = ("etcd-3",)


def test_the_leadership_is_moved_once(etcd):
    for _ in range(2):
        etcd.run("place-leader", voters=("etcd-1", "etcd-3"))
    assert etcd.changes == ["transfer-leadership 1"]
    assert etcd.is_turn_released


def test_an_unhealthy_voter_does_not_get_the_leadership(etcd):
    etcd.fail("/readyz", at=3)
    etcd.refuses("place-leader", Code("member-not-ready", name="etcd-3"), voters=ZONE)


def test_a_voter_that_has_the_turn_to_stop_does_not_get_the_leadership(etcd):
    etcd.turn_holder = "etcd-3"
    etcd.refuses("place-leader", "etcd-3 still holds the restart lock", voters=ZONE)


def test_nothing_is_moved_during_an_election(etcd):
    etcd.leader = 0
    etcd.refuses("place-leader", "there is no leader", voters=ZONE)


def test_the_zone_is_recorded_until_it_is_removed(etcd):
    etcd.run("leader-zone", voters=ZONE)
    assert preferred_leaders.read(etcd.paths) == ZONE
    etcd.run("leader-zone", remove=True)
    assert preferred_leaders.read(etcd.paths) == ()


def test_a_member_of_the_zone_takes_the_leadership_back_after_a_pause(etcd):
    etcd.run("leader-zone", voters=("etcd-1",))
    root = session(EtcdClient(etcd.paths.pki))
    root.choose_near(etcd.instance)
    leader_zone.take_back(etcd.instance, root)
    assert etcd.leader == 1
