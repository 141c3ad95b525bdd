"""NOSPACE is disarmed only if it is raised, and only once every member has room."""

from etcd_component.agent.member import space
from tests.unit.agent.fake_cluster import QUOTA
from tests.unit.agent.fake_etcd import FakeClient, session


def test_the_alarm_stays_and_no_member_restarts_while_one_is_full(etcd):
    etcd.alarms = [(3, "NOSPACE")]
    etcd.metrics[3]["etcd_mvcc_db_total_size_in_bytes"] = QUOTA
    etcd.refuses("rollout", "etcd-1 is not restarted: ")
    etcd.metrics.clear()
    etcd.run("rollout")
    assert etcd.changes == ["disarm 3", "restart"]


def test_an_alarm_that_is_not_raised_is_not_reported_as_disarmed(capsys):
    assert space.disarm(session(FakeClient(lambda _: {})), list) == ""
    assert "disarmed" not in capsys.readouterr().out
