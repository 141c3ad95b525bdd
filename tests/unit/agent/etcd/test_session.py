"""The session of root: login, choice of the member, and retries."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd.session import Credentials
from etcd_component.etcd_api.errors import (
    AlreadyExists,
    ApiError,
    AuthNotEnabled,
    ConnectionRefused,
    EtcdError,
    NoLogin,
    Passing,
    PermissionDenied,
    TokenInvalid,
    UnexpectedAnswer,
    WrongPassword,
)
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_etcd import ROOT, Answer, Call, FakeClient, session

if TYPE_CHECKING:
    from collections.abc import Callable


def failing(*errors: ApiError, method: str = "kv/put") -> Callable[[Call], Answer]:
    """Raise these errors one after another for this method, then succeed; logins succeed."""
    remaining = list(errors)

    def answer(call: Call) -> Answer:
        if call.method == "auth/authenticate":
            return {"token": f"of {call.url}"}
        if remaining and call.method == method:
            raise remaining.pop(0)
        return {"done": True}

    return answer


def accepting(password: str) -> Callable[[Call], Answer]:
    def answer(call: Call) -> Answer:
        if call.body.get("password") != password:
            raise WrongPassword("wrong")
        return {"token": "t"}

    return answer


def test_credentials_are_parsed_from_lines_of_json() -> None:
    user = '{"name": "app", "password": "p"}\n'
    credentials = Credentials(ROOT + "\n" + user)
    assert [login["password"] for login in credentials.root] == ["desired", "former"]
    assert credentials.others == [{"name": "app", "password": "p"}]
    assert credentials.desired["password"] == "desired"
    assert "desired" not in f"{credentials!r}{credentials}"
    assert Credentials(ROOT).others == []


@pytest.mark.parametrize("text", ["", "\n", '{"name": "app", "password": "secret"}'])
def test_missing_root_credentials_are_refused(text: str) -> None:
    with pytest.raises(Refusal, match="root's credentials are missing on standard input"):
        Credentials(text)


@pytest.mark.parametrize("text", ["secret", '{"password": "secret"}', '["secret"]', "7"])
def test_error_for_invalid_credentials_does_not_contain_them(text: str) -> None:
    with pytest.raises(Refusal, match="not lines of JSON") as refused:
        Credentials(text)
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize("password", ["desired", "former"])
def test_root_logs_in_with_desired_or_former_password(password: str) -> None:
    root = session(FakeClient(accepting(password)))
    root.choose(["https://one:2379"])
    assert (root.token, root.login["password"]) == ("t", password)


def test_wrong_root_passwords_are_not_retried() -> None:
    client = FakeClient(accepting("another"))
    with pytest.raises(Refusal, match="both the one in the stack's configuration"):
        session(client, login=60).choose(["https://one:2379", "https://two:2379"])
    assert len(client.calls) == 2


def test_session_has_no_token_if_authentication_is_disabled() -> None:
    def raise_disabled(_call: Call) -> Answer:
        raise AuthNotEnabled("off")

    root = session(FakeClient(raise_disabled))
    root.choose(["https://one:2379"])
    assert (root.token, root.endpoint) == ("", "https://one:2379")


def test_login_answer_without_token_is_an_error() -> None:
    with pytest.raises(UnexpectedAnswer):
        session(FakeClient(lambda _call: {})).log_in("https://one:2379")


def test_session_uses_first_member_that_answers() -> None:
    def answer(call: Call) -> Answer:
        if call.url == "https://one:2379":
            raise ConnectionRefused("connection refused")
        return {"token": "t"}

    root = session(FakeClient(answer))
    root.choose(["https://one:2379", "https://two:2379"])
    assert root.endpoint == "https://two:2379"
    with pytest.raises(Refusal, match=r"tried: https://one:2379; last error: connection ref"):
        root.choose(["https://one:2379"])
    with pytest.raises(Refusal, match=r"tried: none; last error: nothing"):
        root.choose([])


@pytest.mark.parametrize("error", [TokenInvalid("old"), NoLogin("user name is empty")])
def test_invalid_token_is_renewed_at_the_same_member(error: EtcdError) -> None:
    client = FakeClient(failing(error))
    root = session(client)
    assert root.call("kv/put", {}, "https://two:2379") == {"done": True}
    assert client.methods == ["kv/put", "auth/authenticate", "kv/put"]
    assert [call.token for call in client.calls] == ["token", "", "of https://two:2379"]


@pytest.mark.parametrize("error", [EtcdError("no"), Passing("leader changed")])
def test_call_does_not_retry_other_errors(error: EtcdError) -> None:
    client = FakeClient(failing(error))
    with pytest.raises(type(error)):
        session(client).call("kv/put", {})
    assert client.methods == ["kv/put"]


def test_settle_retries_temporary_errors_after_a_new_login(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(time, "sleep", lambda _: None)
    client = FakeClient(
        failing(Passing("leader changed"), ConnectionRefused("refused"), PermissionDenied("no"))
    )
    root = session(client, access=60, login=1)
    root.choose(["https://one:2379"])
    assert root.call_with_retries("kv/put", {}) == {"done": True}
    assert client.methods.count("kv/put") == 4
    assert client.methods.count("auth/authenticate") == 4


def test_settle_reports_permanent_error_of_etcd() -> None:
    client = FakeClient(failing(EtcdError("etcdserver: permission denied")))
    with pytest.raises(Refusal, match="etcd refuses kv/put: etcdserver: permission denied"):
        session(client, access=60).call_with_retries("kv/put", {})
    client = FakeClient(failing(Passing("leader changed")))
    with pytest.raises(Refusal, match="leader changed"):
        session(client, access=0).call_with_retries("kv/put", {})


def test_settle_accepts_listed_errors_as_success() -> None:
    client = FakeClient(failing(AlreadyExists("there")))
    assert session(client).call_with_retries("kv/put", {}, AlreadyExists) is None
    client = FakeClient(failing(AlreadyExists("there")))
    with pytest.raises(Refusal, match="there"):
        session(client).call_with_retries("kv/put", {})


def test_rejected_token_is_reported_if_the_member_accepts_no_login():
    """The gate recognises a learner with other token keys by this error."""

    def learner(call):
        is_login = call.method == "auth/authenticate"
        raise EtcdError("rpc not supported for learner") if is_login else TokenInvalid("invalid")

    client = FakeClient(learner)
    with pytest.raises(TokenInvalid):
        session(client).status()
    assert client.methods == ["maintenance/status", "auth/authenticate"]
