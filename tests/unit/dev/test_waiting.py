"""Waiting for a condition."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from dev import waiting
from dev.waiting import TimedOut, anything, eventually


@pytest.fixture
def pauses(monkeypatch):
    slept = []
    clock = SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append)
    monkeypatch.setattr(waiting, "time", clock)
    return slept


def test_the_first_accepted_result_is_returned(pauses):
    assert eventually("a leader", Mock(side_effect=[None, "", "etcd-2", "etcd-3"])) == "etcd-2"
    assert eventually("none", Mock(side_effect=[2, 0]), accept=lambda n: n == 0, pause=5) == 0
    assert pauses == [0.1, 0.1, 5]


def test_a_timeout_says_what_was_awaited_and_last_seen(pauses):
    voters = Mock(side_effect=[0, 1, 2])
    with pytest.raises(TimedOut) as raised:
        eventually("3 voters", voters, 2, accept=lambda n: n == 3, pause=1, details=lambda: "a log")
    assert str(raised.value) == "waited 2 s for: 3 voters\nlast seen: 2\na log"
    assert raised.value.last == 2


def test_only_tolerated_errors_are_waited_out(pauses):
    refused = OSError("refused")
    eventually("a login", Mock(side_effect=[refused, None]), accept=anything, tolerate=(OSError,))
    with pytest.raises(TimedOut, match="last seen: OSError: refused") as raised:
        eventually("a login", Mock(side_effect=refused), 1, tolerate=(OSError,))
    assert raised.value.last is raised.value.__cause__ is refused
    with pytest.raises(AssertionError, match="a fault"):
        eventually("a login", Mock(side_effect=[AssertionError("a fault"), True]))


@pytest.mark.parametrize(("cost", "pause"), [(0.01, 0.1), (0.5, 0.5), (4, 1)])
def test_a_costly_check_is_made_less_often(pauses, cost, pause):
    eventually("a second call", lambda: pauses.append(cost) or len(pauses) > 1)
    assert pauses == [cost, pause, cost]
