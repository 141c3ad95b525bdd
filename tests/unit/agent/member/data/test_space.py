"""NOSPACE is disarmed only if it is raised, and only once every member has room."""

from unittest import mock

import pytest

from etcd_component.agent.member.data import space
from etcd_component.shared.io import output
from etcd_component.shared.protocol.result import NOSPACE_ENDED
from tests.unit.agent.fake_cluster import QUOTA
from tests.unit.agent.fake_etcd import FakeClient, instance, session
from tests.unit.helpers.etcd.observed import answering


def test_the_alarm_stays_and_no_member_restarts_while_one_is_full(etcd):
    etcd.alarms = [(3, "NOSPACE")]
    etcd.metrics[3]["etcd_mvcc_db_total_size_in_bytes"] = QUOTA
    etcd.refuses("rollout", "etcd-1 is not restarted: ")
    etcd.metrics.clear()
    etcd.run("rollout")
    assert etcd.changes == ["disarm 3", "restart"]


@pytest.mark.parametrize("alarms", [[], [(3, "NOSPACE")]])
@pytest.mark.parametrize("is_step", [False, True])
def test_a_step_of_an_update_notes_that_it_has_ended_the_alarm(etcd, capsys, alarms, is_step):
    etcd.alarms = [*alarms]
    output.use_annotations(enabled=is_step)
    etcd.run("rollout")
    is_noted = NOSPACE_ENDED in capsys.readouterr().out.splitlines()
    assert is_noted is (is_step and bool(alarms))


def test_an_alarm_that_is_not_raised_is_not_reported_as_disarmed(capsys):
    assert space.disarm(session(FakeClient(lambda _: {})), list) == ""
    assert "disarmed" not in capsys.readouterr().out


@pytest.mark.parametrize(("quota", "warns"), [(QUOTA // 2, False), (QUOTA, True)])
def test_the_alarm_is_a_warning_only_once_all_have_the_new_quota(monkeypatch, capsys, quota, warns):
    full = answering("etcd-3", size=quota, quota=quota)
    monkeypatch.setattr(space.observe, "metrics_of_all", lambda *_: [full])
    monkeypatch.setattr(space, "desired_quota", lambda _: QUOTA)
    etcd = mock.Mock(text=lambda *_: "NOSPACE", alarms=lambda: [mock.Mock(kind="NOSPACE")])
    space.finish_higher_quota(instance(), etcd, lambda: etcd)
    said = "".join(capsys.readouterr())
    assert "stays raised while etcd-3" in said
    assert ("warning" in said) is warns
