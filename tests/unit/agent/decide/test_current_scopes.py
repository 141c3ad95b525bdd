"""Whose keys of Patroni outlast a restore."""

from dataclasses import replace

import pytest

from etcd_component.agent.decide.current_scopes import MemberReading, choose

KEYS = {"config": "c", "sync": "s", "status": "t", "initialize": "i"}
EMPTY = MemberReading("new")


def member(number, at=10, voters=(1, 2, 3), **more):
    scopes = {"/pg/": KEYS}
    return MemberReading(str(number), number, voters, revision=at, index=at, scopes=scopes, **more)


@pytest.mark.parametrize(
    ("readings", "is_confirmed"),
    [
        pytest.param([member(1, 5), member(2), EMPTY], True, id="the seed lags"),
        pytest.param([member(1, 5), member(2)], True, id="one is not read"),
        pytest.param([EMPTY, member(2), EMPTY], False, id="one survives"),
        pytest.param([member(2, learners=[4]), member(4, 9), EMPTY], False, id="a learner"),
        pytest.param([member(1, 99, [1]), member(2), member(3)], True, id="one is split off"),
        pytest.param(
            [member(7, 99, [7, 8]), member(8, 99, [7, 8]), member(2, 20, [2], restored=1)],
            True,
            id="restored",
        ),
    ],
)
def test_the_newest_member_of_the_cluster_that_served_is_chosen(readings, is_confirmed):
    chosen = choose(readings, 3, 10)
    assert (chosen.reading.name, chosen.is_confirmed) == ("2", is_confirmed)


def test_a_minority_is_not_trusted_if_newer_data_exists_or_was_not_read():
    assert choose([EMPTY], 1, 1) is None
    assert choose([member(1)], 1, 11) is None
    assert choose([member(1)], 3, 1) is None
    # The snapshot of another cluster may have any revision.
    assert choose([member(1), member(2)], 2, 11)


def test_a_minority_gives_no_config_and_no_sync():
    chosen = choose([member(1)], 1, 10)
    assert chosen.reading.scopes == {"/pg/": {"status": "t", "initialize": "i"}}


@pytest.mark.parametrize(
    ("readings", "source_revision", "uncertain"),
    [
        pytest.param([member(1), member(2)], 10, set(), id="confirmed"),
        pytest.param([member(1), EMPTY], 10, {"/pg/"}, id="one survives"),
        pytest.param([member(1), member(2)], 11, {"/pg/"}, id="older than the backup"),
        pytest.param([member(1), member(2, unapplied={"/pg/sync": 11})], 10, {"/pg/"}, id="a WAL"),
    ],
)
def test_only_confirmed_keys_without_any_doubt_are_certain(readings, source_revision, uncertain):
    assert choose(readings, 2, source_revision).uncertain == uncertain


def test_a_decisive_key_is_left_out_if_only_a_wal_has_its_last_write():
    later = {"/pg/sync": 10, "/pg/config": 11, "/pg/status": 12, "/pg/initialize": 13}
    chosen = choose([member(1), member(2, 9, unapplied=later)], 2, 1)
    assert chosen.reading.scopes == {"/pg/": {"sync": "s", "status": "t", "initialize": ""}}
    assert chosen.doubtful == ("/pg/config", "/pg/initialize")


def with_keys(reading, **keys):
    return replace(reading, scopes={"/pg/": KEYS | keys})


@pytest.mark.parametrize("others", [[member(2)], [member(2), member(3)]])
@pytest.mark.parametrize("revision", [5, 99])
def test_keys_on_which_the_sides_of_a_split_brain_differ_are_left_out(others, revision):
    """Patroni may have gone on with either side, as after `force-new-cluster`."""
    forced = with_keys(member(1, revision, [1]), config="paused", sync="another")
    chosen = choose([forced, *others], 1 + len(others), 1)
    assert chosen.reading.scopes == {"/pg/": {"status": "t", "initialize": "i"}}
    assert chosen.doubtful == ("/pg/config", "/pg/sync")


def test_a_side_without_the_scope_contradicts_nothing():
    empty = replace(member(9, 1, [9]), scopes={})
    assert choose([empty, member(2), member(3)], 3, 1).reading.scopes == {"/pg/": KEYS}


def test_a_removed_member_is_not_chosen_for_its_longer_member_list():
    removed = with_keys(member(1, 5), config="old")
    chosen = choose([removed, member(2, voters=[2, 3]), member(3, voters=[2, 3])], 3, 1)
    assert chosen.reading.scopes == {"/pg/": KEYS}


def test_a_corrupt_member_is_outvoted_by_those_at_the_same_revision():
    corrupt = replace(with_keys(member(1), initialize="damaged"), index=11)
    assert choose([corrupt, member(2), member(3)], 3, 1).reading.scopes == {"/pg/": KEYS}
