"""Queries to members: parsed answers, and errors."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from dev.authority import Authority
from etcd_component.etcd_api.connection import dial
from etcd_component.status.collect import members
from etcd_component.status.collect.members import query_cluster, query_member
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import closed_port
from tests.unit.agent.https_server import ERROR, HANG_UP, OK, Server

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

METRICS = b"""\
# TYPE etcd_server_has_leader gauge
etcd_server_has_leader 1
etcd_server_is_leader 1
etcd_server_is_learner 0
etcd_server_id{server_id="ff"} 1
etcd_server_proposals_committed_total 5.000012e+06
etcd_server_proposals_applied_total 41
etcd_mvcc_db_total_size_in_bytes 2.0480e+04
etcd_mvcc_db_total_size_in_use_in_bytes 1
etcd_server_quota_backend_bytes 2.147483648e+09
"""
VERSION = b'{"etcdserver":"3.6.16","etcdcluster":"3.6.0"}'
HEALTHY = b'{"health":"true","reason":""}'
LOGIN = b'{"token":"a"}'
MEMBERS = b'{"members":[{"ID":"255","name":"etcd-1","peerURLs":["p"],"clientURLs":["c"]}]}'
ALARMS = b'{"alarms":[{"memberID":"255","alarm":"NOSPACE"}]}'


def refusal(message: str, code: int = 3) -> tuple[bytes, bytes]:
    return ERROR, json.dumps({"error": message, "message": message, "code": code}).encode()


WRONG = refusal("etcdserver: authentication failed, invalid user ID or password")
OFF = refusal("etcdserver: authentication is not enabled", 9)


@pytest.fixture(autouse=True)
def patient_queries(monkeypatch):
    """Lift the limits of a query, which the server's threads miss on a busy machine."""
    monkeypatch.setattr(members, "SECONDS", NEVER)
    monkeypatch.setattr(members, "_LOGIN_SECONDS", NEVER)
    monkeypatch.setattr(query_member, "__defaults__", (dial, NEVER))


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    made = Server(tmp_path)
    yield made
    made.stop()


def test_the_status_of_a_member_is_parsed(server: Server) -> None:
    server.answers = [(OK, METRICS), (OK, VERSION), (OK, HEALTHY)]
    status = query_member(server.url, server.client())
    assert (status.error, status.reached, status.healthy) == ("", True, True)
    assert (status.id, status.is_leader, status.has_leader, status.is_learner) == (
        255,
        True,
        True,
        False,
    )
    assert (status.version, status.cluster_version) == ("3.6.16", "3.6.0")
    assert (status.index, status.applied, status.size) == (5000012, 41, 20480)
    assert (status.in_use, status.quota) == (1, 2**31)
    assert status.certificate
    assert status.expires > 0
    assert server.connections == 1


def test_a_server_that_is_not_etcd_is_unhealthy(server: Server) -> None:
    server.answers = [(OK, b"<html>"), (OK, b"[]"), (OK, b"<html>")]
    status = query_member(server.url, server.client())
    assert (status.error, status.healthy, status.version, status.id) == ("", False, "", 0)


def test_a_member_that_closes_the_connection_counts_as_reached(server: Server) -> None:
    server.answers = [(HANG_UP, b"")] * 4
    status = query_member(server.url, server.client())
    assert status.error == "the connection was closed before an answer came"
    assert status.reached
    assert status.certificate


def test_a_certificate_error_is_reported(server: Server, tmp_path: Path) -> None:
    stranger = server.client(Authority(name="another CA"))
    status = query_member(server.url, stranger)
    assert status.reached
    assert status.error.startswith(("client certificate rejected: ", "the connection was closed"))
    other = tmp_path / "other"
    other.mkdir()
    foreign = Server(other)
    status = query_member(foreign.url, server.client())
    assert status.error.startswith("its certificate is not trusted: ")
    assert (status.reached, status.expired) == (True, False)
    foreign.stop()


def test_an_expired_certificate_is_reported_as_such(tmp_path: Path) -> None:
    server = Server(tmp_path, days=-0.0001)
    status = query_member(server.url, server.client())
    assert (status.error, status.expired, status.reached) == (
        "its certificate has expired",
        True,
        True,
    )
    server.stop()


def test_a_closed_port_and_an_unknown_host_are_unreachable(server: Server) -> None:
    status = query_member(f"https://127.0.0.1:{closed_port()}", server.client())
    assert (status.error, status.reached) == ("connection refused", False)
    status = query_member("https://nowhere.invalid:2379", server.client())
    assert "nowhere.invalid cannot be resolved" in status.error


def test_the_passwords_are_tried_in_order(server: Server) -> None:
    lists = [(OK, MEMBERS), (OK, ALARMS), (OK, b'{"users":["root"]}'), (OK, b'{"roles":["root"]}')]
    server.answers = [WRONG, (OK, LOGIN), *lists]
    status = query_cluster([(server.url, dial)], server.client(), ["new", "old"])
    assert status.members is not None
    assert [(member.id, member.name) for member in status.members] == [(255, "etcd-1")]
    assert [(alarm.member_id, alarm.kind) for alarm in status.alarms] == [(255, "NOSPACE")]
    assert status.rbac
    assert status.access is not None
    assert b'"password": "old"' in server.requests[1]


def test_without_authentication_users_are_fetched_for_an_adopted_cluster(server: Server) -> None:
    server.answers = [OFF, (OK, MEMBERS), (OK, b"{}")]
    status = query_cluster([(server.url, dial)], server.client(), ["any"])
    assert (status.rbac, status.access.users, status.alarms) == (False, {}, ())
    assert status.members


@pytest.mark.parametrize(
    ("answers", "reason"),
    [
        ([WRONG, WRONG], "invalid user ID or password"),
        ([(OK, LOGIN), refusal("etcdserver: no leader", 14)], "no leader"),
        ([(OK, LOGIN), (OK, b'{"members":[]}')], "the member list cannot be read"),
        ([(OK, LOGIN), (OK, b"<html>")], "<html>"),
    ],
)
def test_the_reason_for_a_missing_member_list_is_reported(
    server: Server, answers: list[tuple[bytes, bytes]], reason: str
) -> None:
    server.answers = answers
    status = query_cluster([(server.url, dial)], server.client(), ["new", "old"])
    assert status.members is None
    assert f"query as root failed at {server.url}: " in status.error
    assert reason in status.error
    assert status.rejects_password is ("password" in reason)


def test_a_later_failure_does_not_hide_a_rejection(server: Server, monkeypatch) -> None:
    monkeypatch.setattr(members, "_LOGIN_SECONDS", NEVER)
    server.answers = [WRONG]
    ways = [(server.url, dial), (f"https://127.0.0.1:{closed_port()}", dial)]
    status = query_cluster(ways, server.client(), ["any"])
    assert "invalid user ID or password" in status.error
    assert status.rejects_password


def test_a_login_without_a_token_fails(server: Server) -> None:
    server.answers = [(OK, b"{}")]
    status = query_cluster([(server.url, dial)], server.client(), ["secret"])
    assert status.members is None
    assert status.error == f"query as root failed at {server.url}: a login without a token"


def test_lines_that_are_no_metrics_are_ignored(server: Server) -> None:
    server.answers = [(OK, b"hello world\n" + METRICS), (OK, VERSION), (OK, HEALTHY)]
    assert query_member(server.url, server.client()).index == 5000012
