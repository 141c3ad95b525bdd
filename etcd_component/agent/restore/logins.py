"""Keeping logins valid through a restore, which brings back the backup's users and passwords.

A scope is the key prefix of one Patroni cluster. While a client's login is being replaced (a
credential rotation), its former user is on "hold" and must stay valid, and it may log in as a
temporary "interim user".
"""

from __future__ import annotations

import base64
import secrets
from typing import TYPE_CHECKING

from etcd_component.agent.decide.access import ROOT
from etcd_component.agent.etcd import accounts
from etcd_component.etcd_api.auth import NO_END
from etcd_component.etcd_api.errors import AlreadyExists, NotFound
from etcd_component.shared.access.hold import Hold, interim_users
from etcd_component.shared.access.permissions import parse_permissions
from etcd_component.shared.restore.login import EtcdLogin

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator
    from pathlib import Path

    from etcd_component.agent.etcd.session import Session
    from etcd_component.shared.access.permissions import RangePermission


def read_needed(database: Path, prefixes: Collection[str], hold: Hold) -> list[EtcdLogin]:
    """Return the users of a database that `select_needed` selects. Raises Damaged, OSError."""
    return select_needed([*_read(database)] if prefixes or hold.users else [], prefixes, hold)


def select_needed(
    logins: Collection[EtcdLogin], prefixes: Collection[str], hold: Hold
) -> list[EtcdLogin]:
    """Return the logins that must survive the restore.

    These are the users on hold, and all other users, declared or not, that may write to a scope in
    `prefixes`.
    """
    held = [login for login in logins if hold.keeps_user(login.name)]
    return [*held, *writers((login for login in logins if login not in held), prefixes)]


def former_interim_users(database: Path, hold: Hold) -> list[str]:
    """Return the interim users of finished rotations in a backup. Raises Damaged, OSError."""
    return [name for name in interim_users(accounts.users(database)) if not hold.keeps_user(name)]


def _read(database: Path) -> Iterator[EtcdLogin]:
    granted, hashes = accounts.roles(database), accounts.password_hashes(database)
    for name, held in accounts.users(database).items():
        if hashes.get(name) and name != ROOT:
            roles = {role: [each.as_json() for each in granted.get(role, ())] for role in held}
            yield EtcdLogin(
                name, {"hashedPassword": base64.b64encode(hashes[name]).decode()}, roles
            )


def writers(logins: Iterable[EtcdLogin], prefixes: Collection[str]) -> Iterator[EtcdLogin]:
    """Yield the logins that may write to one of these scopes, with only the roles that allow it."""
    keys = [f"{prefix}leader".encode(errors="surrogateescape") for prefix in prefixes]
    for login in logins:
        roles = {
            role: granted
            for role, granted in login.roles.items()
            # Always keep the role root: it permits everything, although it lists no permissions.
            if role == ROOT
            or any(
                _may_write(each, key)
                for each in parse_permissions({"perm": granted})
                for key in keys
            )
        }
        if roles:
            yield EtcdLogin(login.name, login.secret, roles)


def _may_write(permission: RangePermission, key: bytes) -> bool:
    first, end = permission.span
    return permission.access != "read" and first <= key and (end == NO_END or key < end)


def admit(session: Session, logins: Iterable[EtcdLogin]) -> None:
    """Set the passwords and grant the roles. Raises Refusal.

    Surplus roles and permissions are not revoked here; `declare` does that later.
    """
    for login in logins:
        user = {"name": login.name}
        if session.call_with_retries("auth/user/get", user, NotFound) is None:
            # etcd accepts a password hash only for an existing user, so create the user with a
            # random password first.
            first = {**user, "password": secrets.token_urlsafe()}
            session.call_with_retries("auth/user/add", first, AlreadyExists)
        session.call_with_retries("auth/user/changepw", {**user, **login.secret})
        for role, permissions in login.roles.items():
            session.call_with_retries("auth/role/add", {"name": role}, AlreadyExists)
            for permission in permissions:
                session.call_with_retries("auth/role/grant", {"name": role, "perm": permission})
            session.call_with_retries("auth/user/grant", {"user": login.name, "role": role})
