"""Creating root, verifying authentication and setting the passwords of users."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

import pytest

from etcd_component.agent.rbac import access, roles_and_users
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    AnswerTimeout,
    ApiError,
    EtcdError,
    NoLogin,
    NotFound,
    Passing,
    WrongPassword,
)
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_etcd import Answer, Call, FakeClient, session

LOGIN = {"name": "app", "password": "right"}


@dataclass
class Etcd:
    """Stores users. A user whose password is None was created without one and never gets one."""

    passwords: dict[str, str | None] = field(default_factory=dict)
    roles: dict[str, list[str]] = field(default_factory=dict)

    def __call__(self, call: Call) -> Answer:
        handler = getattr(self, call.method.replace("auth/", "").replace("/", "_"), None)
        return handler(call.body) if handler else {}

    def authenticate(self, body: Any) -> Answer:
        if body["name"] != "root" and self.passwords.get(body["name"]) != body["password"]:
            raise WrongPassword("wrong")
        return {"token": "t"}

    def user_add(self, body: Any) -> Answer:
        if body["name"] in self.passwords:
            raise AlreadyExists("there")
        self.passwords[body["name"]] = body["password"]
        return {}

    def user_changepw(self, body: Any) -> Answer:
        if self.passwords[body["name"]] is not None:
            self.passwords[body["name"]] = body["password"]
        return {}

    def user_delete(self, body: Any) -> Answer:
        del self.passwords[body["name"]]
        return {}

    def user_list(self, _body: Any) -> Answer:
        return {"users": list(self.passwords)}

    def user_get(self, body: Any) -> Answer:
        if body["name"] not in self.roles:
            raise NotFound("not there")
        return {"roles": self.roles[body["name"]]}


@pytest.mark.parametrize(
    ("password", "changes", "is_new"),
    [
        ("right", [], False),
        ("wrong", ["password changed"], False),
        (None, ["password changed", "created"], True),
    ],
)
def test_password_is_changed_only_if_it_differs(
    password: str | None, changes: list[str], is_new: bool
) -> None:
    etcd = Etcd({"app": password}, {"app": ["reader"]})
    client = FakeClient(etcd)
    granted = ["role reader granted"] if is_new else []
    assert roles_and_users.set_user(session(client), LOGIN, ["reader"]) == changes + granted
    assert etcd.passwords == {"app": "right"}
    others = {"auth/authenticate", "auth/user/get", "auth/user/grant"}
    writes = [method for method in client.methods if method not in others]
    assert len(writes) == {"right": 0, "wrong": 1, None: 3}[password]


def test_users_with_a_role_are_listed() -> None:
    etcd = Etcd(
        dict.fromkeys(["a", "b", "c", "gone"], "p"), {"a": ["x", "app"], "b": ["apps"], "c": []}
    )
    assert roles_and_users._users_with_role(session(FakeClient(etcd)), "app") == ["a"]


def test_password_is_not_changed_if_it_cannot_be_checked() -> None:
    def time_out(call: Call) -> Answer:
        if call.method == "auth/user/get":
            return {}
        raise AnswerTimeout("no answer in time")

    client = FakeClient(time_out)
    with pytest.raises(Refusal, match="the password of user app cannot be checked"):
        roles_and_users.set_user(session(client), LOGIN, [])
    assert client.methods == ["auth/user/get", "auth/authenticate"]


def test_the_password_of_a_new_root_is_hashed_only_once() -> None:
    etcd = Etcd({})
    client = FakeClient(etcd)
    access._make_root(session(client))
    assert etcd.passwords == {"root": "desired"}
    assert "auth/user/changepw" not in client.methods


def test_root_is_created_after_an_interrupted_run() -> None:
    etcd = Etcd({"root": "of an earlier run"})
    client = FakeClient(etcd)
    access._make_root(session(client))
    assert etcd.passwords == {"root": "desired"}
    assert client.methods == [
        "auth/user/add",
        "auth/role/add",
        "auth/user/grant",
        "auth/user/changepw",
        "auth/enable",
    ]


@pytest.mark.parametrize(
    ("answers", "reason"),
    [
        ([NoLogin("user name is empty")], None),
        ([Passing("leader changed"), NoLogin("user name is empty")], None),
        ([AnswerTimeout("no answer in time")] * 9, "etcd does not answer: no answer in time"),
        ([EtcdError("permission denied")], "authentication is disabled: permission denied"),
        ([None], "authentication is disabled: keys can be read without a login"),
    ],
)
def test_authentication_is_verified_by_a_rejected_read_without_login(
    answers: list[ApiError | None], reason: str | None
) -> None:
    remaining = list(answers)

    def answer(call: Call) -> Answer:
        assert not call.token
        error = remaining.pop(0)
        if error:
            raise error
        return {"kvs": [{"value": "secret"}]}

    root = session(FakeClient(answer), access=0.2)
    if reason is None:
        access._prove(root)
        return
    with pytest.raises(Refusal, match=reason) as refused:
        access._prove(root)
    assert "secret" not in str(refused.value)
