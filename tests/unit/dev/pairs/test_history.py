"""The checks of acknowledged writes fail when they should."""

import pytest

from dev.clients.writes import Write
from dev.pairs.history import NO_LOSS, ONE_CLUSTER, require_kept, require_one_cluster
from dev.walk.invariants import Violation


def by(*clusters):
    return [Write(f"k{number}", cluster, number) for number, cluster in enumerate(clusters)]


def test_one_cluster_may_follow_another_on_request():
    require_one_cluster(by(1, 1), may_be_replaced=False)
    require_one_cluster(by(1, 1, 2, 2), may_be_replaced=True)


@pytest.mark.parametrize(("writes", "asked"), [(by(1, 2), False), (by(1, 2, 1), True)])
def test_unasked_successor_and_returning_cluster_are_two_clusters(writes, asked):
    with pytest.raises(Violation, match=ONE_CLUSTER):
        require_one_cluster(writes, may_be_replaced=asked)


def test_restore_may_lose_only_the_writes_between_snapshot_and_switch():
    writes = by(1, 1, 2)
    require_kept(writes, 2, {"k0", "k2"}, inherited={"k0"})
    for keys in ({"k0", "k1"}, {"k1", "k2"}):
        with pytest.raises(Violation, match=NO_LOSS):
            require_kept(writes, 2, keys, inherited={"k0"})
