"""What a running member reports about itself and its cluster. Only its own ports are queried."""

from __future__ import annotations

import contextlib
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.adopt import installed
from etcd_component.agent.etcd import accounts
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.etcd_api.errors import (
    ApiError,
    HandshakeFailed,
    NoLogin,
    NotFound,
    UnexpectedAnswer,
    Unreachable,
    WrongPassword,
)
from etcd_component.etcd_api.members import NOSPACE, parse_alarms, parse_members, parse_versions
from etcd_component.shared.access.permissions import parse_permissions
from etcd_component.shared.adoption.found import ACCEPTED, OURS, PIGSTY, REFUSED, Access
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.restore import database_file
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from etcd_component.shared.adoption.found import Found, InspectionRequest, Port

PIGSTY_PASSWORD = Path("/etc/etcd/etcd.pass")
_SECONDS = 8.0
"""A timeout longer than etcd's own wait for a quorum, so that etcd's error message arrives."""
_LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "127.0.0.1"}  # noqa: S104


def query(found: Found, request: InspectionRequest) -> Found:
    """Return `found` with the versions, members, health and users that its API reports.

    If the member does not answer or fails its health check, the field `unhealthy` has the reason,
    and the remaining queries are skipped.
    """
    with contextlib.ExitStack() as stack:
        try:
            peer = stack.enter_context(contextlib.closing(connect(found, found.peer)))
            found = _with_members(found, peer)
            client = stack.enter_context(contextlib.closing(connect(found, found.client)))
            found = _with_health(found, client)
        except ApiError as error:
            return replace(found, unhealthy=f"it does not answer ({error})")
        # Skip the queries about users and roles: a learner does not serve them, and without a
        # quorum each takes seconds.
        if found.unhealthy or (found.member and found.member.is_learner):
            return found
        access = _read_access(found, client, request)
        return replace(found, access=_complete_without_root(found, access, client))


def connect(found: Found, port: Port) -> Connection:
    """Return a connection to a port, with one of the member's certificates. Raises Unreachable."""
    url = next((url for url in port.listens if url.startswith("https://")), "")
    if not url or not port.ca:
        raise Unreachable("a port has no TLS with a trusted CA")
    pair = next((each for each in (port, found.peer) if each.is_for_clients), port)
    try:
        context = client_context(Path(port.ca), Path(pair.cert), Path(pair.key))
        # The certificate need not name the address that the member listens on, so do not check the
        # host name.
        context.check_hostname = False
        parts = urlsplit(url)
        local = _LOOPBACK.get(parts.hostname or "")
        return Connection(f"https://{local}:{parts.port}" if local else url, context)
    except (OSError, ValueError) as error:
        raise HandshakeFailed(f"{pair.cert} cannot be used: {error}") from None


def _with_members(found: Found, peer: Connection) -> Found:
    """Add the versions and the member list from the peer port, which needs no login or quorum."""
    versions = parse_versions(peer.get_json("/version", _SECONDS))
    members, cluster_id = peer.get_with_header("/members", "X-Etcd-Cluster-ID", _SECONDS)
    return replace(
        found,
        version=versions.server,
        cluster_version=versions.cluster,
        cluster_id=_parse_id(cluster_id),
        members=parse_members(members),
    )


def _with_health(found: Found, client: Connection) -> Found:
    metrics = client.get("/metrics", _SECONDS).decode(errors="replace")
    member_id = first_group(r'^etcd_server_id\{server_id="(\w+)"\} 1$', metrics)
    size = first_group(r"^etcd_mvcc_db_total_size_in_bytes (\d[\d.e+]*)$", metrics)
    found = replace(found, member_id=_parse_id(member_id), database_size=int(float(size or 0)))
    reason = _health_fault(client, "/health")
    alarms = set(reason.split()[1:] if reason.startswith("ALARM ") else ())
    if alarms:
        with contextlib.suppress(ApiError):
            answer = client.call("maintenance/alarm", {"action": "GET"})
            alarms.update(alarm.kind for alarm in parse_alarms(answer))
    if found.installed and alarms == {NOSPACE}:
        # The adoption itself clears NOSPACE. That alarm hides all other faults from the health
        # check, so check again without it.
        reason = _health_fault(client, f"/health?exclude={NOSPACE}")
    unhealthy = reason and f"its health check fails ({reason})"
    return replace(found, unhealthy=unhealthy, alarms=tuple(sorted(alarms)))


def _health_fault(client: Connection, path: str) -> str:
    """Return why a health check fails, or "" if it passes. Raises ApiError."""
    health = client.get_json(path, _SECONDS)
    if not isinstance(health, dict):
        raise UnexpectedAnswer("the health check cannot be read")
    if health.get("health") == "true":
        return ""
    return str(health.get("reason") or "no reason is given")


def _parse_id(text: str) -> int:
    try:
        return int(text, 16)
    except ValueError:
        raise UnexpectedAnswer("it does not say its ID") from None


def _read_access(found: Found, client: Connection, request: InspectionRequest) -> Access:
    access = Access()
    try:
        access = Access(enabled=_requires_login(client))
        if not access.enabled:
            return _with_users_and_roles(access, client, "")
        if request.cluster_id not in {0, found.cluster_id}:
            return access
        wrong = (name for name, word in request.passwords.items() if not _login(client, name, word))
        access = replace(access, wrong_passwords=tuple(wrong))
        password = request.root_password
        if not password and found.origin in {PIGSTY, OURS}:
            password = files.read_text(PIGSTY_PASSWORD).rstrip("\r\n")
            access = replace(access, password_file=str(PIGSTY_PASSWORD) if password else "")
        if not password:
            return access
        token = _login(client, "root", password)
        if not token and access.password_file and found.origin == OURS:
            # Root's password was changed after the adoption from Pigsty. Ignore Pigsty's outdated
            # password file instead of reporting a refused login.
            return replace(access, password_file="")
        if not token:
            return replace(access, login=REFUSED)
        access = replace(access, login=ACCEPTED, root_password=password if request.reveal else "")
        return _with_users_and_roles(access, client, token)
    except ApiError as error:
        # The gateway returns this error if etcd takes the common names of certificates as logins,
        # which shows that authentication is enabled.
        if "CommonName of client" in str(error):
            return Access(enabled=True)
        return replace(access, problem=str(error))


def _requires_login(client: Connection) -> bool:
    try:
        return bool(client.call("auth/status", {}).get("enabled"))
    except NoLogin:
        return True


def _login(client: Connection, name: str, password: str) -> str:
    """Return a token, or "" if the password is wrong."""
    try:
        return client.log_in({"name": name, "password": password})
    except WrongPassword:
        return ""


def _with_users_and_roles(access: Access, client: Connection, token: str) -> Access:
    users, roles = {}, {}
    for name in client.call("auth/user/list", {}, token).get("users") or ():
        with contextlib.suppress(NotFound):
            answer = client.call("auth/user/get", {"name": name}, token)
            users[name] = tuple(answer.get("roles") or ())
    for name in client.call("auth/role/list", {}, token).get("roles") or ():
        with contextlib.suppress(NotFound):
            answer = client.call("auth/role/get", {"role": name}, token)
            roles[name] = tuple(parse_permissions(answer))
    return replace(access, is_listed=True, users=users, roles=roles)


def _complete_without_root(found: Found, access: Access, client: Connection) -> Access:
    """Add the users and roles from the database file, if root could not list them.

    This applies only to a member that etcd-node has installed. The result also says whether the
    etcd user of the scheduled backups or defragmentations can act as root. An adoption needs both
    facts if root's password is lost.
    """
    if found.installed is None or not access.enabled or access.is_listed:
        return access
    database = Path(found.data_dir, "member", "snap", "db")
    with contextlib.suppress(database_file.Damaged, OSError):
        users, roles = accounts.users(database), accounts.roles(database)
        access = replace(access, is_listed=True, users=users, roles=roles)
    for login in installed.timer_logins(Paths(found.installed.cluster)):
        with contextlib.suppress(ApiError):
            client.call("auth/user/list", {}, client.log_in(login))
            return replace(access, has_backup_login=True)
    return access
