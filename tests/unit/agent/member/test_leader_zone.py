"""The leadership moves to its zone only if it is elsewhere, and only to a healthy voter."""

ZONE = ("etcd-3",)


def test_the_leadership_is_moved_once(etcd):
    for _ in range(2):
        etcd.run("place-leader", voters=("etcd-1", "etcd-3"))
    assert etcd.changes == ["transfer-leadership 1"]


def test_an_unhealthy_voter_does_not_get_the_leadership(etcd):
    etcd.fail("/readyz", at=3)
    etcd.refuses("place-leader", "etcd-3 is not ready", voters=ZONE)


def test_a_voter_that_has_the_turn_to_stop_does_not_get_the_leadership(etcd):
    etcd.turn_holder = "etcd-3"
    etcd.refuses("place-leader", "etcd-3 still has the turn", voters=ZONE)


def test_nothing_is_moved_during_an_election(etcd):
    etcd.leader = 0
    etcd.refuses("place-leader", "there is no leader", voters=ZONE)
