"""A slow link is urgent if the advised timeouts would cost Patroni its primary."""

from types import SimpleNamespace

import pytest

from etcd_component.advice.message import Rank
from etcd_component.agent.preflight import latency


@pytest.mark.parametrize(("round_trip", "is_urgent"), [(110, False), (2000, True)])
def test_the_remark_is_urgent_when_it_has_advice_for_patroni(monkeypatch, round_trip, is_urgent):
    monkeypatch.setattr(latency, "measure", lambda _: {"etcd-2": round_trip})
    options = SimpleNamespace(heartbeat_interval=100, election_timeout=1000)
    (remark,) = latency.round_trips(SimpleNamespace(options=options))
    assert (remark.rank is Rank.URGENT, "Patroni" in remark.text) == (is_urgent, is_urgent)
