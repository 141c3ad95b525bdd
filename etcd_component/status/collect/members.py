"""Queries to etcd over TLS, with the client certificate of the stack.

The status of a member comes from `/metrics`, `/version` and `/health`, which need no login. The
member list, the alarms, users and roles need root's login and a quorum.
"""

import socket
import ssl
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.etcd_api import connection
from etcd_component.etcd_api.caller import Caller
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    ApiError,
    CertificateExpired,
    CertificateRefused,
    CertificateUntrusted,
    ConnectTimeout,
    UnexpectedAnswer,
    Unreachable,
    Unresolved,
    WrongPassword,
)
from etcd_component.etcd_api.members import (
    CORRUPT,
    NOSPACE,
    Alarm,
    Member,
    Membership,
    parse_alarms,
    parse_members,
    parse_versions,
)
from etcd_component.model.errors import ReportedError
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.workstation import local_failures
from etcd_component.status.collect import access
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.collect.desired import DesiredCluster

SECONDS = 4
"""The timeout of one request, including the connect."""
_LOGIN_SECONDS = 6
"""The time limit of the search for a member that accepts root's login."""

Dial = Callable[[str, int, float], socket.socket]
"""A function that connects to a host and port, with a timeout. Raises Unreachable or OSError."""
ReadScopes = Callable[[access.Call], ScopesReading]
"""A function that reads Patroni's scopes in root's open session, which saves a second login."""


@dataclass(frozen=True, slots=True)
class ClusterStatus:
    """The part of the status that needs root's login and a quorum."""

    members: tuple[Member, ...] | None = None
    """etcd's member list; None if no member answered."""
    alarms: tuple[Alarm, ...] = ()
    error: str = ""
    """Why no member answered."""
    rejects_password: bool = False
    """Whether the error is that etcd has rejected root's password."""
    rbac: bool = True
    """Whether authentication is enabled."""
    access: UsersAndRoles | None = None
    """Users and roles; None if no member answered."""
    memberships: Mapping[str, Membership] = field(default_factory=dict)
    """The answer of each member that was asked for its list, by client URL."""
    readings: Mapping[str, ScopesReading] = field(default_factory=dict)
    """Patroni's scopes as each queried member returned them, by client URL."""


_HEALTH = "/health?exclude=NOSPACE&exclude=CORRUPT"
"""The path of the health check, which tests whether a member can read through a quorum.

Alarms are excluded, because they make all members unhealthy. They are listed separately.
"""
_ALARMS = {f"ALARM {kind}": kind for kind in (NOSPACE, CORRUPT)}
"""The kinds of alarm, by the `reason` that a health check without that exclusion gives."""


def client_context(cluster: DesiredCluster, directory: Path) -> ssl.SSLContext:
    """Return a TLS context with the cluster's client certificate.

    The private key is written to a file in `directory`, which is deleted once the key is loaded.
    """
    ca, pair = (directory / f"{cluster.name}.{suffix}" for suffix in ("ca", "pem"))
    ca.write_text(cluster.ca, encoding="ascii")
    pair.touch(0o600)
    pair.write_text(cluster.client_certificate + cluster.client_key, encoding="ascii")
    try:
        return connection.client_context(ca, pair, pair)
    except ssl.SSLError:
        raise ReportedError(
            Text(
                "the client certificate and key of cluster {name} do not match, because an update"
                " was interrupted; run {pulumi:up}",
                name=cluster.name,
            )
        ) from None
    finally:
        pair.unlink()


def dial_directly(host: str, port: int, seconds: float) -> socket.socket:
    """Open a TCP connection from this machine, without a relay.

    Raises Unreachable, or WorkstationError if the fault is on this machine.
    """
    try:
        return connection.dial(host, port, seconds)
    except Unreachable as error:
        if isinstance(error.__cause__, OSError):
            local_failures.raise_if_local(error.__cause__)
        raise


def query_member(
    url: str, tls: ssl.SSLContext, dial: Dial = dial_directly, seconds: float = SECONDS
) -> ObservedMember:
    """Return the status of the member at a client URL. Each request may take `seconds`."""
    session = Connection(url, tls, dial)
    der, expires = b"", 0.0
    try:
        der, expires = session.served_certificate(seconds)
        metrics = session.get("/metrics", seconds).decode(errors="replace")
        version = _fetch_json_object(session, "/version", seconds)
        health = _fetch_json_object(session, _HEALTH, seconds)
    except Unreachable as error:
        # A certificate error also proves that the member was reached. With TLS 1.3, the server
        # rejects a client certificate only after the client has finished its handshake.
        reached = bool(der) or isinstance(error, CertificateRefused | CertificateUntrusted)
        return ObservedMember(
            error=_describe_error(error),
            reached=reached,
            is_silent=reached and isinstance(error, AnswerTimeout),
            stalls_handshake=not reached and isinstance(error, AnswerTimeout),
            is_unresolved=isinstance(error, Unresolved),
            expired=isinstance(error, CertificateExpired),
            certificate=der,
            expires=expires,
        )
    finally:
        session.close()
    seen = ObservedMember(
        reached=True,
        certificate=der,
        expires=expires,
        healthy=health.get("health") in {"true", True},
        reason=str(health.get("reason") or ""),
    )
    with ignoring(UnexpectedAnswer):
        seen = seen.with_versions(parse_versions(version))
    return seen.with_metrics(metrics)


def query_alarm(url: str, tls: ssl.SSLContext, dial: Dial) -> str:
    """Return the kind of the alarm that a member reports without a login; empty without one."""
    with closing(Connection(url, tls, dial)) as session, ignoring(Unreachable):
        health = _fetch_json_object(session, "/health", SECONDS)
        return _ALARMS.get(str(health.get("reason")), "")
    return ""


def _fetch_json_object(session: Connection, path: str, seconds: float) -> Mapping[str, Any]:
    try:
        document = session.get_json(path, seconds)
    except UnexpectedAnswer:
        log_ignored()
        return {}
    return document if isinstance(document, dict) else {}


def _describe_error(error: ApiError) -> str:
    """Describe why a member did not answer, for use in a message."""
    if isinstance(error, AnswerTimeout | ConnectTimeout):
        return "no answer"
    if isinstance(error, CertificateRefused):
        return f"client certificate rejected: {error.alert}"
    return str(error)


def query_cluster(
    endpoints: Iterable[tuple[str, Dial]],
    tls: ssl.SSLContext,
    passwords: Sequence[str],
    read_scopes: ReadScopes | None = None,
) -> ClusterStatus:
    """Log in as root at the first member that accepts it; fetch members, alarms, users and roles.

    `endpoints` are client URLs, and how to connect to each, of voters that have a leader: other
    members accept no login. The passwords are tried in order.
    """
    if not passwords:
        return ClusterStatus(error="the state no longer has root's password")
    deadline = time.monotonic() + _LOGIN_SECONDS
    failed = ClusterStatus(error="no voter with a leader is reachable")
    for url, dial in endpoints:
        session = Connection(url, tls, dial)
        try:
            return _cluster_status(session, passwords, read_scopes)
        except ApiError as error:
            reason = f"query as root failed at {url}: {_describe_error(error)}"
            # Keep a rejection, which says more than a later member's timeout.
            if not failed.rejects_password:
                is_rejected = isinstance(error, WrongPassword)
                failed = ClusterStatus(error=reason, rejects_password=is_rejected)
        finally:
            session.close()
        if time.monotonic() > deadline:
            break
    return failed


def log_in(session: Connection, passwords: Sequence[str]) -> str:
    """Return root's token; empty if authentication is disabled. Raises ApiError."""
    for password in passwords[:-1]:
        with ignoring(WrongPassword):
            return session.log_in({"name": "root", "password": password}, SECONDS)
    return session.log_in({"name": "root", "password": passwords[-1]}, SECONDS)


def _cluster_status(
    session: Connection, passwords: Sequence[str], read_scopes: ReadScopes | None
) -> ClusterStatus:
    token = log_in(session, passwords)
    call = Caller(session, token, SECONDS)
    answer = call("cluster/member/list", {})
    members, cluster_id = parse_members(answer), answer.get("header", {}).get("cluster_id", 0)
    return ClusterStatus(
        members,
        parse_alarms(call("maintenance/alarm", {"action": "GET"})),
        rbac=bool(token),
        access=access.fetch(call),
        memberships={session.url: Membership(int(cluster_id), members)},
        readings={session.url: read_scopes(call)} if read_scopes else {},
    )
