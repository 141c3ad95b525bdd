"""Warnings about members that do not answer."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import pytest

from etcd_component.etcd_api import connection
from etcd_component.etcd_api.errors import ConnectionRefused, ConnectTimeout, Unreachable
from etcd_component.resources.messages import reachability
from etcd_component.status.collect import relay
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after

Answers = Callable[[Mapping[str, Unreachable]], None]


class _Socket:
    def close(self) -> None:
        pass


@pytest.fixture
def answers(monkeypatch: pytest.MonkeyPatch) -> Answers:
    """Makes connections to these addresses fail. All others succeed."""

    def set_up(failing: Mapping[str, Unreachable]) -> None:
        def connect(host: str, _port: int, _seconds: float) -> _Socket:
            if host in failing:
                raise failing[host]
            return _Socket()

        monkeypatch.setattr(connection, "dial", connect)
        monkeypatch.setattr(relay, "dial", lambda _, *target: connect(*target))

    return set_up


REFUSES, SILENT = ConnectionRefused("connection refused"), ConnectTimeout("no connection")


def test_a_timeout_is_reported_if_other_members_answer(answers: Answers) -> None:
    answers({"10.10.10.11": SILENT})
    assert list(reachability.find_unreachable(cluster(3))) == ["etcd-2"]


def test_timeouts_are_ignored_if_no_member_answers(answers: Answers) -> None:
    answers(dict.fromkeys(("10.10.10.10", "10.10.10.11", "10.10.10.12"), SILENT))
    assert reachability.find_unreachable(cluster(3)) == {}


def test_a_refused_connection_is_always_reported(answers: Answers) -> None:
    answers({"10.10.10.10": REFUSES})
    (warning,) = map(str, reachability.find_unreachable(cluster(1)).values())
    assert warning.startswith("etcd-1 does not answer at 10.10.10.10:2379 (connection refused)")
    assert "`etcd-cluster status`" in warning


def test_members_that_answer_are_not_reported(answers: Answers) -> None:
    answers({})
    assert reachability.find_unreachable(cluster(5)) == {}


def test_a_preview_asks_at_the_port_that_members_have_now() -> None:
    asked = reachability.with_previous_ports(
        record_of(state_after(recorded(cluster(2)))), with_all(cluster(3), client_port=2389)
    )
    assert [each.client_port for each in asked.instances] == [2379, 2379, 2389]


@pytest.mark.parametrize("error", [REFUSES, SILENT])
def test_a_member_behind_a_firewall_is_not_reported(answers, monkeypatch, error):
    answers({"10.10.10.11": error})
    monkeypatch.setattr(relay, "dial", lambda *_: _Socket())
    assert reachability.find_unreachable(cluster(3)) == {}


@pytest.mark.parametrize(
    ("seen", "warned"), [("", []), (None, []), ("no route to host", ["etcd-2"])]
)
def test_behind_a_persons_proxy_only_the_nodes_count(answers, monkeypatch, seen, warned):
    answers(dict.fromkeys(("10.10.10.10", "10.10.10.11", "10.10.10.12"), REFUSES))
    monkeypatch.setattr(reachability, "_is_behind_own_proxy", lambda _: True)

    def obstacle(login, address, _port):
        if login.host == "10.10.10.11":
            return None
        return seen if address == "10.10.10.11" else ""

    monkeypatch.setattr(reachability.signs_of_life, "connect_error", obstacle)
    assert list(reachability.find_unreachable(cluster(3))) == warned
