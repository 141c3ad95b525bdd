"""Requests to etcd from this server, with the files and the rights of a client's user."""

from __future__ import annotations

import base64
import contextlib
import http.client
import ssl
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlsplit

from etcd_component.etcd_api import errors
from etcd_component.etcd_api.auth import prefix_end
from etcd_component.etcd_api.connection import Connection, client_context, dial
from etcd_component.guest.programs.access import ConnectionSettings
from etcd_component.guest.programs.installations import PATRONI, VIP_MANAGER
from etcd_component.guest.system import accounts
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.values.json_object import json_object

_SECONDS = 4
_HEAD_START = 1.0
"""The seconds after which an unfinished handshake gets a second one beside it."""
_failed: set[str] = set()
"""The URLs that have failed. They are tried last, so a silent member delays a run only once."""
_T = TypeVar("_T")
_Call = Callable[[str, "dict[str, Any]"], "dict[str, Any]"]


class UnusableFiles(errors.ApiError):
    """A certificate, its key or the CAs are unreadable or damaged."""


def is_rejection(error: errors.ApiError) -> bool:
    """Return whether a login failed because of its settings, not the network or a member."""
    of_login = (errors.WrongPassword, errors.NoLogin, errors.PermissionDenied)
    of_files = (UnusableFiles, errors.CertificateRefused, errors.CertificateUntrusted)
    is_members_fault = isinstance(error, errors.CertificateExpired)
    return isinstance(error, (*of_login, *of_files)) and not is_members_fault


def log_in(account: UnixAccount, access: ConnectionSettings, kind: str, keys: str) -> None:
    """Log in, and try the rights that this kind of client needs on its keys. Raises ApiError."""

    def try_rights(call: _Call) -> None:
        if kind == VIP_MANAGER:
            call("kv/range", {"key": _encode(keys)})
        if kind == PATRONI:
            # Test the right to write without writing. etcd checks the rights for both branches of a
            # transaction, but never runs `failure` if there is no comparison.
            end = prefix_end(keys.encode()).decode()
            scope = {"key": _encode(keys), "range_end": _encode(end), "count_only": True}
            write = {"request_delete_range": {"key": _encode(f"{keys}no-such-key")}}
            call("kv/txn", {"success": [{"request_range": scope}], "failure": [write]})

    _ask(account, access, try_rights, needs_gateway=kind == PATRONI)


def read(account: UnixAccount, access: ConnectionSettings, keys: Sequence[str]) -> list[str | None]:
    """Return the values of keys, and None for a missing one. Raises ApiError."""

    def value(call: _Call, key: str) -> str | None:
        found = call("kv/range", {"key": _encode(key)}).get("kvs")
        return (
            base64.b64decode(found[0].get("value", "")).decode(errors="replace") if found else None
        )

    return _ask(account, access, lambda call: [value(call, key) for key in keys]) or []


def cluster_ids(account: UnixAccount, access: ConnectionSettings) -> set[str]:
    """Return the cluster IDs that the endpoints report."""

    def cluster_id(url: str) -> str:
        with contextlib.suppress(errors.ApiError):
            one = access._replace(urls=(url,))
            answer = _ask(account, one, lambda call: call("cluster/member/list", {})) or {}
            return str(answer.get("header", {}).get("cluster_id", ""))
        return ""

    with accounts.acting_as(account):
        return {*for_each(cluster_id, access.urls)} - {""}


def answers_without_tls(access: ConnectionSettings) -> bool:
    """Return whether an etcd answers plain HTTP at one of the endpoints.

    Such an etcd is another cluster, because this cluster always requires TLS.
    """

    def answers(url: str) -> bool:
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
            connection = http.client.HTTPConnection(url.partition("://")[2], timeout=2)
            with contextlib.closing(connection):
                connection.request("GET", "/version")
                return "etcdserver" in json_object(connection.getresponse().read(1000))
        return False

    return any(for_each(answers, [url for url in access.urls if url.startswith("http://")]))


def handshakes(
    account: UnixAccount, access: ConnectionSettings
) -> dict[str, errors.ApiError | None]:
    """Return for each URL why TLS with it fails, or None."""
    singles = [access._replace(urls=(url,), password="") for url in access.urls]
    with accounts.acting_as(account):
        return dict(zip(access.urls, for_each(lambda one: _try_tls(account, one), singles)))


def _try_tls(account: UnixAccount, access: ConnectionSettings) -> errors.ApiError | None:
    """Return why TLS with the one URL of `access` fails, or None.

    A few lost packets can stall a connection until its timeout. The second attempt overlaps the
    first, because a preview has no time to wait twice for a member that hangs.
    """
    results: list[errors.ApiError | None] = []
    has_result = threading.Event()

    def attempt(delay: float) -> None:
        if has_result.wait(delay):
            return
        try:
            _ask(account, access, id, needs_gateway=False)
            results.append(None)
        except errors.ApiError as error:
            results.append(error)
        has_result.set()

    for_each(attempt, (0, _HEAD_START))
    return None if None in results else results[0]


def try_endpoints(
    account: UnixAccount, access: ConnectionSettings
) -> dict[str, errors.ApiError | None]:
    """Return for each URL why it cannot be used, or None. All are tried in parallel.

    Without usable files for TLS, or without https, only the port is tried. Otherwise a missing
    certificate would hide what the network allows.
    """

    def try_port(url: str) -> errors.ApiError | None:
        parts = urlsplit(url)
        try:
            dial(parts.hostname or "", parts.port or 0).close()
        except errors.ApiError as error:
            return error
        return None

    with accounts.acting_as(account):
        with contextlib.suppress(errors.ApiError):
            _context(account, access)
            if all(url.startswith("https://") for url in access.urls):
                return handshakes(account, access)
        return dict(zip(access.urls, for_each(try_port, access.urls)))


def _ask(
    account: UnixAccount,
    access: ConnectionSettings,
    question: Callable[[_Call], _T],
    *,
    needs_gateway: bool = True,
) -> _T | None:
    """Run `question` at the first member that answers, and return its result.

    A client without a password logs in with its certificate, which etcd's HTTP gateway rejects. So
    without a password, only TLS is tested and None is returned, unless `needs_gateway` is set.
    """
    failure = errors.ApiError("it has no endpoint with https")
    with accounts.acting_as(account):
        tls = _context(account, access)
        urls = (url for url in access.urls if url.startswith("https://"))
        for url in sorted(urls, key=lambda url: url in _failed):
            try:
                with contextlib.closing(Connection(url, tls)) as connection:
                    if access.password or needs_gateway:
                        return _ask_with_login(connection, access, question)
                    connection.get("/version", _SECONDS)
                    return None
            except errors.WrongPassword:  # noqa: PERF203
                raise
            except errors.ApiError as error:
                _failed.add(url)
                failure = max(error, failure, key=_significance)
    raise failure


def _significance(error: errors.ApiError) -> tuple[bool, bool]:
    """Rank an error, so that a member that is down cannot hide another member's rejection."""
    return is_rejection(error), isinstance(error, errors.ConnectionLost)


def _ask_with_login(
    connection: Connection, access: ConnectionSettings, question: Callable[[_Call], _T]
) -> _T:
    def attempt() -> _T:
        login = {"name": access.user, "password": access.password}
        token = connection.log_in(login, _SECONDS) if access.password else ""
        return question(lambda method, body: connection.call(method, body, token, _SECONDS))

    # Try a second time if the token is invalid, as after a change of users or roles.
    with contextlib.suppress(errors.TokenInvalid):
        return attempt()
    return attempt()


def _context(account: UnixAccount, access: ConnectionSettings) -> ssl.SSLContext:
    ca, cert, key = access.paths
    if not (ca and cert):
        raise errors.ApiError("it has no certificate or no CA")
    try:
        for path in filter(None, access.paths):
            accounts.read(path)
        return client_context(Path(ca), Path(cert), Path(key or cert))
    except ssl.SSLError:
        raise UnusableFiles(f"{cert}, its key or {ca} is damaged") from None
    except OSError as error:
        raise UnusableFiles(
            f"{account.name} cannot read {error.filename}: {error.strerror}"
        ) from None


def _encode(key: str) -> str:
    return base64.b64encode(key.encode()).decode()
