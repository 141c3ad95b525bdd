"""The switch to restored data, on a member that runs."""

import shutil

import pytest

from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.restore import steps
from etcd_component.agent.runtime import markers
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_cluster import UNIT

SWITCH = "restore-switch --number 1"


@pytest.fixture
def database(joined):
    """The member's file. Restored data is prepared beside it."""
    shutil.copytree(joined.data / "member", joined.data / "restore-1/member")
    joined.write(joined.data / "restore-1/member/snap/db", "restored")
    joined.write(joined.data / "member/snap/db", "former")
    markers.note_prepared_restore(joined.paths, Prepared(1, "a backup", 7, 0))
    return joined.data / "member/snap/db"


def test_a_member_that_does_not_start_gets_its_former_data_back(joined, etcd, database):
    etcd.crashing.add(UNIT)
    with pytest.raises(Refusal, match="does not start with a backup"):
        joined.run(SWITCH)
    assert (database.read_text(), etcd.state.restore_done) == ("former", 0)
    etcd.crashing.clear()
    joined.run(SWITCH)
    assert (database.read_text(), etcd.state.restore_done) == ("restored", 1)


def test_a_repeated_switch_does_not_set_the_restored_data_aside(joined, etcd, database):
    etcd.password = "another"
    with pytest.raises(Refusal, match="rejects root's password"):
        joined.run(SWITCH)
    etcd.password = "desired"
    joined.run(SWITCH)
    assert (database.read_text(), etcd.changes) == ("restored", ["stop", "start"])
    assert [file.read_text() for file in joined.data.glob("member.*/snap/db")] == ["former"]


def test_former_data_stays_in_place_if_the_switch_had_moved_nothing(etcd, database):
    assert steps._put_back(etcd.instance, 1)
    assert etcd.state.has_joined
    assert database.read_text() == "former"
    assert (etcd.data / "restore-1/member/snap/db").read_text() == "restored"
