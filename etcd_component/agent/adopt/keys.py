"""Reads the members and Patroni's keys of any etcd, by the APIs v2 and v3."""

from __future__ import annotations

import contextlib
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from etcd_component.agent.adopt.client_port import NotServed, basic_auth
from etcd_component.etcd_api.connection import ANSWER_SECONDS
from etcd_component.etcd_api.errors import (
    ApiError,
    NoLogin,
    PermissionDenied,
    UnexpectedAnswer,
    WrongPassword,
)
from etcd_component.etcd_api.members import Member, parse_members
from etcd_component.etcd_api.versions import is_older
from etcd_component.shared.patroni import parser, search
from etcd_component.shared.patroni.scope import V2, V3

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.agent.adopt.client_port import ClientPort
    from etcd_component.shared.adoption.contents import ClusterKeys

_MALFORMED = (KeyError, TypeError, ValueError, AttributeError)


def read(store: ClusterKeys, port: ClientPort, passwords: Sequence[str]) -> ClusterKeys:
    """Return `store` with the members and keys added. If some are missing, `error` says why."""
    try:
        version = str(port.request_json("/version").get("etcdserver"))
    except ApiError as error:
        return replace(store, error=f"it does not answer ({error})")
    for api in (_V3(port, version), _V2(port)):
        try:
            store = _with_keys(store, _read_with_any_login(api, passwords), api.name)
        except NotServed:
            continue
        except NoLogin:
            state = "is not the given one" if passwords else "is unknown"
            problem = f"the API {api.name} requires a login, and root's password {state}"
            store = replace(store, error=problem, needs_login=True)
        except ApiError as error:
            store = replace(store, error=f"the API {api.name} fails ({error})")
        except _MALFORMED:
            store = replace(store, error=f"the API {api.name} does not answer as etcd does")
        if not store.cluster_id:
            with contextlib.suppress(ApiError, *_MALFORMED):
                cluster_id, members = api.membership()
                store = replace(store, cluster_id=cluster_id, members=members)
    if store.others or store.error:
        return store
    return replace(store, error="it serves neither the API v2 nor the gRPC gateway")


def _read_with_any_login(api: _V2 | _V3, passwords: Sequence[str]) -> dict[str, str]:
    """Return the keys, read with the first login that may read all of them. Raises ApiError."""
    for password in (None, *passwords):
        with contextlib.suppress(NoLogin, WrongPassword, PermissionDenied):
            if password is not None:
                api.log_in(password)
            return api.values()
    raise NoLogin


def _with_keys(store: ClusterKeys, values: Mapping[str, str], api: str) -> ClusterKeys:
    scopes = parser.parse_scopes(values, api)
    prefixes = tuple(scope.prefix for scope in scopes)
    others = sum(not key.startswith(prefixes) for key in values)
    return replace(store, scopes=(*store.scopes, *scopes), others={**store.others, api: others})


class _V2:
    """The v2 API, which has keys, users and passwords of its own."""

    name = V2

    def __init__(self, port: ClientPort) -> None:
        self._port, self._login = port, ""

    def log_in(self, password: str) -> None:
        self._login = basic_auth("root", password)

    def values(self) -> dict[str, str]:
        answer = self._port.request_json("/v2/keys/?recursive=true&quorum=true", None, self._login)
        values, nodes = {}, [answer["node"]]
        while nodes:
            node = nodes.pop()
            nodes += node.get("nodes", ())
            if not node.get("dir"):
                values[node["key"]] = node.get("value", "")
        return values

    def membership(self) -> tuple[int, tuple[Member, ...]]:
        answer, id_ = self._port.get_with_header("/v2/members", "X-Etcd-Cluster-ID", ANSWER_SECONDS)
        return int(id_, 16), tuple(
            Member.from_json(int(each["id"], 16), each) for each in answer["members"]
        )


class _V3:
    name = V3

    def __init__(self, port: ClientPort, version: str) -> None:
        self._port, self._token = port, ""
        stage = (
            "alpha" if is_older(version, "3.3.0") else "beta" if is_older(version, "3.4.0") else ""
        )
        self._path = f"/v3{stage}"

    def log_in(self, password: str) -> None:
        login = {"name": "root", "password": password}
        self._token = self._port.request_json(f"{self._path}/auth/authenticate", login)["token"]

    def values(self) -> dict[str, str]:
        """Return all keys. Only keys that may be Patroni's come with their values."""
        return search.all_keys(self._call)

    def membership(self) -> tuple[int, tuple[Member, ...]]:
        answer = self._call("cluster/member/list", {})
        return int(answer["header"]["cluster_id"]), parse_members(answer)

    def _call(self, method: str, body: Mapping[str, Any]) -> dict[str, Any]:
        answer = self._port.request_json(f"{self._path}/{method}", body, self._token)
        if "header" not in answer:
            raise UnexpectedAnswer("its answer is not one of etcd's")
        return answer
