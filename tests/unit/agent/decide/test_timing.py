"""Round trips against the heartbeat interval and the election timeout."""

import pytest

from etcd_component import load
from etcd_component.advice.remedy import steps
from etcd_component.advice.text import render_for_arguments
from etcd_component.agent.decide.timing import Timing, objection
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.codes import Code

DEFAULT = Timing(100, 1000)


@pytest.mark.parametrize(
    ("timing", "limit"), [(DEFAULT, 100), (Timing(250, 5000), 250), (Timing(500, 2500), 250)]
)
def test_round_trip_may_take_a_heartbeat_and_a_tenth_of_the_timeout(timing, limit) -> None:
    assert objection(timing, {"etcd-2": limit}) == ""
    assert objection(timing, {"etcd-2": limit + 0.1}) == Code("round-trip-too-long", limit=limit)


def test_warning_names_the_slow_peers_and_advises_for_the_slowest() -> None:
    text = objection(DEFAULT, {"etcd-2": 0.3, "etcd-3": 110, "etcd-4": 151.26})
    assert text.startswith("a round trip takes 110.0 ms to etcd-3 and 151.3 ms to etcd-4, but")
    assert "allow at most 100 ms" in text
    assert "etcd_heartbeat_interval: 200 and etcd_election_timeout: 2000" in text
    assert "`heartbeat_interval=200` and `election_timeout=2000`" in render_for_arguments(text)


@pytest.mark.parametrize(
    ("timing", "trip"),
    [
        (Timing(1, 10), 1.5),
        (DEFAULT, 101),
        (DEFAULT, 4500),
        (Timing(1000, 5000), 501),
        (Timing(100, 50000), 150),
    ],
)
def test_advice_is_a_valid_inventory_that_allows_a_slightly_slower_link(timing, trip) -> None:
    edits = {edit.parameter: edit.value for edit in steps(objection(timing, {"etcd-2": trip}))}
    group = {"hosts": {"10.0.0.1": {"etcd_seq": 1}}, "vars": {"etcd_cluster": "etcd", **edits}}
    config = {
        "inventory": {"etcd": group},
        "sshPrivateKey": PRIVATE_KEY,
        "sshHostKeyChecking": False,
    }
    settings = load(config.get, {}).clusters[0].settings
    followed = Timing(settings.heartbeat_interval, settings.election_timeout)
    assert objection(followed, {"etcd-2": 1.1 * trip}) == ""
    assert all(new >= old for new, old in zip(followed, timing, strict=True))


def test_patroni_is_named_if_an_election_would_use_up_its_retry_timeout() -> None:
    assert "Patroni" not in objection(DEFAULT, {"etcd-2": 333})
    text = objection(DEFAULT, {"etcd-2": 334})
    assert "An election can then take 11 s" in text
    assert "`retry_timeout`, by default 10 s: first raise that to 14 and `ttl` to 38" in text
