"""What an inspection makes of a member's answers, and who gets which password."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.agent.adopt import api
from etcd_component.etcd_api.errors import ConnectionRefused, UnexpectedAnswer, etcd_error
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.found import ACCEPTED, REFUSED, Access, InspectionRequest
from tests.unit.agent.adopt.foreign_member import etcd
from tests.unit.helpers.etcd.running import found

__all__ = ["etcd"]


def ask(origin="pigsty", **request):
    unasked = found(origin=origin, cluster_id=0, member_id=0, members=(), access=Access())
    return api.query(unasked, InspectionRequest(**request))


def test_the_password_of_pigstys_file_is_used_and_returned_only_on_request(etcd):
    member = ask()
    assert (member.cluster_id, member.member.id, member.unhealthy) == (0xC1, 0xA1, "")
    lists = {"users": {"app": ("app",)}, "roles": {"app": (RangePermission("read", "a"),)}}
    assert member.access == Access(True, ACCEPTED, str(api.PIGSTY_PASSWORD), "", True, **lists)
    assert ask(reveal=True).access == replace(member.access, root_password="word")
    assert ask("other").access == Access(True)


def test_the_size_of_the_database_is_read(etcd):
    assert ask().database_size == 12_288_000


def test_wrong_passwords_are_named_and_never_returned(etcd):
    access = ask(root_password="no", passwords={"a": "word", "b": "no"}, reveal=True).access
    assert access == Access(True, REFUSED, wrong_passwords=("b",))


def test_another_cluster_gets_no_password(etcd):
    ask(root_password="word", passwords={"a": "word"}, cluster_id=0xC2)
    assert etcd.logins == []


def test_without_authentication_users_are_read_without_a_login(etcd):
    etcd.auth = False
    access = ask().access
    assert (access.enabled, access.users, etcd.logins) == (False, {"app": ("app",)}, [])


@pytest.mark.parametrize(
    ("answer", "access"),
    [
        ("CommonName of client sending a request against gateway", Access(True)),
        ("404 page not found", Access(problem="404 page not found")),
    ],
)
def test_a_gateway_that_refuses(etcd, answer, access):
    etcd.failure = UnexpectedAnswer(answer)
    assert ask().access == access


def test_a_learner_is_not_asked_for_users(etcd):
    etcd.is_learner, etcd.failure = True, etcd_error("rpc not supported for learner")
    assert (ask().access, ask().unhealthy) == (Access(), "")


def test_an_alarm_and_silence_are_unhealthy(etcd, monkeypatch):
    etcd.health = {"health": "false", "reason": "ALARM NOSPACE"}
    assert (ask().unhealthy, ask().alarms) == (
        "its health check fails (ALARM NOSPACE)",
        ("NOSPACE",),
    )

    def refuse(*_):
        raise ConnectionRefused("connection refused")

    monkeypatch.setattr(etcd, "get_json", refuse)
    assert ask().unhealthy == "it does not answer (connection refused)"


def test_a_member_that_came_from_pigsty_keeps_the_password_of_its_file_if_that_works(etcd):
    assert ask("ours", reveal=True).access.root_password == "word"
    api.PIGSTY_PASSWORD.write_text("a former one")
    assert ask("ours", reveal=True).access == Access(True)


@pytest.mark.parametrize(
    ("method", "answer", "reason"),
    [
        ("health", [], "the health check cannot be read"),
        ("get", lambda *_: b"", "it does not say its ID"),
    ],
)
def test_a_program_that_does_not_answer_as_etcd_gets_no_password(etcd, method, answer, reason):
    setattr(etcd, method, answer)
    assert reason in ask().unhealthy
    assert etcd.logins == []


@pytest.mark.parametrize(
    ("port", "reason"),
    [({"ca": ""}, "no TLS with a trusted CA"), ({"listens": ()}, "no TLS"), ({}, "cannot be used")],
)
def test_a_port_that_cannot_be_verified_is_not_asked(tmp_path, port, reason):
    files = dict.fromkeys(("ca", "cert", "key"), str(tmp_path / "missing"))
    assert reason in api.query(found(peer=files | port), InspectionRequest("word")).unhealthy


def test_a_member_without_a_quorum_is_not_asked_for_users(etcd):
    etcd.health = {"health": "false", "reason": "RAFT NO LEADER"}
    assert (ask().access, etcd.logins) == (Access(), [])


@pytest.mark.parametrize("access", [Access(enabled=False), Access(enabled=True, is_listed=True)])
def test_the_password_of_a_timer_is_tried_only_if_roots_is_lost(
    etcd, monkeypatch, tmp_path, access
):
    monkeypatch.setattr(api.installed, "timer_logins", lambda _: pytest.fail("it is read"))
    ours = found(installed=SimpleNamespace(cluster="etcd"), data_dir=str(tmp_path))
    assert api._complete_without_root(ours, access, etcd) == access
