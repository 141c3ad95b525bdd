"""Keeping logins valid through a restore, whose source has the users and passwords of its time."""

from __future__ import annotations

import base64
import secrets
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import accounts
from etcd_component.etcd_api.auth import NO_END
from etcd_component.etcd_api.errors import AlreadyExists, NotFound
from etcd_component.shared.restore.login import Login

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator
    from pathlib import Path

    from etcd_component.agent.etcd.session import Session
    from etcd_component.shared.access.permissions import Permission


def of_scopes(database: Path, prefixes: Collection[str]) -> Iterator[Login]:
    """The users with a role for these scopes, declared or not. Raises Damaged, OSError."""
    keys = [f"{prefix}leader".encode(errors="surrogateescape") for prefix in prefixes]
    writing = {
        role: [each.as_json() for each in permissions]
        for role, permissions in accounts.roles(database).items()
        if any(_may_write(each, key) for each in permissions for key in keys)
    }
    hashes = accounts.password_hashes(database)
    for name, held in accounts.users(database).items():
        roles = {role: writing[role] for role in held if role in writing}
        if roles and hashes.get(name) and name != "root":
            yield Login(name, {"hashedPassword": base64.b64encode(hashes[name]).decode()}, roles)


def _may_write(permission: Permission, key: bytes) -> bool:
    first, end = permission.span
    return permission.access != "read" and first <= key and (end == NO_END or key < end)


def admit(session: Session, logins: Iterable[Login]) -> None:
    """Set the passwords, and grant the roles. `declare` revokes the rest later. Raises Refusal."""
    for login in logins:
        user = {"name": login.name}
        if session.settle("auth/user/get", user, NotFound) is None:
            # etcd takes a hash only for a user that exists.
            first = {**user, "password": secrets.token_urlsafe()}
            session.settle("auth/user/add", first, AlreadyExists)
        session.settle("auth/user/changepw", {**user, **login.secret})
        for role, permissions in login.roles.items():
            session.settle("auth/role/add", {"name": role}, AlreadyExists)
            for permission in permissions:
                session.settle("auth/role/grant", {"name": role, "perm": permission})
            session.settle("auth/user/grant", {"user": login.name, "role": role})
