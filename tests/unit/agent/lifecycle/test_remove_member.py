"""Only a member that is really lost is removed, and only by a quorum."""

import pytest

from tests.unit.agent.fake_cluster import PEERS
from tests.unit.helpers.codes import Code

LOST = "etcd-3=https://10.0.0.3:2380"


def test_a_lost_member_is_removed_once(etcd):
    etcd.down = {3}
    for _ in range(2):
        etcd.run("remove-member", lost=LOST)
    assert etcd.changes == ["remove 3"]


@pytest.mark.parametrize("lost", ["", PEERS])
def test_exactly_one_member_must_be_named(etcd, lost):
    etcd.down = {2}
    etcd.refuses("remove-member", "needs --lost NAME=PEER-URL", lost=lost)


@pytest.mark.parametrize("lost", [LOST, "etcd-3=https://10.0.0.9:2380"])
def test_a_member_that_answers_at_either_address_stays(etcd, lost):
    etcd.refuses("remove-member", "etcd-3 answers at .*, so it is not lost", lost=lost)


def test_nothing_is_removed_without_a_quorum(etcd):
    etcd.down = {2, 3}
    etcd.refuses("remove-member", Code("removal-without-quorum", quorum=2, voters=3), lost=LOST)


def test_the_lost_member_is_not_asked_for_the_survivors(etcd):
    etcd.down = {1, 2}
    etcd.refuses("remove-member", "no member of cluster etcd answers", lost=LOST)
