"""A member leaves only if the others keep their quorum, and stops only once it is removed."""

import pytest

from etcd_component.agent.member.installation import config_file
from tests.unit.agent.fake_cluster import listed
from tests.unit.helpers.codes import Code


def test_a_member_is_removed_before_it_stops_for_good(etcd):
    etcd.run("leave")
    assert etcd.changes == ["remove 1", "stop"]
    assert etcd.state.has_left
    assert not etcd.enabled
    assert etcd.is_turn_released


def test_an_instance_that_was_never_a_member_is_left_alone(etcd):
    etcd.make_new()
    etcd.run("leave")
    assert not etcd.state.has_left
    assert etcd.machine.systemctl_calls == []


def test_a_member_that_is_no_longer_listed_only_stops(etcd):
    del etcd.members[1]
    etcd.run("leave")
    assert etcd.changes == ["stop"]


def test_a_member_without_its_configuration_stays(etcd):
    etcd.paths.configuration.unlink()
    etcd.paths.settings.unlink()
    etcd.refuses("leave", "may still list the member of this machine")


@pytest.mark.parametrize("listing", ["BoundBy", "PropagatesStopTo"])
def test_a_member_stays_if_patroni_would_stop_with_it(etcd, listing):
    etcd.machine.add_patroni(listing)
    etcd.refuses("leave", "etcd-1 cannot leave: patroni.service has")


def test_the_only_member_stays(etcd):
    etcd.members = {1: listed(1)}
    etcd.refuses("leave", Code("leave-of-only-member"))


def test_a_member_with_an_unreadable_member_list_stays(etcd):
    etcd.answer("/members", [], at=1)
    etcd.refuses("leave", "cannot leave: the member list cannot be read")


def test_a_member_stays_if_the_others_return_no_member_list(etcd):
    etcd.fail("cluster/member/list")
    etcd.refuses("leave", "does not return the member list")


@pytest.mark.parametrize("runs", [True, False])
def test_a_member_stays_if_the_others_have_no_quorum_without_it(etcd, runs):
    etcd.down = {3}
    if not runs:
        etcd.running.clear()
    etcd.refuses("leave", Code("leave-breaks-quorum", quorum=2, remaining=2))


@pytest.mark.parametrize("down", [set(), {3}])
def test_a_member_stays_while_another_has_the_turn(etcd, down):
    etcd.turn_holder, etcd.down = "etcd-3", down
    etcd.refuses("leave", "etcd-3 still holds the restart lock")


def test_a_member_stays_if_no_majority_grants_its_turn(etcd):
    etcd.fail("lease/keepalive")
    etcd.refuses("leave", Code("turn-not-confirmed"))


def test_a_member_stays_once_its_turn_has_expired(etcd):
    etcd.stalls_while = "being removed from the cluster"
    etcd.refuses("leave", Code("turn-not-confirmed"))


def test_a_member_that_is_down_needs_neither_the_turn_nor_a_leader_transfer(etcd):
    etcd.running.clear()
    etcd.turn_holder, etcd.leader = "etcd-3", 1
    etcd.run("leave")
    assert etcd.changes == ["remove 1"]


def test_a_leader_transfers_before_it_is_removed(etcd):
    etcd.leader = 1
    etcd.run("leave")
    assert etcd.changes == ["transfer-leadership 2", "remove 1", "stop"]


def test_a_member_keeps_running_if_its_removal_fails(etcd):
    etcd.fail("cluster/member/remove")
    etcd.refuses("leave", "member remove etcd-1 failed")


def test_a_founder_that_never_started_needs_no_cluster_to_leave(etcd):
    etcd.make_new()
    config_file.write_joining(etcd.paths, "new", "etcd-1=https://10.0.0.1:2380", "")
    etcd.run("leave")
    assert etcd.state.has_left
    assert etcd.changes == []


def test_a_member_that_has_lost_only_its_configuration_is_removed(etcd):
    etcd.paths.configuration.unlink()
    etcd.run("leave")
    assert etcd.changes == ["remove 1", "stop"]


def test_a_member_without_its_data_directory_leaves_without_a_warning(etcd, capsys):
    etcd.lose_data()
    etcd.data.rmdir()
    etcd.run("leave")
    assert etcd.changes == ["remove 1"]
    assert "warning" not in capsys.readouterr().out


def test_a_member_that_stays_keeps_the_configuration_of_its_version(etcd):
    before = etcd.paths.configuration.read_text()
    etcd.paths.settings.write_text(f"{etcd.paths.settings.read_text()}of-the-next-version: true\n")
    etcd.down = {3}
    etcd.refuses("leave", Code("leave-breaks-quorum"))
    assert etcd.paths.configuration.read_text() == before


def test_a_member_that_has_lost_only_its_settings_is_removed(etcd):
    etcd.paths.settings.unlink()
    etcd.run("leave")
    assert etcd.changes == ["remove 1", "stop"]
    assert etcd.state.has_left
